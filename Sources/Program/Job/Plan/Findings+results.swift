import JSON
import Loop
import Messages

extension RerunPlan.Findings {
  /// Reads the stored results only if the flags or the ids need them.
  init(_ ledger: JobLedger, _ input: JobInput, results: () throws(JobError) -> LineFile) throws(JobError) {
    self.init()
    respelledIDs = try RespelledIDs(ledger, input, results: results)
    if !ledger.rows.isEmpty, input.rows.contains(where: { !$0.waived.isEmpty }) {
      let reader = LineFile.Reader(try results())
      for (number, row) in ledger.rows.enumerated() where row.resultOffset >= 0 && row.outcome != .ok {
        failedChecks[number] = (try? JSONValue.parse(reader.line(at: row.resultOffset))).flatMap(Waiver.failure)?.checks
      }
    }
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
    // Results of the open round are not stored yet.
    guard let id = unmatched.min(), ledger.record.round == nil || !input.mayGrow else { return }
    throw .refusal("--resend: no row has the id \(id); list one id per line, as in the output or the --id-column")
  }
}
