import JSON

/// Detects that a rerun of a job changes a pagination or crawl option, such as `--max-pages` or `--follow-actions`.
/// Stored results lack the links that were not followed, so the option takes effect only if the job discards its ledger
/// (its stored state) and reads its pages again.
enum TraversalChange {
  private static let optionGroups = ["next", "crawl"]

  /// Whether the job must start over: only such options have changed, and starting over repeats only read-only
  /// requests.
  static func restarts(_ ledger: JobLedger, _ input: JobInput, results: () throws(JobError) -> LineFile)
    throws(JobError) -> Bool
  {
    guard input.hasPages, !input.job.sendsOnlyNew, !ledger.hasSideEffects, input.rows.allSatisfy(\.isRead),
      Set(input.rows.map(\.request)).isDisjoint(with: ledger.rows.lazy.map(\.request)),
      let old = try ledger.rows.first(where: { $0.position == 0 })?.describedRequest(in: results())
    else { return false }
    var parts = TaskParts(input.job)
    let new = parts.object(.request, of: TaskOutline(try input.task(at: 0)))
    func withoutOptions(_ request: JSONValue) -> JSONValue { optionGroups.reduce(request) { $0.setting($1, to: nil) } }
    guard old != new, withoutOptions(old) == withoutOptions(new) else { return false }
    // An omitted option must not discard a job, because the user may have forgotten to repeat it. A changed value,
    // which may be a typo, discards only a finished job.
    // An added option always passes this test, because only the old options are compared.
    return optionGroups.allSatisfy { name in
      (old[name]?.fields ?? [:]).allSatisfy { option, value in
        new[name]?[option].map { $0 == value || ledger.record.isFinished } ?? false
      }
    }
  }
}
