import Clockwork
package import JSON
import Loop

/// A job that keeps no state on disk. It submits its input rows as one batch, and emits the results as they arrive.
///
/// Guarded by: the loop's thread, on which the job runs.
package final class StatelessJob: ResultSink, @unchecked Sendable {
  private let input: JobInput
  private let backend: any JobBackend
  private let emit: (JobEvent) -> Void

  package init(_ input: JobInput, on backend: any JobBackend, emit: @escaping (JobEvent) -> Void) {
    self.input = input
    self.backend = backend
    self.emit = emit
  }

  private var count: Int { min(input.count, input.job.first ?? .max) }

  /// Returns what the job would do, and the first tasks that it would send.
  package func preview(tasks shown: Int) throws -> (RerunSummary, [JSONValue]) {
    (RerunSummary(toSend: count, postponed: input.count - count), try (0..<min(shown, count)).map(input.task))
  }

  /// The tasks to submit.
  package func lines() throws -> LineFile {
    let id = input.job.batchKey ?? JobRounds.uniqueID()
    let count = count
    let now = WallClock.now
    return try RoundBuilder(input: input, now: now)
      .lines(
        since: now.rfc3339, startTime: nil, names: input.downloadNames, includes: { $0 < count },
        keySeed: { "\(id) \($0)" })
  }

  /// - Returns: the batch to `follow`.
  package func submit() async throws -> String {
    let lines = try lines()
    try await backend.open(journal: nil)
    return try await backend.submit(BatchRequest(tasks: .lines(lines), key: input.job.batchKey))
  }

  package func follow(_ batch: String) async throws -> BatchEnding {
    try await backend.follow(batch, copyingTo: nil, into: self)
  }

  package func add(_ line: ArraySlice<UInt8>) {
    // Renumber a child task (one that a result added), so that it does not take the index of a row that `--first` has
    // left out.
    guard input.job.emitsResults, count < input.count, case let result = JSONValue(trusted: line),
      let index = result["index"]?.int, index >= count
    else { return emit(.result(line)) }
    emit(.result(ResultExport.renumbered(result, index - count + input.count).bytes))
  }

  package func flush() { emit(.caughtUp) }
}
