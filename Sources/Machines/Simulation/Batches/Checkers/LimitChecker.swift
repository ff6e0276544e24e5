import Batch
import Clockwork
import Messages

/// Nodes of a released version enforce no limits, so a coordinator must not give them more of a key than its limit
/// allows. As released, that leaves out what a node still runs after its exchange broke, and each process of a
/// coordinator begins anew.
struct LimitChecker {
  private struct Bucket {
    var level = 0.0
    var at = Instant.zero
  }

  private struct Pace: Hashable {
    let key: String
    let rate: Double
  }

  /// What a rate lets through at once.
  private static let burstSeconds = 0.02
  /// Nanoseconds are rounded.
  private static let slack = 0.01

  private(set) var failures: [Finding] = []
  private var buckets: [Pace: Bucket] = [:]

  mutating func restarted() { buckets = [:] }

  /// A shard for a released node is made. Delays on its way are outside that version's promise.
  mutating func sent(_ shard: Shard, _ tasks: [VirtualTask], at now: Instant) {
    for entry in shard.entries {
      let task = tasks[Int(entry.index)]
      guard let key = task.key, let rate = task.limit?.ratePerSecond else { continue }
      var bucket = buckets[Pace(key: key, rate: rate)] ?? Bucket()
      bucket.level = max(0, bucket.level - (now - bucket.at).inSeconds * rate) + 1
      bucket.at = now
      buckets[Pace(key: key, rate: rate)] = bucket
      if bucket.level > max(1, (rate * Self.burstSeconds).rounded(.down)) + Self.slack {
        complain("\(key) may start \(rate) a second and \(shard.node) gets \(bucket.level) at once")
      }
    }
  }

  /// - Parameter present: the tasks on released nodes whose results the same process awaits, this one included.
  mutating func received(_ run: VirtualRun, among present: [VirtualRun], at now: Instant) {
    guard let most = run.task.limit?.concurrency else { return }
    let count = present.count { $0.task.key == run.task.key && $0.task.limit?.concurrency ?? .max <= most }
    if count > most {
      complain("released nodes have \(count) of \(run.task.key ?? "") at \(now.text), and \(most) may")
    }
  }

  private mutating func complain(_ text: String) {
    if failures.count < 3 { failures.append(Finding(checker: "limits", text: text)) }
  }
}
