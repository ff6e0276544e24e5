import Fetch
import JSON
import Messages

/// Applies a new or corrected `--ok-if` to stored responses, so that no write has to be sent again for it.
///
/// Only a row's outcome changes. Its stored result stays as it is, for the next correction.
enum Reassessment {
  /// Call it after planning: a mistyped condition must not choose the rows of the same command's `--resend failed`.
  static func update(_ ledger: inout JobLedger, _ input: JobInput, results: LineFile) throws(JobError) {
    let (tasks, results) = (LineFile.Reader(input.lines), LineFile.Reader(results))
    for (position, number) in ledger.inputOrder.enumerated() {
      let row = ledger.rows[number]
      guard let line = try tasks.nextLine(), row.resultOffset >= 0, row.outcome != .unknown,
        let result = try? JSONValue.parse(results.line(at: row.resultOffset)),
        let isOK = verdict(on: result, of: TaskOutline(JSONValue(trusted: line))), isOK != (row.outcome == .ok)
      else { continue }
      ledger.rows[number].outcome =
        isOK ? .ok : input.rows[position].isRead && !row.flags[.sideEffects] ? .failed : .failedAfterSending
      if isOK, row.flags[.sideEffects], !input.rows[position].isChosen { ledger.rows[number].flags[.queued] = false }
    }
  }

  /// A stored result with the status that its row has now.
  static func applied(to result: JSONValue, isOK: Bool) -> JSONValue {
    guard isOK != (result["status"]?.isString("ok") == true) else { return result }
    let detail: JSONValue
    if isOK {
      guard let response = rejectedResponse(in: result) else { return result }
      detail = .object { $0.member("value", response.setting("http_version", to: .null)) }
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

  /// Nil if the stored result cannot decide it.
  private static func verdict(on result: JSONValue, of task: TaskOutline) -> Bool? {
    guard task.hasCondition, !task.mayAddTasks, let argument = task.args?[SuccessCondition.argument],
      !Secrets.areUsed(in: argument.bytes), let condition = try? SuccessCondition(Argument(argument))
    else { return nil }
    // A failed task has neither saved its file nor extracted its fields.
    let hadMoreToDo = task.parsesBody || task.args?["save"] != nil
    guard let response = result["value"] ?? (hadMoreToDo || !task.isWrite ? nil : rejectedResponse(in: result)),
      (response["json"] ?? response["body"]) != nil
    else { return nil }
    return condition.failure(of: response["json"] ?? response["body"]?.string.flatMap { try? JSONValue.parse($0) })
      == nil
  }

  private static func rejectedResponse(in result: JSONValue) -> JSONValue? {
    result["error"]?["message"]?.string?.hasPrefix(SuccessCondition.marker) == true ? result["error"]?["http"] : nil
  }
}
