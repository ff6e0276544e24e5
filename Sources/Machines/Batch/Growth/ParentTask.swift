import Fetch
import JSON
import Messages

/// A task as it was submitted, from which its children inherit.
struct ParentTask {
  /// Split once, since a result may have thousands of children.
  private struct Member {
    let name: JSONKey
    let value: JSONValue
    /// Nil unless it is an object that changes are merged into.
    let members: [Member]?
  }

  /// A task's fields, its arguments, and the members of an argument such as `vars`.
  private static let mergeDepth = 3
  private static let uninherited = ["once", "delay_s", "start_at"]

  /// Nil if its record is corrupt.
  private let fields: [Member]?
  private let byteCount: Int

  init(_ task: JSONValue?) {
    byteCount = task?.bytes.count ?? 0
    fields = task.map {
      Self.members(of: $0, depth: Self.mergeDepth).filter { !Self.uninherited.contains($0.name.string) }
    }
  }

  func spec(of child: ChildTask) throws(TaskSpecError) -> TaskSpec {
    guard child.json.kind == .object else { return try TaskSpec(child.json) }
    switch child.source {
    case .task(let task): return try spec(ofNew: task)
    case .parentPatch(let changes):
      guard let fields else { throw TaskSpecError(at: JSONPointer(), "its parent's journal record is corrupt") }
      let task = JSONValue.object(capacity: byteCount + changes.bytes.count) {
        Self.merge(changes, over: fields, into: &$0)
      }
      return try TaskSpec(changes["limit"] == nil ? task : Self.droppingNullsOfLimit(task))
    }
  }

  /// A limit has no null members, and a child has no other way to remove one of its parent's.
  private static func droppingNullsOfLimit(_ task: JSONValue) -> JSONValue {
    guard let members = task["limit"]?.members, members.contains(where: \.value.isNull) else { return task }
    let limit = JSONValue.object { for (name, value) in members where !value.isNull { $0.member(name, value) } }
    return task.setting("limit", to: members.allSatisfy(\.value.isNull) ? nil : limit)
  }

  /// A child keeps to its parent's limit, so that a polite job stays polite as it grows.
  private func spec(ofNew task: JSONValue) throws(TaskSpecError) -> TaskSpec {
    func parent(_ name: String) -> JSONValue? { fields?.first { $0.name == name && !$0.value.isNull }?.value }
    var names = ["task", "attempts", "priority", "where"]
    let type = task["task"]?.string ?? parent("task")?.string ?? ""
    if type == parent("task")?.string { names.append("timeout_s") }
    if parent("limit") != nil, task["key"]?.isNull != false,
      parent("key")?.isString("@host") != true || FetchKind.host(type: type, args: task["args"]) != nil
    {
      names += ["key", "limit"]
    }
    let inherited = JSONValue.object { for name in names { $0.member(name, ifPresent: parent(name)) } }
    return try TaskSpec(task, defaults: TaskFields(inherited))
  }

  private static func members(of object: JSONValue, depth: Int) -> [Member] {
    var found: [Member] = []
    object.forEachMember { key, value in
      let isMerged = depth > 1 && value.kind == .object
      found.append(
        Member(name: key, value: value, members: isMerged ? members(of: value, depth: depth - 1) : nil))
    }
    return found
  }

  /// Writes the members of the merged object.
  private static func merge(_ changes: JSONValue, over base: [Member], into object: inout JSONWriter) {
    var unused = Changes(changes)
    for member in base {
      let change = unused.take(member.name)
      if let change, change.kind == .object, let members = member.members {
        object.object(member.name.string) { merge(change, over: members, into: &$0) }
      } else {
        object.member(member.name, change ?? member.value)
      }
    }
    unused.write(into: &object)
  }

  /// The members of an object that are still to be merged. Of two with one name, the last value counts.
  private struct Changes {
    /// Hashing pays only for more names than this.
    private static let searchLimit = 8

    private var members: [(name: JSONKey, value: JSONValue?)] = []
    private var laterIndexes: [String: Int] = [:]

    init(_ object: JSONValue) {
      members.reserveCapacity(4)
      object.forEachMember { name, value in
        if let index = index(of: name) { return members[index].value = value }
        if members.count >= Self.searchLimit { laterIndexes[name.string] = members.count }
        members.append((name, value))
      }
    }

    mutating func take(_ name: JSONKey) -> JSONValue? { index(of: name).flatMap { members[$0].value.take() } }

    func write(into object: inout JSONWriter) {
      for case (let name, let value?) in members { object.member(name, value) }
    }

    private func index(of name: JSONKey) -> Int? {
      let first = members.indices.prefix(Self.searchLimit).first {
        members[$0].name.count == name.count && members[$0].name == name
      }
      return first ?? (laterIndexes.isEmpty ? nil : laterIndexes[name.string])
    }
  }
}
