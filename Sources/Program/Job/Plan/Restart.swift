import JSON

/// Thrown when a rerun cannot continue a read-only job, so that the job discards its ledger (its stored state) and
/// starts over. A job is a resumable command that sends one task for each row of an input file.
///
/// For example, a user exports the pages of `/orders?since=May`, and later runs the same command with `?since=June`.
/// The stored pages are then useless, and fetching everything again is harmless. A job with side effects refuses to run
/// instead, because starting over could repeat them.
package enum Restart: Error, Sendable {
  /// A pagination or crawl option, such as `--max-pages`, has changed. The stored results lack the links that it would
  /// follow.
  case traversalChanged
  /// The input requests a different URL than the stored job did.
  case urlChanged
  /// The coordinator no longer has a batch that held child tasks of the job.
  case batchMissing

  /// Which part of a URL has changed: only its query, or the resource (everything before the `?`).
  enum URLChange { case query, resource }

  /// Whether starting over would repeat only read-only requests.
  static func isHarmless(_ ledger: JobLedger, _ input: JobInput) -> Bool { !ledger.hasSideEffects && !input.hasWrites }

  /// Decides whether to start over instead of reporting `refusal`, the planner's reason for rejecting this rerun. Only
  /// a changed URL justifies starting over.
  static func resolves(_ refusal: RerunPlan.Refusal, _ ledger: JobLedger, _ input: JobInput, results: LineFile)
    throws(JobError) -> Bool
  {
    guard let change = try urlChange(ledger, input, results: results) else { return false }
    // A new query for the same resource always starts over. A new resource does so only if the planner regards the
    // input as a different job, and the user has not asked to keep the stored results with `--only-new`.
    return change == .query || refusal == .anotherJob && !input.job.sendsOnlyNew
  }

  /// Compares the URL of the first new input row with that of the first row that was removed from the input.
  ///
  /// - Returns: nil if there is no such difference, or if the job must not start over because it has side effects or
  ///   `--resend` lists rows by id.
  static func urlChange(_ ledger: JobLedger, _ input: JobInput, results: LineFile) throws(JobError) -> URLChange? {
    guard isHarmless(ledger, input), input.job.resend.ids.isEmpty else { return nil }
    let stored = Set(ledger.rows.lazy.map(\.request))
    let current = Set(input.rows.lazy.map(\.request))
    // Consider only a paginated request or a crawl (`hasPages`), or an input in which every request is new. One edited
    // row must not discard the results of a long list; `--only-new` continues such a job.
    // A stored row with `position >= 0` was in the last run's input.
    guard input.hasPages || stored.isDisjoint(with: current),
      let position = input.rows.firstIndex(where: { !stored.contains($0.request) }),
      let old = ledger.rows.first(where: { $0.position >= 0 && !current.contains($0.request) })?.describedRequest(
        in: results)
    else { return nil }
    var parts = TaskParts(input.job)
    let new = parts.object(.request, of: TaskOutline(try input.task(at: position)))
    guard location(of: old) != location(of: new) else { return nil }
    return resource(of: old) == resource(of: new) ? .query : .resource
  }

  /// The parts that determine what is fetched. A flow (a task with several steps) has its URLs in its steps and
  /// variables.
  private static func location(of request: JSONValue) -> [String: JSONValue] {
    request.fields.filter { ["url", "steps", "vars"].contains($0.key) || $0.key.hasPrefix("query") }
  }

  private static func resource(of request: JSONValue) -> Substring? { request["url"]?.string?.prefix { $0 != "?" } }
}
