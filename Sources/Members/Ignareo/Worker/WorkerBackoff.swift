internal import Clockwork

/// The delay before a crashed worker process is restarted: exponential backoff with full jitter, reset whenever the
/// process responds to a task.
struct WorkerBackoff {
  /// The number of crashes since the last response.
  private(set) var consecutiveCrashes = 0
  private let first: Duration
  private let longest: Duration

  init(_ limits: WorkerLimits) {
    first = limits.firstBackoff
    longest = limits.longestBackoff
  }

  /// Whether the process has crashed so many times in a row that queued tasks should not wait for it.
  var isCrashLooping: Bool { consecutiveCrashes >= Limits.maxWorkerCrashes }

  mutating func recordResponse() { consecutiveCrashes = 0 }

  /// Records a crash.
  ///
  /// - Returns: the delay before the restart.
  mutating func recordCrash(_ generator: inout SplitMix64) -> Duration {
    consecutiveCrashes += 1
    // The exponent is capped to avoid overflow.
    return generator.jitter(upTo: min(longest, first * (1 << min(consecutiveCrashes - 1, 30))))
  }
}
