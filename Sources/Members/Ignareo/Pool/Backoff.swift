internal import Clockwork
internal import Glibc

/// Computes how long to pause after a failure. The pause grows with each failure, up to a maximum. It is randomized, so
/// that clients that failed together do not retry together.
///
/// Exponential backoff with jitter: Brooker, "Exponential Backoff And Jitter" (AWS Architecture Blog, 2015).
struct Backoff: Sendable {
  /// The pause after the first failure, before jitter.
  var initialPause: Duration
  /// The maximum pause, before jitter.
  var maxPause: Duration
  /// The factor by which each pause exceeds the previous one. A value below 1 is treated as 1.
  var factor = 2.0
  var jitter = Retry.Jitter.full

  /// - Parameter failures: the number of failures so far, starting at 1.
  func pause(afterFailures failures: Int, using generator: inout some RandomNumberGenerator) -> Duration {
    let base = basePause(afterFailures: failures)
    switch jitter {
    case .full: return generator.jitter(upTo: base)
    case .equal: return base / 2 + generator.jitter(upTo: base / 2)
    case .none: return base
    }
  }

  /// The pause before jitter is applied.
  func basePause(afterFailures failures: Int) -> Duration {
    guard initialPause > .zero else { return .zero }
    guard initialPause < maxPause else { return max(.zero, maxPause) }
    // After enough failures, this overflows to infinity, which the comparison below handles correctly.
    let growth = pow(max(1, factor), Double(max(1, failures) - 1))
    let nanoseconds = Double(initialPause.inNanoseconds) * growth
    return nanoseconds < Double(maxPause.inNanoseconds) ? .nanoseconds(Int64(nanoseconds)) : maxPause
  }
}
