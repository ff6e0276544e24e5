internal import Clockwork
internal import Loop
package import Net

/// The Prometheus metrics of a node.
extension NodeService {
  /// Writes this process's metrics for `GET /metrics`, except for the cluster metrics, which `Membership` writes. Only
  /// state on the first event loop is read. The statistics of the other loops come from their last report, which is
  /// normally at most a second old.
  package func write(into metrics: inout MetricsWriter) {
    loop.assertCurrent()
    pool.write(into: &metrics)
    let load = load
    metrics.gauge("ignareo_loop_lag_seconds", "Longest recent lag of each event loop.") {
      for (index, lag) in load.lags.enumerated() { $0.sample(lag.inSeconds, ["loop": "\(index)"]) }
    }
    metrics.histogram(
      "ignareo_loop_lag_peak_seconds", "Peak lag of each event loop, sampled every second."
    ) {
      for (index, peaks) in loopWatch.peakLags.enumerated() { $0.sample(peaks, ["loop": "\(index)"]) }
    }
    metrics.gauge("ignareo_slow", "1 while a loop lags so much that this node gets no new work.", load.isSlow ? 1 : 0)
    server?.write(into: &metrics)
    api.write(into: &metrics)
    loopWatch.clientStatistics.write(into: &metrics)
    workers.write(into: &metrics)
    ProcessUsage().write(into: &metrics)
  }
}
