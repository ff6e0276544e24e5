import Batch
import Clockwork
import Messages

/// No task of a key begins during a `Retry-After` that its node has received, or that its coordinator knew of, from a
/// result or from its disk, when it sent the task.
struct RetryAfterChecker {
  private struct Receiver: Hashable {
    let node: Int
    let life: Int
    let owner: Int
    let key: String?
  }

  private(set) var failures: [Finding] = []
  /// By the coordinator's life.
  private var ends: [Int: [TaskKey: Instant]] = [:]
  /// What the coordinator knew, by the name under which the node knows the shard.
  private var endsOfShards: [UUIDv7: [TaskKey: Instant]] = [:]
  private var endsAtNodes: [Receiver: Instant] = [:]

  mutating func asked(_ key: TaskKey, until: Instant, during life: Int) {
    ends[life, default: [:]][key] = max(until, ends[life]?[key] ?? until)
  }

  mutating func sent(_ shard: UUIDv7, during life: Int) { endsOfShards[shard] = ends[life] }

  mutating func received(by run: VirtualRun, life: Int, until: Instant) {
    let receiver = Receiver(node: run.node, life: life, owner: run.owner, key: run.task.key)
    endsAtNodes[receiver] = max(until, endsAtNodes[receiver] ?? until)
  }

  mutating func begins(_ run: VirtualRun, life: Int, at now: Instant) {
    guard let key = run.task.key, failures.count < 3 else { return }
    var end = endsOfShards[run.shard]?[TaskKey(key.utf8)] ?? .zero
    if !run.task.route.isEmpty {
      end = max(end, endsAtNodes[Receiver(node: run.node, life: life, owner: run.owner, key: key)] ?? .zero)
    }
    guard now < end else { return }
    let text = "task \(run.index) of batch \(run.batch) begins at \(now.text), and \(key) is paused until \(end.text)"
    failures.append(Finding(checker: "retry-after", text: text))
  }
}
