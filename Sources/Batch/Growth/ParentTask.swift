import JSON
import Messages

/// A task as it was submitted, from which its children inherit.
struct ParentTask {
  private typealias Member = (name: String, value: JSONValue)

  /// A task's fields, its arguments, and the members of an argument such as `vars`.
  private static let mergeDepth = 3
  private static let uninherited = ["once", "delay_s", "start_at"]

  /// Nil if its record is corrupt.
  private let fields: [Member]?

  init(_ task: JSONValue?) { fields = task.map { Self.members(of: $0).filter { !Self.uninherited.contains($0.name) } } }

  func spec(of child: ChildTask) throws(TaskSpecError) -> TaskSpec {
    guard child.json.kind == .object else { return try TaskSpec(child.json) }
    switch child.source {
    case .task(let task): return try spec(ofNew: task)
    case .again(let changes):
      guard let fields else { throw TaskSpecError(at: JSONPointer(), "its parent's journal record is corrupt") }
      return try TaskSpec(JSONValue.writing { Self.merge(changes, over: fields, depth: Self.mergeDepth, into: &$0) })
    }
  }

  /// A child keeps to its parent's limit, so that a polite job stays polite as it grows.
  private func spec(ofNew task: JSONValue) throws(TaskSpecError) -> TaskSpec {
    func parent(_ name: String) -> JSONValue? { fields?.first { $0.name == name && !$0.value.isNull }?.value }
    var names = ["task", "attempts", "priority", "where"]
    let type = task["task"]?.string ?? parent("task")?.string ?? ""
    if type == parent("task")?.string { names.append("timeout_s") }
    if parent("limit") != nil, task["key"]?.isNull != false,
      parent("key")?.isString("@host") != true || FirstURL.host(type: type, args: task["args"]) != nil
    {
      names += ["key", "limit"]
    }
    let inherited = JSONValue.object { for name in names { $0.member(name, ifPresent: parent(name)) } }
    return try TaskSpec(task, defaults: TaskFields(inherited))
  }

  private static func members(of object: JSONValue) -> [Member] {
    var members: [Member] = []
    object.forEachMember { members.append(($0.string, $1)) }
    return members
  }

  private static func merge(_ changes: JSONValue, over base: [Member], depth: Int, into writer: inout JSONWriter) {
    let changes = members(of: changes)
    var unused = Dictionary(changes.map { ($0.name, $0.value) }) { $1 }
    writer.object { object in
      for (name, value) in base {
        object.key(name)
        let change = unused.removeValue(forKey: name)
        if let change, depth > 1, change.kind == .object, value.kind == .object {
          merge(change, over: members(of: value), depth: depth - 1, into: &object)
        } else {
          object.value(change ?? value)
        }
      }
      for (name, _) in changes { object.member(name, ifPresent: unused.removeValue(forKey: name)) }
    }
  }
}
