import Clockwork

/// A concurrency limit that doubles every round trip until requests queue at the host, and then keeps latency within
/// about twice its unloaded value.
///
/// Latencies are compared as logarithms, minus their standard error, so that outliers and noise do not look like a
/// queue.
struct LatencyWindow: Sendable {
  /// Statistics of the latency samples between two adjustments of the window.
  private struct Round {
    var count = 0.0
    var sum = 0.0
    var sumOfSquares = 0.0
    /// A load is the number of requests that were in flight when a sample's request was sent.
    var sumOfLoads = 0.0
    /// The highest sequence number among the samples' requests.
    var lastSequence = 0

    var mean: Double { sum / count }
    var variance: Double { max(0, sumOfSquares - sum * mean) / (count - 1) }
    var load: Double { sumOfLoads / count }

    mutating func add(_ sample: Double, load: Double, sequence: Int) {
      count += 1
      sum += sample
      sumOfSquares += sample * sample
      sumOfLoads += load
      lastSequence = max(lastSequence, sequence)
    }
  }

  static let initialSize = 2.0
  private static let maximumSize = 65_536.0
  /// Added to every sample: a delay of this order harms no host, and may be the node's own.
  private static let toleranceMilliseconds = 20.0

  private var window = initialSize
  /// How much each response adds to the window.
  private var growth = 1.0
  private var round = Round()
  /// The moving average of the rounds' variances.
  private var variance: Double?
  /// The fastest round, which represents the unloaded latency.
  private var baseline: Round?
  /// The slowest round since latency became too high.
  private var congested: Round?

  var size: Int { Int(window) }
  var isCongested: Bool { congested != nil }

  mutating func raise(to size: Double) { window = max(window, min(size, Self.maximumSize)) }

  mutating func restart() {
    window = Self.initialSize
    growth = 1
    round = Round()
    congested = nil
  }

  /// - Parameter inFlight: the number of requests that were in flight when this request was sent.
  mutating func record(_ latency: Duration, inFlight: Int, sequence: Int) {
    let load = Double(inFlight)
    // The window grows to only about twice the load, because an unused window proves nothing about the host.
    window = min(window + growth, max(window, 2 * load + 2), Self.maximumSize)
    // Ignores a request that was sent before the last decrease.
    guard load <= window + 1 else { return }
    let milliseconds = max(0, latency.inMilliseconds) + Self.toleranceMilliseconds
    // Approximates the binary logarithm to within 0.09.
    let sample = Double(milliseconds.exponent) + milliseconds.significand - 1
    // The fastest responses arrive first, so at a slow host the baseline would be too low. Late responses to requests
    // from the baseline's period are therefore added to it.
    if latency >= SlowHostRamp.slowLatency, let base = baseline, sequence < base.lastSequence {
      baseline?.add(sample, load: load, sequence: sequence)
    }
    round.add(sample, load: load, sequence: sequence)
    // A round ends after a third of the window, but needs at least six samples.
    guard round.count >= max(6, window / 3) else { return }
    adjust()
    round = Round()
  }

  /// Compares the finished round with the baseline, and grows or shrinks the window.
  private mutating func adjust() {
    let variance = 0.8 * (self.variance ?? round.variance) + 0.2 * round.variance
    self.variance = variance
    // The margin of error is 1.5 standard errors of a round's mean.
    func margin(_ round: Round) -> Double { 1.5 * (variance / round.count).squareRoot() }
    // The baseline stays unless this round is at least as fast, with the margins added.
    let base = baseline.flatMap { $0.mean + margin($0) < round.mean + margin(round) ? $0 : nil } ?? round
    baseline = base
    // How many times the latency has doubled since the baseline, beyond the margins of error.
    let doublings = (round.mean - margin(round)) - (base.mean + margin(base))
    guard doublings > 1 else {
      // Growth slows once latency is about a quarter above the baseline.
      growth = doublings < 0.3 ? 1 : 0.1
      congested = nil
      return
    }
    // Rounds within 0.4 doublings (about 30%) of each other count as equally slow.
    let worst = congested.flatMap { $0.mean + 0.4 > round.mean ? $0 : nil } ?? round
    // Checks whether the window is at its minimum, or the load has fallen to a third without lowering the latency.
    if window <= Self.initialSize || round.load < worst.load / 3 && round.mean > worst.mean - 0.4 {
      // Less load did not help, so the host or its pages have become slower.
      baseline = round
      congested = nil
      growth = 1
    } else {
      window = max(Self.initialSize, 0.75 * min(window, round.load + 1))
      congested = worst
      growth = 0
    }
  }
}
