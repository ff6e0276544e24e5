internal import Clockwork
internal import Loop
internal import Net

/// Monitors the lag and the HTTP client statistics of all event loops of a node. The first loop polls the other loops
/// once a second. If a loop has not replied, its lag is at least the time since it was polled.
///
/// Guarded by: the first loop's thread.
package final class LoopWatch: @unchecked Sendable {
  private struct Report: Sendable {
    var lag = Duration.zero
    var client = HTTPClientStatistics()
    /// When the loop was polled. Nil if no poll is outstanding.
    var polledAt: Instant?
  }

  private let runners: [LoopRunner]
  private var reports: [Report]
  /// For each loop, a histogram of its peak lag, sampled once a second.
  private(set) var peakLags: [DurationHistogram]

  package init(_ runners: [LoopRunner]) {
    self.runners = runners
    reports = runners.map { _ in Report() }
    peakLags = runners.map { _ in DurationHistogram() }
  }

  /// The lag of each loop, in the order of the loops.
  package var lags: [Duration] {
    let now = MonotonicClock.now
    return zip(runners.indices, reports).map { index, report in
      if index == 0 { return runners[0].loop.lag }
      return max(report.lag, report.polledAt.map { now - $0 } ?? .zero)
    }
  }

  /// The sum of the HTTP client statistics of all loops.
  var clientStatistics: HTTPClientStatistics {
    reports.dropFirst().reduce(into: runners[0].clientStatistics) { $0 += $1.client }
  }

  /// Samples the lags, and polls each loop that has no outstanding poll.
  package func poll() {
    let firstLoop = runners[0].loop
    firstLoop.assertCurrent()
    for (index, lag) in lags.enumerated() { peakLags[index].record(lag) }
    for (index, runner) in runners.enumerated().dropFirst() where reports[index].polledAt == nil {
      reports[index].polledAt = MonotonicClock.now
      runner.loop.execute { [self] in
        let report = Report(lag: runner.loop.lag, client: runner.clientStatistics)
        firstLoop.execute { [self] in reports[index] = report }
      }
    }
  }
}
