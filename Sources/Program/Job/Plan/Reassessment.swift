import Fetch
import JSON
import Messages

/// Applies a new, corrected or removed `--ok-if` condition to a job's stored responses, so that no write (a request
/// with side effects) has to be sent again.
///
/// Only the row's outcome in the ledger (the job's stored state) changes. The stored result stays as it is, so that the
/// condition can be corrected again.
enum Reassessment {
  /// Call this after planning, so that a mistyped condition cannot affect which rows the same command's
  /// `--resend failed` sends.
  static func update(_ ledger: inout JobLedger, _ input: JobInput, results: LineFile, _ summary: inout RerunSummary)
    throws(JobError)
  {
    let tasks = LineFile.Reader(input.lines)
    let results = LineFile.Reader(results)
    let isNew = input.hasConditions && summary.changedSettings.contains(SuccessCondition.argument)
    summary.changedSettings.removeAll { $0 == SuccessCondition.argument }
    for (position, number) in ledger.inputOrder.enumerated() {
      var row = ledger.rows[number]
      guard let line = try tasks.nextLine(), isAffected(row, by: input),
        let result = try? JSONValue.parse(results.line(at: row.resultOffset))
      else { continue }
      guard let response = result["value"] ?? rejectedResponse(in: result) else {
        // The row has no response, for example because `--ignore-check` turned its failure into a success.
        if isNew, row.outcome == .ok { summary.unassessed += 1 }
        continue
      }
      let task = TaskOutline(JSONValue(trusted: line))
      guard let isOK = verdict(on: response, in: result, of: task) else {
        if isNew, !row.flags[.queued] { summary.unassessed += 1 }
        continue
      }
      guard isOK != (row.outcome == .ok) else { continue }
      // A rejected response to a write means that the request may have taken effect. For a read, it is a plain failure.
      row.outcome = isOK ? .ok : task.isWrite || row.flags[.sideEffects] ? .failedAfterSending : .failed
      let current = input.rows[position]
      // A write that now counts as a success is not resent, unless its request has changed or `--resend` lists it.
      if isOK, task.isWrite, row.hasRequest(of: current), !current.isListedForResend { row.flags[.queued] = false }
      ledger.rows[number] = row
      summary.reassessed = summary.reassessed + 1
    }
  }

  /// Whether a change of condition may alter the row's outcome. The row needs a stored result (a nonnegative offset)
  /// with a known outcome. Without a current condition, only a failure that an earlier condition may have caused is
  /// affected.
  static func isAffected(_ row: StoredRow, by input: JobInput) -> Bool {
    row.resultOffset >= 0 && row.outcome != .unknown && (input.hasConditions || row.outcome == .failedAfterSending)
  }

  /// Rewrites a stored result so that its status matches the row's current outcome.
  static func applied(to result: JSONValue, isOK: Bool, wants: FetchPlan.ResponseParts) -> JSONValue {
    guard isOK != (result["status"]?.isString("ok") == true) else { return result }
    let detail: JSONValue
    if isOK {
      guard let response = rejectedResponse(in: result) else { return result }
      let json = wants.contains(.json) ? response["body"]?.string.flatMap { try? JSONValue.parse($0) } : nil
      // `--rows` recognizes a response by its `http_version`, which an error does not record.
      detail = .object { $0.member("value", response.setting("http_version", to: .null).setting("json", to: json)) }
    } else {
      detail = .object {
        $0.object("error") { error in
          error.member("code", "assertion")
          error.member("message", "\(SuccessCondition.marker); it is from an earlier run, and may have taken effect")
          error.member("retryable", false)
        }
      }
    }
    return .object { object in
      result.forEachMember { key, value in
        guard key == "status" else { return key == "error" ? () : object.member(key.string, value) }
        object.member("status", isOK ? "ok" : "error")
        detail.forEachMember { object.member($0.string, $1) }
      }
    }
  }

  /// Whether the response meets the task's condition; nil if the stored result is not enough to decide.
  private static func verdict(on response: JSONValue, in result: JSONValue, of task: TaskOutline) -> Bool? {
    let wasOK = result["value"] != nil
    // Without a condition, an original success is a success again. An original failure stays undecided, because the
    // user may merely have forgotten the flag.
    guard task.hasCondition, let argument = task.args?[SuccessCondition.argument] else { return wasOK ? true : nil }
    guard !task.mayAddTasks, !Secrets.areUsed(in: argument.bytes), let content = response["json"] ?? response["body"],
      let condition = try? SuccessCondition(Argument(argument))
    else { return nil }
    let document = response["json"] ?? content.string.flatMap { try? JSONValue.parse($0) }
    // A stored response has its secrets masked, so a condition on such a value cannot be evaluated.
    guard !condition.readsMask(in: document ?? .null) else { return nil }
    // An original failure can become a success only for a write that had nothing left to do and has complete JSON. A
    // failed task has neither saved its file nor extracted its fields, and its body may be truncated.
    guard wasOK || task.isWrite && !task.parsesBody && task.args?["save"] == nil && document != nil else { return nil }
    return condition.failure(of: document) == nil
  }

  /// The response that an error includes if `--ok-if` caused it; nil for any other result.
  private static func rejectedResponse(in result: JSONValue) -> JSONValue? {
    result["error"]?["message"]?.string?.hasPrefix(SuccessCondition.marker) == true ? result["error"]?["http"] : nil
  }
}
