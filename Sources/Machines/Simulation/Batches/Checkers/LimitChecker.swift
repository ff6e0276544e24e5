import Batch
import Clockwork
import Messages

/// Checks that a coordinator enforces rate and concurrency limits on behalf of legacy nodes, which run an older release
/// and enforce none themselves. A limit applies to all tasks with the same key (a host or a custom string).
///
/// The checker demands only what that release guaranteed. If the connection of a shard's request breaks, the tasks that
/// the node still runs no longer count toward the limit. The count also restarts with each coordinator process.
struct LimitChecker {
  /// A leaky bucket.
  private struct Bucket {
    var level = 0.0
    var at = Instant.zero
  }

  private struct BucketKey: Hashable {
    let key: String
    let limit: TaskLimit
  }

  /// The allowed burst, in seconds' worth of the rate.
  private static let burstSeconds = 0.02
  /// Tolerance for the rounding of times to nanoseconds.
  private static let slack = 0.01

  private(set) var failures: [Finding] = []
  private var buckets: [BucketKey: Bucket] = [:]

  mutating func restarted() { buckets = [:] }

  /// Checks the rate when a shard is created for a legacy node. It is not checked on arrival, because network delays
  /// can bring shards closer together, and the older release did not prevent that.
  mutating func sent(_ shard: Shard, _ tasks: [VirtualTask], at now: Instant) {
    for entry in shard.entries {
      let task = tasks[Int(entry.index)]
      guard let key = task.key, let limit = task.limit, let rate = limit.ratePerSecond else { continue }
      var bucket = buckets[BucketKey(key: key, limit: limit)] ?? Bucket()
      // The bucket drains at `rate` per second, and each task adds 1. It may hold a burst, and always at least one
      // task.
      bucket.level = max(0, bucket.level - (now - bucket.at).inSeconds * rate) + 1
      bucket.at = now
      buckets[BucketKey(key: key, limit: limit)] = bucket
      if bucket.level > max(1, (rate * Self.burstSeconds).rounded(.down)) + Self.slack {
        reportViolation("\(key) may start \(rate) a second and \(shard.node) gets \(bucket.level) at once")
      }
    }
  }

  /// Checks the concurrency when a legacy node receives a task.
  ///
  /// - Parameter inFlight: the attempts on legacy nodes whose results the same coordinator process awaits, including
  ///   `run`.
  mutating func received(_ run: VirtualRun, among inFlight: [VirtualRun], highest: Int, at now: Instant) {
    guard let limit = run.task.limit?.concurrency else { return }
    // Each limit holds for its own tasks, and the key's `highest` for all together.
    let count = inFlight.count { $0.task.key == run.task.key && ($0.task.limit == run.task.limit || limit == highest) }
    if count > limit {
      // The message calls legacy nodes "released", as the scenario language does.
      reportViolation("released nodes have \(count) of \(run.task.key ?? "") at \(now.text), and \(limit) may")
    }
  }

  private mutating func reportViolation(_ text: String) {
    if failures.count < 3 { failures.append(Finding(checker: "limits", text: text)) }
  }
}
