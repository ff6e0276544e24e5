import Fetch
import JSON
import Messages

/// A task as it was submitted, from which its children inherit.
struct ParentTask {
  /// Split once, since a result may have thousands of children.
  private struct Member {
    let name: String
    let value: JSONValue
    /// Nil unless it is an object that changes are merged into.
    let members: [Member]?
  }

  /// A task's fields, its arguments, and the members of an argument such as `vars`.
  private static let mergeDepth = 3
  private static let uninherited = ["once", "delay_s", "start_at"]

  /// Nil if its record is corrupt.
  private let fields: [Member]?

  init(_ task: JSONValue?) {
    fields = task.map { Self.members(of: $0, depth: Self.mergeDepth).filter { !Self.uninherited.contains($0.name) } }
  }

  func spec(of child: ChildTask) throws(TaskSpecError) -> TaskSpec {
    guard child.json.kind == .object else { return try TaskSpec(child.json) }
    switch child.source {
    case .task(let task): return try spec(ofNew: task)
    case .again(let changes):
      guard let fields else { throw TaskSpecError(at: JSONPointer(), "its parent's journal record is corrupt") }
      return try TaskSpec(JSONValue.writing { Self.merge(changes, over: fields, into: &$0) })
    }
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
        Member(name: key.string, value: value, members: isMerged ? members(of: value, depth: depth - 1) : nil))
    }
    return found
  }

  private static func merge(_ changes: JSONValue, over base: [Member], into writer: inout JSONWriter) {
    var (names, unused) = ([String](), [String: JSONValue](minimumCapacity: 4))
    changes.forEachMember { key, value in
      let name = key.string
      if unused.updateValue(value, forKey: name) == nil { names.append(name) }
    }
    writer.object { object in
      for member in base {
        object.key(member.name)
        let change = unused.isEmpty ? nil : unused.removeValue(forKey: member.name)
        if let change, change.kind == .object, let members = member.members {
          merge(change, over: members, into: &object)
        } else {
          object.value(change ?? member.value)
        }
      }
      for name in names where !unused.isEmpty { object.member(name, ifPresent: unused.removeValue(forKey: name)) }
    }
  }
}
