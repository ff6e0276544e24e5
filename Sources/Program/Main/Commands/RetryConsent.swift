import Flags
import JSON

/// Decides whether a retry may include tasks that it could send a second time. Only `--yes`, or a confirmation in a
/// terminal, allows that.
struct RetryConsent: Sendable {
  private let isGiven: Bool
  /// The arguments of the command that shows what failed.
  private let errorsCommand: String
  /// The command's term for a failed task.
  private let noun: String

  init(_ flags: ScannedFlags, for noun: String, errorsCommand: String) {
    self.noun = noun
    isGiven = flags.has(.yes)
    self.errorsCommand = errorsCommand
  }

  /// Warns of such tasks and gets the user's consent if there are any, and then sends the request.
  ///
  /// - Parameters:
  ///   - preview: the response of the `retryable` route.
  ///   - send: makes the request with the given query parameter.
  func retry(previewed preview: JSONValue, _ send: (String) async throws(Failure) -> JSONValue) async throws(Failure)
    -> JSONValue
  {
    var warnings = warnings(preview)
    if warnings.isEmpty, !isGiven {
      do { return try await send("safe=true") } catch {
        guard error.code == "unsafe_retry" else { throw error }
        warnings = ["a task has just failed that may have taken effect, \(consequence)"]
      }
    }
    warnings.forEach(Terminal.say)
    if !isGiven { try confirm() }
    return try await send("safe=false")
  }

  private func confirm() throws(Failure) {
    guard Terminal.isInteractive else {
      throw Failure(
        "nothing was sent. Check the target, and then pass --yes to send these tasks, perhaps a second time. "
          + "--code, --host and --status select other tasks", status: .usage)
    }
    guard Terminal.isConfirmed("retry anyway?") else { throw Failure("nothing was sent") }
  }

  private var consequence: String {
    "so a retry could repeat an order or a payment; `ignareo \(errorsCommand)` shows what failed"
  }

  private func warnings(_ preview: JSONValue) -> [String] {
    var warnings: [String] = []
    if let count = preview["may_have_executed"]?.int, count > 0 {
      let tasks = Quantity.counted(preview["tasks"]?.int ?? count, "task")
      warnings.append("\(Quantity.count(count)) of \(tasks) may have taken effect, \(consequence)")
    }
    if let count = preview["in_doubt"]?.int, count > 0 {
      warnings.append(
        "\(Quantity.counted(count, noun)) may have been retried already: the coordinator's data is a copy, "
          + "or has lost records. Check the target before you retry them")
    }
    return warnings
  }
}
