import Fetch
import JSON
import Messages

/// Applies `--ignore-check` to a job's stored failure, so that a false alarm is corrected without sending anything. A
/// check is a built-in test that fails a suspicious response, such as a login page.
///
/// This is correct only if the task had nothing left to do: at the last page of a listing (a paginated request), or
/// after a write that neither parses nor saves its response.
enum Waiver {
  /// The checks that can be waived (ignored after the fact) at the end of a listing, and after a write.
  private static let listingEndChecks = CheckSet(of: [.morePages, .unmetTotal, .shortPage])
  private static let writeChecks = CheckSet(of: [.loginPage, .redirectedWrite])
  /// Identifies the check in messages stored by an older release (commit 6bb1acf2), which do not name their checks.
  private static let legacyPhrases: [(check: Check, text: String)] = [
    (.loginPage, "; check or renew the credentials"), (.redirectedWrite, "set follow_redirects to false instead"),
    (.unmetTotal, "pass --next-total none"),
  ]

  /// The checks that this task ignores, and whose stored failures can be waived. They also apply to the pages that it
  /// adds.
  static func checks(of task: TaskOutline) -> CheckSet {
    guard let args = task.kind == .flow ? task.args?[FlowOverrides.name] : task.args else { return [] }
    var ignored = args[CheckSet.argument].flatMap { try? CheckSet(parsing: Argument($0)) } ?? []
    if args["next"]?["total"]?.isString("none") == true { ignored.formUnion(CheckSet(of: [.unmetTotal])) }
    let isPlainWrite = !task.isRead && !task.mayAddTasks && !task.parsesBody && args["save"] == nil
    return ignored.intersection(isPlainWrite ? writeChecks : listingEndChecks)
  }

  /// The check failure in the result; nil if the result has not failed a check.
  static func failure(in result: JSONValue) -> CheckFailure? {
    guard let message = result["error"]?["message"]?.string else { return nil }
    return CheckFailure(message: message)
      ?? legacyPhrases.first { message.contains($0.text) }.map { CheckFailure([$0.check], message) }
  }

  /// Rewrites the error of a row that stays failed because `--ok-if` has no response to test. The new message omits the
  /// advice to ignore the check, which the user has already followed.
  static func untested(_ result: JSONValue, after failure: CheckFailure) -> JSONValue {
    let message =
      "--ok-if cannot be tested, because an ignored check had failed the row and stored no response; it may have "
      + "taken effect: \(failure.cause.prefix { $0 != ";" })"
    return result.setting("error", to: result["error"]?.setting("message", to: .string(message)))
  }

  /// Rewrites a failed result as a success with warnings. A failure stores no response, so the value is null.
  static func applied(to result: JSONValue) -> JSONValue {
    guard result["status"]?.isString("ok") == false, let failure = failure(in: result) else { return result }
    var warnings = TaskWarnings(json: result["warnings"] ?? .null)
    // The text after a semicolon is advice, which no longer applies.
    let evidence = failure.cause.prefix { $0 != ";" }
    for check in failure.checks.checks { warnings.add(.check(check), "an earlier failure is ignored: \(evidence)") }
    return result.setting("status", to: .string("ok")).setting("error", to: nil).setting("value", to: .null)
      .setting("warnings", to: nil).appending(membersOf: .object { warnings.write(into: &$0) })
  }
}
