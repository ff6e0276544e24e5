import Clockwork

/// The error message for one or more failed sanity checks. A `Check` is a heuristic that catches a likely mistake, such
/// as a request that was redirected to a login page. The message has the form "CAUSE. If that is a false alarm, pass
/// --ignore-check NAME".
///
/// The check names are embedded in the message text, because coordinators of every release store that text unchanged.
/// When a job (a resumable command, such as `ignareo run`) is run again, the names are parsed from the messages in the
/// job's stored results, so `marker` must not change.
package struct CheckFailure: Equatable, Sendable {
  private static let marker = ". If that is a false alarm, pass "

  package let checks: CheckSet
  /// The first part of the message: what the check found and, usually, how to correct that problem.
  package let cause: String
  /// The last part of the message, from `marker` on. It lists the `--ignore-check` flags to pass for a false alarm.
  package private(set) var advice: String

  package init(_ checks: [Check], _ cause: String) {
    self.checks = CheckSet(of: checks)
    self.cause = cause
    advice = Self.marker + checks.map { "--ignore-check \($0.rawValue)" }.joined(separator: " ")
  }

  /// Parses a task's error message. Returns nil if the message is not a check failure, or if it names a check that this
  /// release does not know.
  package init?(message: String) {
    guard let range = message.ranges(of: Self.marker).last else { return nil }
    // Each check takes two words: `--ignore-check NAME`. A remark in parentheses may follow the flags, such as "(which
    // replaces that file)" for `Check.htmlForFile`, so parsing stops at `(`.
    let words = message[range.upperBound...].prefix { $0 != "(" }.split(separator: " ")
    let checks = words.compactMap { Check(rawValue: String($0)) }
    guard !checks.isEmpty, words.count == 2 * checks.count else { return nil }
    self.init(checks, String(message[..<range.lowerBound]))
    advice = String(message[range.lowerBound...])
  }

  package var message: String { cause + advice }

  /// Shortens any task's error message for display. An ordinary message is truncated to `width`. For a check failure,
  /// only `cause` is truncated to `width` and `advice` is appended in full, so the result can be longer than `width`.
  package static func shortened(_ message: String, to width: Int) -> String {
    let failure = message.count > width ? CheckFailure(message: message) : nil
    return TextWidth.truncate((failure?.cause ?? message).printable, to: width) + (failure?.advice ?? "")
  }
}
