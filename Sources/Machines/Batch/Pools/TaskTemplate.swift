import Fetch
import Flow
package import JSON
package import Messages
import Substitution

/// A task with placeholders that are filled in with one item from each of the batch's pools (named collections of input
/// values). `{{page}}` is the item from the pool `page`, and `{{account.user}}` is a member of an item.
///
/// A string that consists of a single placeholder keeps the item's JSON type. Within a longer string, a string item is
/// inserted as text and any other item as JSON. Functions (`{{page|url}}`) and placeholders in URLs work as they do in
/// a `flow` task (a sequence of HTTP requests).
///
/// A `flow` task has its own variables, with the same syntax. In such a task, placeholders that name no pool are left
/// unchanged, and inserted values are escaped so that the flow treats them as literal text.
package struct TaskTemplate: Sendable {
  /// A human-readable reason why the items do not produce a valid task.
  package struct Refusal: Error, Equatable {
    package let message: String
    /// The index of the pool whose item caused the error, or nil if unknown.
    package let source: Int?
  }

  /// The stub that is recorded instead of a task when the items do not produce a valid task.
  package let refusedTaskStub: TaskSpec
  /// The task type, which is the same for all generated tasks.
  package let type: String
  private let template: Template
  private let poolNames: [String]
  private let isFlow: Bool
  /// The number of secret placeholders (`{{$secret.NAME}}`, which the node fills in) in the template. Items must not
  /// add any, because input data could otherwise read secrets.
  private let secretCount: Int
  /// Default values for the fields that the template omits.
  private let defaults: TaskFields?
  /// When tasks are built from a table, each item is an array of the cells of one table row, and placeholders refer to
  /// cells by index. These are the placeholders as the user wrote them, by that index, for error messages.
  private let labels: [String]

  /// - Parameters:
  ///   - names: the names of the pools, in order.
  ///   - labels: for items that are arrays of a row's cells, the placeholder that the user wrote for each cell.
  package init(
    _ value: JSONValue, taking names: [String], defaults: TaskFields? = nil, labels: [String] = []
  ) throws(TaskSpecError) {
    self.labels = labels
    guard value.kind == .object else {
      throw TaskSpecError(at: JSONPointer(), "a template must be a task object, not \(value.kind.nameWithArticle)")
    }
    let task = value["task"] ?? defaults?.task.map { .string($0) } ?? .null
    guard let type = task.string, !type.isEmpty, type.utf8.count <= TaskLimits.maxNameBytes else {
      throw TaskSpecError(
        at: JSONPointer(tokens: ["task"]), "task is missing: the name of a task type, such as \"http\"")
    }
    guard (value["once"] ?? defaults?.source["once"])?.isNull != false else {
      throw TaskSpecError(
        at: JSONPointer(tokens: ["once"]), "a template cannot have once, because each item makes a task; remove it")
    }
    guard !Self.hasPlaceholder(task) else {
      throw TaskSpecError(
        at: JSONPointer(tokens: ["task"]), "task must be the same for all tasks and cannot contain a {{placeholder}}")
    }
    guard value.bytes.count <= TaskLimits.maxBytes else {
      throw TaskSpecError(
        .tooLarge, at: JSONPointer(), "a template must be at most \(TaskLimits.maxBytes) bytes (1 MiB), like a task")
    }
    let reader = Reader(names: names, isFlow: FetchKind(type: type) == .flow)
    self.type = type
    self.poolNames = names
    isFlow = reader.isFlow
    self.defaults = defaults
    secretCount = SecretPlaceholder.occurrences(in: value)
    refusedTaskStub = try TaskSpec(.object { $0.member("task", type) })
    template = try reader.template(value, at: JSONPointer())
    try checkConstants(value)
  }

  /// Whether the value is a string that contains `{{`.
  private static func hasPlaceholder(_ value: JSONValue) -> Bool {
    value.string.map { text in
      let bytes = Array(text.utf8)
      return bytes.indices.dropLast().contains { bytes[$0] == 0x7b && bytes[$0 + 1] == 0x7b }
    } ?? false
  }

  /// Validates the fields that have no placeholders, so that an error is reported once instead of by every task.
  private func checkConstants(_ value: JSONValue) throws(TaskSpecError) {
    guard case .object(let members) = template else {
      _ = try TaskFields(value)
      return
    }
    // An unknown member that has a placeholder is written as null, so that its name is still validated.
    let constants = JSONValue.object { writer in
      for member in members {
        if case .constant(let value) = member.value {
          writer.member(member.name, value)
        } else if !TaskFields.names.contains(member.name) {
          writer.member(member.name, .null)
        }
      }
    }
    _ = try TaskFields(constants)
    let own = members.map(\.name)
    guard !own.contains("limit") || own.contains("key") || defaults?.key != nil else {
      throw TaskSpecError(
        at: JSONPointer(tokens: ["limit"]), "a limit needs a key, which groups the tasks that share it")
    }
  }

  /// Builds the task from `items`, which has one item from each pool.
  package func spec(of items: [JSONValue]) throws(Refusal) -> TaskSpec {
    let task = try task(of: items)
    do throws(TaskSpecError) {
      return try TaskSpec(task, defaults: defaults)
    } catch {
      throw Refusal(
        message: "\(error.pointer.description.isEmpty ? "" : "\(error.pointer): ")\(error.detail)", source: nil)
    }
  }

  /// Returns the template's JSON with its placeholders filled in, without validating it as a task.
  package func task(of items: [JSONValue]) throws(Refusal) -> JSONValue {
    var writer = JSONWriter()
    try write(template, items, into: &writer)
    let task = JSONValue(trusted: writer.bytes[...])
    // Counted in the task, because adjacent items or `|unescape` can form a placeholder that no item contains.
    guard SecretPlaceholder.occurrences(in: task) <= secretCount else {
      let source = items.firstIndex { SecretPlaceholder.occurrences(in: $0) > 0 }
      throw Refusal(message: SecretPlaceholder.rejectionMessage, source: source)
    }
    return task
  }

  /// Writes one part of the template with its placeholders filled in. `location` is that part's position in the task.
  private func write(
    _ template: Template, _ items: [JSONValue], at location: Location = .task, into writer: inout JSONWriter
  ) throws(Refusal) {
    switch template {
    case .constant(let value): writer.value(value)
    case .singlePlaceholder(let reference):
      let value = try value(of: reference, items)
      // Items often have numeric IDs, but a task's `id` and `key` must be strings.
      if location == .name, value.kind == .number { return writer.string(value.text) }
      writer.value(isFlow ? FlowText.escaped(value) : value)
    case .text(let pieces): writer.string(try text(pieces, items))
    case .array(let elements):
      try writer.array { array throws(Refusal) in
        for element in elements { try write(element, items, at: location, into: &array) }
      }
    case .object(let members):
      try writer.object { object throws(Refusal) in
        for member in members {
          object.key(member.name)
          let inner = location.inside(member.name, type)
          if inner.isURL, case .text(let pieces) = member.value {
            // A URL is either in a `url` member, or in a flow step's member that is named after the HTTP method.
            let method = member.name == "url" ? try method(among: members, items) : member.name
            object.string(try text(pieces, items, isURL: true, hasSideEffects: FlowPath.hasSideEffects(method)))
          } else {
            try write(member.value, items, at: inner, into: &object)
          }
        }
      }
    }
    // Checked while writing, because an item can be a megabyte and can fill many placeholders.
    guard writer.bytes.count <= 2 * TaskLimits.maxBytes else {
      throw Refusal(message: "with its items the task exceeds \(TaskLimits.maxBytes) bytes (1 MiB)", source: nil)
    }
  }

  /// A location in the task's JSON. It distinguishes request URLs from other members that are merely named `url`.
  /// `name` stands for the task's `id` or `key`.
  private enum Location: Equatable {
    case task, name, arguments, url, elsewhere
    case flow(FlowPath)

    var isURL: Bool { self == .url || self == .flow(.url) }

    func inside(_ member: String, _ type: String) -> Location {
      switch (self, member) {
      case (.task, "id"), (.task, "key"): .name
      case (.task, "args"):
        FetchKind(type: type) == .flow ? .flow(.arguments) : FetchKind(type: type) == .http ? .arguments : .elsewhere
      case (.arguments, "url"): .url
      case (.flow(let path), _): .flow(path.inside(member))
      default: .elsewhere
      }
    }
  }

  /// The HTTP method that the arguments specify, with its placeholders filled in.
  private func method(
    among arguments: [(name: String, value: Template)], _ items: [JSONValue]
  ) throws(Refusal) -> String? {
    switch arguments.last(where: { $0.name == "method" })?.value {
    case nil: defaults?.source["args"]?["method"]?.string
    case .constant(let value): value.string
    case .singlePlaceholder(let reference): try value(of: reference, items).string
    case .text(let pieces): try text(pieces, items)
    case .array, .object: nil
    }
  }

  /// The name of a placeholder in error messages: its entry in `labels` if it refers to a cell by index, or else its
  /// own text.
  private func label(of reference: Reference) -> String {
    reference.tokens.first.flatMap { Int($0) }.flatMap { labels.indices.contains($0) ? labels[$0] : nil }
      ?? reference.text
  }

  /// Joins the pieces of a string, and fills in its placeholders. In a URL, `URLSlot` encodes or rejects each value.
  ///
  /// - Parameter hasSideEffects: whether the URL's HTTP method may change data on the server.
  private func text(
    _ pieces: [Template.Piece], _ items: [JSONValue], isURL: Bool = false, hasSideEffects: Bool = false
  ) throws(Refusal) -> String {
    var text: [UInt8] = []
    for (pieceIndex, piece) in pieces.enumerated() {
      switch piece {
      case .literal(let literal): text += literal.utf8
      case .reference(let reference):
        let value = try value(of: reference, items)
        var filled = value.string.map { Array($0.utf8) } ?? Array(value.bytes)
        if isURL {
          do throws(URLSlot.AmbiguousValueError) {
            filled = try URLSlot.fill(
              pieceIndex, of: pieces, after: text, with: filled, isNull: value.isNull, name: label(of: reference),
              hasSideEffects: hasSideEffects)
          } catch {
            throw Refusal(
              message: error.message(about: label(of: reference)), source: poolNames.firstIndex(of: reference.name))
          }
        }
        text += isFlow ? FlowText.escaped(filled) : filled
      }
    }
    return String(decoding: text, as: UTF8.self)
  }

  /// Returns the item, or the member of an item, that a placeholder refers to, with the placeholder's functions
  /// applied.
  private func value(of reference: Reference, _ items: [JSONValue]) throws(Refusal) -> JSONValue {
    guard let source = poolNames.firstIndex(of: reference.name) else {
      throw Refusal(message: "{{\(reference.text)}} names no pool", source: nil)
    }
    // An item's member can have a name such as `link|url`, so try the whole text as a member name before treating
    // `|url` as a function.
    if let column = reference.asMemberName, let value = items[source].at(JSONPointer(tokens: column.tokens)) {
      return value
    }
    guard let value = items[source].at(JSONPointer(tokens: reference.tokens)) else {
      throw Refusal(message: "{{\(reference.text)}} does not exist", source: source)
    }
    guard !reference.functions.isEmpty else { return value }
    do throws(TextFunction.Failure) { return try reference.applyingFunctions(value) } catch {
      throw Refusal(message: "{{\(reference.text)}}: \(error.message)", source: source)
    }
  }
}

extension TaskTemplate {
  /// Parses the template once, so that each task only needs its placeholders filled in.
  private struct Reader {
    let names: [String]
    let isFlow: Bool

    func template(_ value: JSONValue, at pointer: JSONPointer) throws(TaskSpecError) -> Template {
      switch value.kind {
      case .null, .bool, .number: return .constant(value)
      case .string: return try text(value, at: pointer)
      case .array:
        var elements: [Template] = []
        for (number, element) in (value.elements ?? []).enumerated() {
          elements.append(try template(element, at: pointer.appending(number)))
        }
        return elements.allSatisfy(\.isConstant) ? .constant(value) : .array(elements)
      case .object:
        var members: [(name: String, value: Template)] = []
        for (key, member) in value.members ?? [] {
          members.append((key.string, try template(member, at: pointer.appending(key.string))))
        }
        // The top-level object is never a single constant, because `checkConstants` examines its members.
        let isFixed = !pointer.tokens.isEmpty && members.allSatisfy(\.value.isConstant)
        return isFixed ? .constant(value) : .object(members)
      }
    }

    private static func replacing(_ old: String, with new: String, in text: String) -> String {
      text.split(separator: old, omittingEmptySubsequences: false).joined(separator: new)
    }

    /// Parses one string of the template into literal text and placeholders.
    private func text(_ value: JSONValue, at pointer: JSONPointer) throws(TaskSpecError) -> Template {
      guard let text = value.string, TaskTemplate.hasPlaceholder(value) else { return .constant(value) }
      // The node fills in secrets, so here they are literal text.
      let marked = Self.replacing("{{$secret.", with: "\\{{$secret.", in: text)
      var pieces = try Template.pieces(of: marked, extended: true) { TaskSpecError(at: pointer, "the template \($0)") }
      var refersToPool = false
      for number in pieces.indices {
        switch pieces[number] {
        case .literal(let literal):
          // Escape the literal again, because the flow's parser removes one level of escaping.
          guard isFlow else { continue }
          let escaped = String(decoding: FlowText.escaped(Array(literal.utf8)), as: UTF8.self)
          pieces[number] = .literal(Self.replacing("\\{{$secret.", with: "{{$secret.", in: escaped))
        case .reference(let reference) where names.contains(reference.name): refersToPool = true
        case .reference(let reference) where isFlow: pieces[number] = .literal("{{\(reference.text)}}")
        case .reference(let reference):
          throw TaskSpecError(
            at: pointer,
            "{{\(reference.text)}} names no pool that the batch takes from: \(names.joined(separator: ", ")); "
              + "write literal braces as \\{{")
        }
      }
      guard refersToPool else {
        if isFlow { return .constant(value) }
        return .text(pieces)
      }
      if pieces.count == 1, case .reference(let reference) = pieces[0] { return .singlePlaceholder(reference) }
      return .text(pieces)
    }
  }
}
