import Fetch
import JSON
import Messages

/// Applies `--ignore-check` to a stored failure, so that a false alarm is corrected without sending anything.
///
/// That is sound only if the task had nothing left to do: at the end of a listing, or after a plain write.
enum Waiver {
  private static let listingEnds = CheckSet(of: [.morePages, .unmetTotal, .shortPage])
  private static let writes = CheckSet(of: [.loginPage, .redirectedWrite])
  /// The messages of commit 6bb1acf2 name no checks.
  private static let releasedPhrases: [(check: Check, text: String)] = [
    (.loginPage, "; check or renew the credentials"), (.redirectedWrite, "set follow_redirects to false instead"),
    (.unmetTotal, "pass --next-total none"),
  ]

  /// The checks that are waived for this task, and for the pages that it adds.
  static func checks(of task: TaskOutline) -> CheckSet {
    guard let args = task.kind == .flow ? task.args?[FlowOverrides.name] : task.args else { return [] }
    var ignored = args[CheckSet.argument].flatMap { try? CheckSet(parsing: Argument($0)) } ?? []
    if args["next"]?["total"]?.isString("none") == true { ignored.formUnion(CheckSet(of: [.unmetTotal])) }
    let isPlainWrite = !task.isRead && !task.mayAddTasks && !task.parsesBody && args["save"] == nil
    return ignored.intersection(isPlainWrite ? writes : listingEnds)
  }

  /// Nil unless checks have failed the result.
  static func failure(in result: JSONValue) -> CheckFailure? {
    guard let message = result["error"]?["message"]?.string else { return nil }
    return CheckFailure(message: message)
      ?? releasedPhrases.first { message.contains($0.text) }.map { CheckFailure([$0.check], message) }
  }

  /// The result of a row that stays failed, without the advice that the user has followed.
  static func untested(_ result: JSONValue, after failure: CheckFailure) -> JSONValue {
    let message =
      "--ok-if cannot be tested, because an ignored check had failed the row and stored no response; it may have "
      + "taken effect: \(failure.cause.prefix { $0 != ";" })"
    return result.setting("error", to: result["error"]?.setting("message", to: .string(message)))
  }

  /// The result of a row that counts as ok. A failure stores no response, so its value is null.
  static func applied(to result: JSONValue) -> JSONValue {
    guard result["status"]?.isString("ok") == false, let failure = failure(in: result) else { return result }
    var warnings = TaskWarnings(json: result["warnings"] ?? .null)
    let evidence = failure.cause.prefix { $0 != ";" }
    for check in failure.checks.checks { warnings.add(.check(check), "an earlier failure is ignored: \(evidence)") }
    return result.setting("status", to: .string("ok")).setting("error", to: nil).setting("value", to: .null)
      .setting("warnings", to: nil).appending(membersOf: .object { warnings.write(into: &$0) })
  }
}
