import Batch
import Net

/// A permission that a caller with the role `submit` needs for a queue (a long-lived chain of batches). The queue's
/// owner and callers with the role `operate` have all permissions. The queue's settings name the other callers that are
/// its producers or consumers.
enum QueuePermission {
  // Producers may add tasks, and consumers may acknowledge results. Only the owner and operators may manage the queue.
  case add, acknowledge, manage

  /// - Parameter caller: nil if the coordinator does not require authentication.
  func check(_ caller: Caller?, at queue: QueueRecord) throws(Problem) {
    guard let caller, caller.role < .operate, caller.name != queue.owner else { return }
    switch self {
    case .add: try Self.check(caller, isAmong: queue.settings.producers, "producer", of: queue)
    case .acknowledge: try Self.check(caller, isAmong: queue.settings.consumers, "consumer", of: queue)
    case .manage: throw .notOwner("queue", caller)
    }
  }

  private static func check(_ caller: Caller, isAmong names: [String]?, _ kind: String, of queue: QueueRecord)
    throws(Problem)
  {
    if names?.contains(caller.name) == true { return }
    var problem = Problem.notOwner("queue", caller)
    problem.detail =
      "'\(caller.name)' is not a \(kind) of this queue. Its owner or an operator sets the whole list with "
      + "`ignareo queue \(queue.name) change --\(kind) NAME --\(kind) NAME`."
    throw problem
  }
}
