/// Distinguishes overload from background errors, which a host returns at any load, such as those of broken pages.
///
/// It uses a cumulative sum (CUSUM) test: errors raise a score, successes lower it, and a high score means overload.
/// The caller then decreases its limit. If several decreases do not stop the errors, their share of the requests is
/// accepted as the background error rate.
struct OverloadDetector: Sendable {
  /// After this many consecutive decreases of the limit that did not stop the errors, load is not their cause.
  private static let futileDecreases = 4
  /// A higher share of errors is never accepted as `backgroundErrorRate`.
  private static let maxBackgroundErrorRate = 0.4

  /// The cumulative sum. Each error adds 1, and each success subtracts a fraction that grows with
  /// `backgroundErrorRate`.
  private var score = 0.0
  /// The share of requests that fail at any load.
  private var backgroundErrorRate = 0.0
  /// The share of requests that fail, as a moving average over about 500 requests.
  private var recentErrorRate = 0.0
  /// The decreases of the limit, the errors and the successes since the last decrease that helped.
  private var futile = (decreases: 0, errors: 0.0, successes: 0.0)

  mutating func recordSuccess() {
    score = max(0, score - 0.05 - 3 * backgroundErrorRate)
    futile.successes += 1
    recentErrorRate *= 0.998
    backgroundErrorRate = min(backgroundErrorRate, 2 * recentErrorRate)
  }

  /// Returns whether the host is overloaded.
  ///
  /// - Parameter isExplicit: whether the host asked for fewer requests, in which case one error is enough.
  mutating func recordError(isExplicit: Bool, inFlight: Int) -> Bool {
    futile.errors += 1
    recentErrorRate = 0.998 * recentErrorRate + 0.002
    let isNoisy = backgroundErrorRate > 0.005
    // More errors are required if many requests are in flight, or if the host has background errors.
    let threshold = 2.5 + min(Double(inFlight / 16), 8) + (isNoisy ? 3 + 15 * backgroundErrorRate : 0)
    score = min(score + 1, threshold)
    return score >= threshold || isExplicit && !isNoisy
  }

  /// Call when errors return after a decrease. Returns true if they are now considered background errors.
  mutating func reclassify(decreaseHelped: Bool) -> Bool {
    futile.decreases += 1
    guard decreaseHelped || futile.decreases >= Self.futileDecreases else { return false }
    let share = futile.errors / (futile.errors + futile.successes)
    futile = (0, 0, 0)
    guard !decreaseHelped, share < Self.maxBackgroundErrorRate else { return false }
    backgroundErrorRate = share
    recentErrorRate = share
    score = 0
    return true
  }
}
