internal import Clockwork
internal import JSON

/// A task for `TaskContext.add`, with the fields of a submitted task.
///
/// Unless it sets them, it inherits `attempts`, `priority`, `where` and the rate limit from the task that adds it, and
/// also its timeout if both have the same type.
public struct NewTask: Sendable {
  /// The name of a task type. It need not be registered on this node.
  public var type: String
  public var arguments: AnyJSON
  /// Echoed in the task's result, as `meta` is.
  public var id: String?
  public var meta: AnyJSON?
  /// Tasks with the same key go to the same node.
  public var key: String?
  /// The field `where`: only nodes that have all these tags run it.
  public var nodeTags: [String: String]?
  public var attempts: Int?
  public var isRepeatable: Bool?
  /// From -100 to 100; higher runs first.
  public var priority: Int?
  /// A limit on each attempt.
  public var timeout: Duration?
  /// It starts no sooner than this after it was added.
  public var delay: Duration?

  /// - Throws: `TaskFailure.Code.internal` for arguments that JSON cannot represent.
  public init(_ type: String, _ arguments: some Encodable) throws {
    (self.type, self.arguments) = (type, AnyJSON(try CodableArguments.encode(arguments)))
  }

  var json: JSONValue {
    .object { task in
      task.member("task", type)
      task.member("args", arguments.value)
      task.member("id", ifPresent: id)
      task.member("meta", ifPresent: meta?.value)
      task.member("key", ifPresent: key)
      if let nodeTags {
        task.object("where") { tags in for (name, value) in nodeTags.sorted(by: <) { tags.member(name, value) } }
      }
      task.member("attempts", ifPresent: attempts)
      if let isRepeatable { task.member("repeatable", isRepeatable) }
      task.member("priority", ifPresent: priority)
      task.member("timeout_s", ifPresent: timeout?.inSeconds)
      task.member("delay_s", ifPresent: delay?.inSeconds)
    }
  }
}
