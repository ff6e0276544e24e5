import Fetch
import JSON
import Messages

/// Builds the error message for a rerun that a job refuses because its input conflicts with the ledger (its stored
/// state). The message shows one example of a difference, and how the user can proceed.
///
/// A row's `number` is its index in the ledger, and its `position` is its index in the current input.
struct RefusalText {
  /// The number of characters to show before the first difference.
  private static let contextLength = 40

  let ledger: JobLedger
  let input: JobInput
  let results: LineFile

  func error(_ refusal: RerunPlan.Refusal) throws(JobError) -> JobError {
    let fresh = JobError.freshAdvice
    switch refusal {
    case .anotherJob:
      return .refusal(
        "this output belongs to another job, which started at \(ledger.record.startedAt). Choose another --output; "
          + "--fresh discards that job's results and its record of what was sent")
    case .changed(let number, let position, let count):
      var resend = ""
      if ledger.rows[number].outcome == .failedAfterSending {
        resend = "--resend failed sends the failed rows again, which may repeat their effects; "
      } else if !ledger.rows[number].hasFiles(of: input.rows[position]) {
        resend = "--resend changed uploads the changed files again, which may repeat their rows' effects; "
      }
      return .refusal(
        """
        the request has changed for \(Self.rows(count)) that succeeded or may have taken effect, so nothing was sent.
        \(try difference(number, position))
        \(resend)--only-new keeps the results of such rows and runs the rest; \(fresh)
        """)
    case .edited(let number, let position, let count):
      return .refusal(
        """
        \(Self.rows(count)) that may have taken effect left the input, and others are new. That may be an edit, so \
        nothing was sent.
        \(try difference(number, position))
        --only-new sends the rows whose request is new, and so sends an edited row again. To tell edits from new rows, \
        undo the change and run once with --id-column NAME
        """)
    case .ambiguous(let number, let position):
      let zeros = input.job.idColumn == nil ? " (with --id-column NAME, other columns may lose trailing zeros)" : ""
      return .refusal(
        """
        row \(position + 1) may be another spelling of a row that was sent and has left the input, but the match is \
        ambiguous (as with 1.1 and 1.10, 03/04, or 1.23E+12), so nothing was sent.
        \(try difference(number, position))
        If it is the same row, write its cells as they were\(zeros). \
        If it is new, keep the old row in the input for one run
        """)
    case .reformattedID(let match):
      let column = input.job.idColumn ?? "id"
      return .refusal(
        """
        row \(match.position + 1) may be a row that was sent and has left the input: its \(column) is another \
        spelling, but other cells differ too, so nothing was sent.
          was: \(Self.excerpt(JSONValue.string(match.old).text, from: 0))
          now: \(Self.excerpt(JSONValue.string(match.new).text, from: 0))
        If it is the same row, restore the ids as they were; a spreadsheet keeps them if it imports their column as \
        text. If it is new, keep the old row in the input for one run
        """)
    case .hasAddedTasks(let position):
      return .refusal("--resend: row \(position + 1) has added tasks, which would run again; use another --output")
    case .lostFirstPage(let count):
      return .refusal(
        "\(Self.rows(count)) left the input, and the output would have their later pages without the first. Put them "
          + "back; \(fresh)")
    case .tooManyIDColumns: return .refusal("--id-column has had 255 different values in this job; use one of them")
    }
  }

  private static func rows(_ count: Int) -> String { count == 1 ? "1 row" : "\(count) rows" }

  /// Describes the first difference between a stored row's request and an input row's.
  private func difference(_ number: Int, _ position: Int) throws(JobError) -> String {
    var parts = TaskParts(input.job)
    let task = TaskOutline(try input.task(at: position))
    let new = parts.object(.request, of: task)
    let stored = ledger.rows[number]
    if stored.request == input.rows[position].request, !stored.hasFiles(of: input.rows[position]) {
      return "  row \(position + 1): \(task.uploads.map(\.path).joined(separator: " or ")) has changed"
    }
    guard let old = stored.describedRequest(in: results) else {
      return "  row \(position + 1) is now \(Self.excerpt(Self.redacted(new).text, from: 0))"
    }
    let names = Set(old.fields.keys).union(new.fields.keys).sorted()
    guard let name = names.first(where: { old[$0]?.bytes != new[$0]?.bytes }) else {
      return "  row \(position + 1) has the same request as before, but other cells or credentials"
    }
    let before = Self.redacted(old)[name]?.text ?? "(none)"
    let after = Self.redacted(new)[name]?.text ?? "(none)"
    let start = max(0, zip(before, after).prefix { $0 == $1 }.count - Self.contextLength)
    return """
        row \(position + 1), \(name)
          was: \(Self.excerpt(before, from: start))
          now: \(Self.excerpt(after, from: start))
      """
  }

  private static func redacted(_ request: JSONValue) -> JSONValue {
    Redactor().document(.object { $0.member("value", request) })["value"] ?? .null
  }

  private static func excerpt(_ text: String, from start: Int) -> String {
    let shown = text.dropFirst(start).prefix(3 * contextLength)
    return (start > 0 ? "…" : "") + shown + (shown.endIndex < text.endIndex ? "…" : "")
  }
}
