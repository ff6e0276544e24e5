import Fetch
package import JSON
import Messages

/// The two partial tasks ("layers") that command-line flags define, and their merging into a task or template.
/// Overrides take precedence over the task, which takes precedence over defaults.
package struct TaskLayers: Sendable {
  private typealias Member = (name: String, value: JSONValue)

  /// The nested objects of a task whose members are merged one by one: the task, its `args`, and their `headers`.
  private enum Level { case task, arguments, headers }

  let defaults: JSONValue?
  let overrides: JSONValue?

  package init(defaults: JSONValue?, overrides: JSONValue?) {
    self.defaults = defaults
    self.overrides = overrides
  }

  /// Returns the layers for a file of complete tasks, which has no table rows. Escaped braces become literal braces.
  ///
  /// - Throws: if a layer has a placeholder for a table cell, such as `{{url}}`.
  func withoutRows() throws(TableError) -> TaskLayers {
    func literal(_ layer: JSONValue) throws(TableError) -> JSONValue {
      _ = try RowPlaceholder.replaced(in: layer) { placeholder throws(TableError) in
        throw TableError(
          .usage,
          "{{\(placeholder.column)}} in a flag refers to a table cell, but this input contains complete tasks; literal "
            + #"braces are written \{{"#)
      }
      return JSONValue(trusted: Array(layer.text.replacing(#"\\{{"#, with: "{{").utf8)[...])
    }
    return TaskLayers(defaults: try defaults.map(literal), overrides: try overrides.map(literal))
  }

  /// Returns the task merged with the defaults and overrides.
  package func applied(to task: JSONValue) -> JSONValue {
    guard task.kind == .object, defaults != nil || overrides != nil else { return task }
    let kind = FetchKind(type: (overrides?["task"] ?? task["task"] ?? defaults?["task"])?.string)
    var members = Self.members(of: task, .task)
    for (layer, wins) in [(defaults, false), (overrides, true)] {
      // A layer's `args` are those of an `http` task, so they are not merged into a task of another type.
      for member in Self.members(of: layer ?? .null, .task) where kind == .http || member.name != "args" {
        Self.merge(member, into: &members, wins: wins, .task)
      }
    }
    if kind == .flow, let index = members.firstIndex(where: { $0.name == "args" && $0.value.kind == .object }) {
      members[index].value = applied(toFlow: members[index].value)
    }
    return Self.object(members)
  }

  /// Adds the overrides to the arguments of a flow (a multi-step task), under the member `FlowOverrides.name`.
  private func applied(toFlow arguments: JSONValue) -> JSONValue {
    let flags = Self.members(of: overrides?["args"] ?? .null, .arguments).filter {
      FlowOverrides.arguments.contains($0.name)
    }
    guard !flags.isEmpty else { return arguments }
    guard let existing = arguments[FlowOverrides.name] else {
      // Append without reformatting, because a rerun recognizes its job by the flow's exact bytes.
      return arguments.appending(membersOf: Self.object([(FlowOverrides.name, Self.object(flags))]))
    }
    var merged = Self.members(of: existing, .arguments)
    for flag in flags { Self.merge(flag, into: &merged, wins: true, .arguments) }
    return arguments.setting(FlowOverrides.name, to: Self.object(merged))
  }

  /// Merges a task with the `defaults` of its batch document as the coordinator does, treating `headers` as a single
  /// value.
  package static func task(_ task: JSONValue, inheriting defaults: JSONValue?) -> JSONValue {
    guard task.kind == .object, let defaults else { return task }
    var members = members(of: task, .task)
    for member in Self.members(of: defaults, .task) { merge(member, into: &members, wins: false, .task, .arguments) }
    return object(members)
  }

  /// Merges one member into the members of an object.
  ///
  /// - Parameters:
  ///   - wins: whether `new` replaces an existing member of the same name.
  ///   - deepest: the last level whose members are merged one by one.
  private static func merge(
    _ new: Member, into members: inout [Member], wins: Bool, _ level: Level, _ deepest: Level = .headers
  ) {
    func matches(_ member: Member) -> Bool {
      level == .headers ? member.name.lowercased() == new.name.lowercased() : member.name == new.name
    }
    guard let index = members.firstIndex(where: matches) else { return members.append(new) }
    // `args` in a task and `headers` in `args` are merged member by member. For any other member, `inner` is nil.
    let inner: Level? =
      level == .task && new.name == "args" ? .arguments : level == .arguments && new.name == "headers" ? .headers : nil
    if let inner, level != deepest, new.value.kind == .object, members[index].value.kind == .object {
      var existing = Self.members(of: members[index].value, inner)
      for member in Self.members(of: new.value, inner) { merge(member, into: &existing, wins: wins, inner, deepest) }
      members[index].value = object(existing)
    } else if wins, level == .arguments, new.name == CheckSet.argument,
      let checks = try? CheckSet(parsing: Argument(new.value))
    {
      // An override of `ignore_checks` adds to the task's own list instead of replacing it.
      members[index].value = checks.adding(to: members[index].value)
    } else if wins {
      members.removeAll(where: matches)
      members.insert(new, at: index)
    }
  }

  /// A task field that is null counts as absent, except `args`.
  private static func members(of value: JSONValue, _ level: Level) -> [Member] {
    var members: [Member] = []
    value.forEachMember { key, member in
      if level != .task || !member.isNull || key == "args" { members.append((key.string, member)) }
    }
    return members
  }

  private static func object(_ members: [Member]) -> JSONValue {
    .object { writer in for member in members { writer.member(member.name, member.value) } }
  }
}
