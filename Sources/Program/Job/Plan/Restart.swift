import JSON

/// The reason why a read-only job discards its ledger (its stored state) and starts over. In the same situation, a job
/// with side effects refuses to run.
package enum Restart: Error, Sendable {
  /// A pagination or crawl option has changed. See `TraversalChange`.
  case traversalChanged
  case urlChanged
  /// The coordinator no longer has a batch that held child tasks of the job.
  case batchMissing

  /// Which part of a URL has changed: only its query, or the part before it.
  enum URLChange { case query, resource }

  /// Whether starting over would repeat only read-only requests.
  static func isHarmless(_ ledger: JobLedger, _ input: JobInput) -> Bool { !ledger.hasSideEffects && !input.hasWrites }

  /// Whether starting over resolves the refusal. It does if the cause is a new URL, such as one with another `?since=`,
  /// which leaves the job nothing to resume.
  static func resolves(_ refusal: RerunPlan.Refusal, _ ledger: JobLedger, _ input: JobInput, results: LineFile)
    throws(JobError) -> Bool
  {
    guard let change = try urlChange(ledger, input, results: results) else { return false }
    return change == .query || refusal == .anotherJob && !input.job.sendsOnlyNew
  }

  /// How the URL of the first new row differs from that of the first removed row; nil if the job must not start over.
  static func urlChange(_ ledger: JobLedger, _ input: JobInput, results: LineFile) throws(JobError) -> URLChange? {
    guard isHarmless(ledger, input), input.job.resend.ids.isEmpty else { return nil }
    let stored = Set(ledger.rows.lazy.map(\.request))
    let current = Set(input.rows.lazy.map(\.request))
    // One edited row must not discard the results of a long list; `--only-new` continues such a job.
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
