import Flags
import Messages

extension AnyFlag {
  static let failIf = Flag(
    "fail-if", .repeated("CONDITION", parse: FailConditions.init),
    "exit with 1 only when this holds at the end: 'error>1%', 'p99>500ms', 'rate<100/s'", group: .failures, rank: 5,
    env: .read)
}

/// All `--fail-if` conditions of a command line. If there are any, they alone decide between exit status 0 and 1. If
/// all of them are about warnings, the batch's own outcome counts as well.
struct FailConditions: Equatable {
  let all: [FailCondition]

  /// The description of `--fail-if` for help pages.
  static let details = """
    --fail-if CONDITION compares ok, error, cancelled, unknown, failed (the last three together), retried, hedged or \
    warnings with a count or a share of the tasks (1%); p50, p90, p99 or max, the tasks' durations, with a time \
    (500ms, 2s, 1min); rate with 100/s; late, how far the batch fell behind its rate limit or start time, with a \
    time. One condition that holds is enough. Quote them, because a shell interprets > and <.
    """

  init(_ texts: [String]) throws { all = try texts.map(FailCondition.init) }

  /// Warnings about conditions that appear to be inverted, to be shown before anything is sent.
  var warnings: [String] {
    all.filter(\.isMetByHealthyBatch).map {
      "--fail-if '\($0.text)' fails a healthy batch; a condition describes failure, as in 'error>1%'"
    }
  }

  /// Evaluates each condition against the finished batch, and prints the verdicts.
  ///
  /// - Returns: the exit status that follows from the conditions, or from the batch's own outcome if there are none.
  func judge(_ batch: BatchStatus, _ say: (String) -> Void = Terminal.say) -> ExitCode {
    guard !all.isEmpty else { return batch.exitCode }
    let verdicts = all.map { $0.verdict(on: batch) }
    var table = Table([.left(""), .left(""), .left("")])
    for (condition, verdict) in zip(all, verdicts) {
      table.add(
        verdict.hasFailed ? ["✗", condition.text, verdict.measured] : ["✓", "not \(condition.text)", verdict.measured])
    }
    table.text().split(separator: "\n").forEach { say(String($0)) }
    if verdicts.contains(where: \.hasFailed) { return .failed }
    // A condition on warnings alone must not let a batch with errors pass.
    return all.allSatisfy { $0.measure == .warnings } ? batch.exitCode : .success
  }

  /// Like `judge(_:_:)`, but first fetches the batch's warning counts if a condition needs them.
  func judge(_ batch: BatchStatus, at client: ClusterClient) async throws(Failure) -> ExitCode {
    var batch = batch
    if all.contains(where: { $0.measure == .warnings }) {
      batch.warnings = WarningCounts(in: try await client.fetchJSON("/batches/\(batch.id)/summary"))
    }
    return judge(batch)
  }
}
