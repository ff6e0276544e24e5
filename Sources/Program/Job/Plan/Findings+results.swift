import JSON
import Loop
import Messages

/// Gathers the facts that planning a job's rerun needs from stored results and the file system.
///
/// The ledger is the job's stored state, with one numbered row for each input row and each added (child) task. A
/// negative offset in a row means that its result or request is not stored. The open round is the batch whose results
/// are not stored yet. An orphan is a crawled page whose input row was removed. A check is a built-in test that fails a
/// suspicious response, such as a login page.
extension RerunPlan.Findings {
  /// Reads the stored results only if the flags or the ids need them.
  init(_ ledger: JobLedger, _ input: JobInput, results: () throws(JobError) -> LineFile) throws(JobError) {
    self.init()
    reformattedIDs = try ReformattedIDs(ledger, input, results: results)
    orphans = try Self.orphans(in: ledger, input, results: results)
    // If the input ignores checks (`--ignore-check`), find out which checks caused each stored failure.
    if !ledger.rows.isEmpty, input.rows.contains(where: { !$0.ignoredChecks.isEmpty }) {
      let reader = LineFile.Reader(try results())
      for (number, row) in ledger.rows.enumerated() where row.resultOffset >= 0 && row.outcome != .ok {
        failedChecks[number] = (try? JSONValue.parse(reader.line(at: row.resultOffset))).flatMap(Waiver.failure)?.checks
      }
    }
    // Look up the `--resend` ids that no input row has among the added tasks. With `--only-new` and a local directory,
    // also find the downloads that are missing from it.
    var unmatched = input.unmatchedIDs
    let directory = input.job.saveLocation.flatMap { input.job.sendsOnlyNew && !$0.contains("://") ? $0 : nil }
    guard !ledger.rows.isEmpty, directory != nil || !unmatched.isEmpty else { return }
    let reader = LineFile.Reader(try results())
    for (number, row) in ledger.rows.enumerated() where row.resultOffset >= 0 {
      let result = try? JSONValue.parse(reader.line(at: row.resultOffset))
      if row.flags[.added], let id = result?["id"]?.string, input.unmatchedIDs.contains(id) {
        guard unmatched.remove(id) != nil else { throw .refusal("--resend: several added tasks have the id \(id)") }
        chosenAddedTasks.insert(number)
      }
      if let directory, let path = result?["value"]?["path"]?.string, !Directory.exists(directory + path) {
        guard row.flags[.added] || !input.mayGrow else {
          throw .refusal(
            "\(directory + path) is missing, and fetching it would repeat its listing; \(JobError.freshAdvice)")
        }
        missingFiles.insert(number)
      }
    }
    // An unmatched id is an error, unless it may belong to a task that the open round has added.
    guard let id = unmatched.min(), ledger.record.round == nil || !input.mayGrow else { return }
    throw .refusal("--resend: no row has the id \(id); list one id per line, as in the output or the --id-column")
  }

  /// Returns the orphans by row number; nil if this job does not drop such pages.
  private static func orphans(in ledger: JobLedger, _ input: JobInput, results: () throws(JobError) -> LineFile)
    throws(JobError) -> [Int: SiteRows.Fate]?
  {
    guard input.job.listsSites, ledger.rows.contains(where: { $0.flags[.added] }) else { return nil }
    let requests = Set(input.rows.lazy.map(\.request))
    guard ledger.rows.contains(where: { !$0.flags[.added] && !requests.contains($0.request) }) else { return [:] }
    let file = try results()
    // Only the pages of a crawl with `separate_sites` name their rows. A changed query makes the crawl start over
    // anyway.
    guard ledger.rows.contains(where: { $0.describedRequest(in: file)?["crawl"]?["separate_sites"] != nil }),
      try Restart.urlChange(ledger, input, results: file) != .query
    else { return nil }
    let sites = try SiteRows(input)
    let reader = LineFile.Reader(file)
    var orphans: [Int: SiteRows.Fate] = [:]
    for (number, row) in ledger.rows.enumerated() where row.flags[.added] {
      // A page without a result has a short description stored as its request.
      let offset = row.resultOffset >= 0 ? row.resultOffset : row.requestOffset
      guard offset >= 0, let page = try? JSONValue.parse(reader.line(at: offset), depthLimit: 2 * JSONLimits.depth)
      else { continue }
      if case let fate = sites.fate(of: page), fate != .kept { orphans[number] = fate }
    }
    return orphans
  }
}
