import Batch
import JSON
import Job

/// The durations and retries of a job's results, whichever run or batch they come from.
final class ResultFigures: ResultObserver {
  @exclusivity(unchecked) private var microseconds = Histogram()
  private var retried = 0

  static func covers(_ measure: FailCondition.Measure) -> Bool { ![.rate, .late, .hedged].contains(measure) }

  /// Nil if no condition needs them, which saves a pass over each result.
  init?(for conditions: FailConditions) {
    guard conditions.all.contains(where: { $0.unit == .milliseconds || $0.measure == .retried }) else { return nil }
  }

  func begin() {}
  func shown(_ result: ArraySlice<UInt8>) -> ArraySlice<UInt8> { result }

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
