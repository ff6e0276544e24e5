import Fetch
import JSON
import Messages

/// A finished task, as it was submitted, whose result adds child tasks to the batch. It builds each child's full
/// specification by filling in the fields that the child inherits.
struct ParentTask {
  /// A JSON member of the parent, parsed once because a result may have thousands of children.
  private struct Member {
    let name: JSONKey
    let value: JSONValue
    /// The nested members, or nil unless the value is an object into which a child's changes are merged.
    let members: [Member]?
  }

  /// Changes are merged three levels deep: a task's fields, its arguments, and the members of an argument such as
  /// `vars`.
  private static let mergeDepth = 3
  /// The fields that a child never inherits: the deduplication key and the start time.
  private static let uninherited = ["once", "delay_s", "start_at"]

  /// The parent's inheritable fields, or nil if its journal record is corrupt.
  private let fields: [Member]?
  /// The size of the parent's JSON, used to size the buffer for each child.
  private let byteCount: Int

  init(_ task: JSONValue?) {
    byteCount = task?.bytes.count ?? 0
    fields = task.map {
      Self.members(of: $0, depth: Self.mergeDepth).filter { !Self.uninherited.contains($0.name.string) }
    }
  }

  /// Builds the child's specification. A child is given either as a new task, or as changes to merge into a copy of the
  /// parent.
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

  /// Removes null members from the task's `limit` (its rate and concurrency limits). Null is not valid there, but it is
  /// the only way for a child to remove a member that it inherits.
  private static func droppingNullsOfLimit(_ task: JSONValue) -> JSONValue {
    guard let members = task["limit"]?.members, members.contains(where: \.value.isNull) else { return task }
    let limit = JSONValue.object { for (name, value) in members where !value.isNull { $0.member(name, value) } }
    return task.setting("limit", to: members.allSatisfy(\.value.isNull) ? nil : limit)
  }

  /// Builds a child that is a new task instead of a modified copy of the parent. The child inherits the parent's
  /// `limit`, so that a rate-limited job stays rate-limited as it grows.
  private func spec(ofNew task: JSONValue) throws(TaskSpecError) -> TaskSpec {
    func parent(_ name: String) -> JSONValue? { fields?.first { $0.name == name && !$0.value.isNull }?.value }
    var names = ["task", "attempts", "priority", "where"]
    let type = task["task"]?.string ?? parent("task")?.string ?? ""
    if type == parent("task")?.string { names.append("timeout_s") }
    // Inherit the rate limit unless the child has its own `key`. The key `@host` stands for the host in the task's URL,
    // so it is inherited only by a child that has such a host.
    if parent("limit") != nil, task["key"]?.isNull != false,
      parent("key")?.isString("@host") != true || FetchKind.host(type: type, args: task["args"]) != nil
    {
      names += ["key", "limit"]
    }
    let inherited = JSONValue.object { for name in names { $0.member(name, ifPresent: parent(name)) } }
    return try TaskSpec(task, defaults: TaskFields(inherited))
  }

  private static func members(of object: JSONValue, depth: Int) -> [Member] {
    var parsed: [Member] = []
    object.forEachMember { key, value in
      let isMerged = depth > 1 && value.kind == .object
      parsed.append(
        Member(name: key, value: value, members: isMerged ? members(of: value, depth: depth - 1) : nil))
    }
    return parsed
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

  /// The members of a JSON object that have not been merged yet. If a name occurs twice, the last value wins.
  private struct Changes {
    /// The first members, up to this count, are searched linearly, because hashing is slower for so few names.
    private static let searchLimit = 8

    private var members: [(name: JSONKey, value: JSONValue?)] = []
    /// The indexes of the members beyond `searchLimit`, by name.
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
