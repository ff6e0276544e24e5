import Batch
import Clockwork
import Messages

/// Checks that no task starts during a `Retry-After` pause of its key (the host or custom string that its rate limit
/// applies to). A pause counts if the task's node received it, or if the coordinator knew of it, from a result or from
/// its disk, when it sent the task.
///
/// A `life` identifies one process of a coordinator or node.
struct RetryAfterChecker {
  /// A node process that has received a `Retry-After`, with the coordinator and key that the pause applies to.
  private struct Receiver: Hashable {
    let node: Int
    let life: Int
    /// The identity of the coordinator that sent the task.
    let owner: Int
    let key: String?
  }

  private(set) var failures: [Finding] = []
  /// The end of each pause that a coordinator knows of, by the coordinator's life.
  private var pauseEndsByLife: [Int: [TaskKey: Instant]] = [:]
  /// The pauses that the coordinator knew of when it sent each shard, by the ID that the node knows the shard by.
  private var pauseEndsByShard: [UUIDv7: [TaskKey: Instant]] = [:]
  private var pauseEndsByReceiver: [Receiver: Instant] = [:]

  /// Records that a coordinator process has learned of a pause.
  mutating func paused(_ key: TaskKey, until: Instant, during life: Int) {
    pauseEndsByLife[life, default: [:]][key] = max(until, pauseEndsByLife[life]?[key] ?? until)
  }

  mutating func sent(_ shard: UUIDv7, during life: Int) { pauseEndsByShard[shard] = pauseEndsByLife[life] }

  /// Records that an attempt has received a `Retry-After`. `life` is that of its node.
  mutating func received(by run: VirtualRun, life: Int, until: Instant) {
    let receiver = Receiver(node: run.node, life: life, owner: run.owner, key: run.task.key)
    pauseEndsByReceiver[receiver] = max(until, pauseEndsByReceiver[receiver] ?? until)
  }

  mutating func begins(_ run: VirtualRun, life: Int, at now: Instant) {
    guard let key = run.task.key, failures.count < 3 else { return }
    var end = pauseEndsByShard[run.shard]?[TaskKey(key.utf8)] ?? .zero
    // A node receives `Retry-After` only in responses, so its own pauses apply only to tasks that make requests.
    if !run.task.route.isEmpty {
      end = max(end, pauseEndsByReceiver[Receiver(node: run.node, life: life, owner: run.owner, key: key)] ?? .zero)
    }
    guard now < end else { return }
    let text = "task \(run.index) of batch \(run.batch) begins at \(now.text), and \(key) is paused until \(end.text)"
    failures.append(Finding(checker: "retry-after", text: text))
  }
}
