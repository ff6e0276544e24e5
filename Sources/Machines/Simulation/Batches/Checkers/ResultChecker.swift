import Batch
import Clockwork

/// Checks a finished batch's result log: each task has exactly one result, sequence numbers increase, and the reported
/// counts match the log.
struct ResultChecker {
  private(set) var failures: [Finding] = []

  /// Checks one batch of `total` tasks.
  ///
  /// - Parameters:
  ///   - log: the bytes of the batch's result log.
  ///   - outcome: the final progress that clients see.
  mutating func check(_ batch: Int, total: Int, log: [UInt8], outcome: BatchProgress) {
    var resultCounts = Array(repeating: 0, count: total)
    var statuses = [TaskState: Int]()
    var lastSeq = 0
    for result in JournalRecord.results(in: log) {
      guard Int(result.index) < total else {
        reportViolation("batch \(batch) has a result for index \(result.index)")
        continue
      }
      resultCounts[Int(result.index)] += 1
      statuses[result.status, default: 0] += 1
      if Int(result.seq) <= lastSeq { reportViolation("batch \(batch) has seq \(result.seq) behind \(lastSeq)") }
      lastSeq = Int(result.seq)
    }
    for index in 0..<total where resultCounts[index] != 1 {
      reportViolation("task \(index) of batch \(batch) has \(resultCounts[index]) results")
    }
    let counts = outcome.counts
    let reported: [TaskState: Int] = [
      .ok: counts.ok, .error: counts.error, .cancelled: counts.cancelled, .unknown: counts.unknown,
    ]
    for (state, count) in reported.sorted(by: { $0.key.rawValue < $1.key.rawValue })
    where statuses[state] ?? 0 != count {
      reportViolation("batch \(batch) says \(count) are \(state.name), and its results \(statuses[state] ?? 0)")
    }
  }

  private mutating func reportViolation(_ text: String) { failures.append(Finding(checker: "results", text: text)) }
}

extension JournalRecord {
  /// Returns the result records in a log's bytes, in order.
  static func results(in log: [UInt8]) -> [ResultRecord] {
    all(in: log).compactMap { if case .result(let result) = $0 { result } else { nil } }
  }

  static func all(in log: [UInt8]) -> [JournalRecord] {
    var records: [JournalRecord] = []
    var scanner = RecordScanner()
    func collect(_ offset: Int, _ payload: ArraySlice<UInt8>) -> Bool {
      if let record = JournalRecord(payload) { records.append(record) }
      return true
    }
    _ = scanner.feed(log, collect)
    _ = scanner.finish(collect)
    return records
  }
}
