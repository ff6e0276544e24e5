import Batch
import JSON
import Job

/// Computes duration percentiles and the retry count for `--fail-if` from a job's results. A resumed job can span
/// several runs and batches, so the statistics of one batch are not enough.
final class ResultStatistics: ResultObserver {
  @exclusivity(unchecked) private var microseconds = Histogram()
  private var retried = 0

  /// Whether the metric can be determined from results alone.
  static func covers(_ measure: FailCondition.Measure) -> Bool { ![.rate, .late, .hedged].contains(measure) }

  /// Returns nil if no condition needs these statistics, which avoids scanning each result.
  init?(for conditions: FailConditions) {
    guard conditions.all.contains(where: { $0.unit == .milliseconds || $0.measure == .retried }) else { return nil }
  }

  func begin() {}

  func add(_ line: ArraySlice<UInt8>) {
    let result = JSONValue(trusted: line)
    retried += max(0, (result["attempts"]?.int ?? 0) - 1)
    guard let duration = result["duration_ms"]?.double, let value = UInt64(exactly: (duration * 1_000).rounded())
    else { return }
    microseconds.record(value)
  }

  func apply(to batch: inout BatchStatus) {
    batch.retried = max(batch.retried, retried)
    let times = [0.5, 0.9, 0.99, 1].compactMap(microseconds.quantile).map { Double($0) / 1_000 }
    batch.duration = times.isEmpty ? nil : .init(p50: times[0], p90: times[1], p99: times[2], max: times[3])
  }
}
