import Clockwork

/// The error message of a task that failed one or more sanity checks (`Check`).
///
/// The check names are embedded in the message text, because coordinators of every release store that text unchanged.
/// When a job is run again, the names are parsed from its stored results, so `marker` must not change.
package struct CheckFailure: Equatable, Sendable {
  private static let marker = ". If that is a false alarm, pass "

  package let checks: CheckSet
  /// The first part of the message: the evidence, and the fix in case the failure is real.
  package let cause: String
  /// The last part of the message, which lists the `--ignore-check` flags.
  package private(set) var advice: String

  package init(_ checks: [Check], _ cause: String) {
    self.checks = CheckSet(of: checks)
    self.cause = cause
    advice = Self.marker + checks.map { "--ignore-check \($0.rawValue)" }.joined(separator: " ")
  }

  /// Parses a task's error message. Returns nil if it is not a check failure, or names a check from a later release.
  package init?(message: String) {
    guard let range = message.ranges(of: Self.marker).last else { return nil }
    // Each check takes two words: `--ignore-check NAME`. Any text from an opening parenthesis on is ignored.
    let words = message[range.upperBound...].prefix { $0 != "(" }.split(separator: " ")
    let checks = words.compactMap { Check(rawValue: String($0)) }
    guard !checks.isEmpty, words.count == 2 * checks.count else { return nil }
    self.init(checks, String(message[..<range.lowerBound]))
    advice = String(message[range.lowerBound...])
  }

  package var message: String { cause + advice }

  /// Truncates any task's error message to `width` for display, but keeps the names of failed checks at its end.
  package static func shortened(_ message: String, to width: Int) -> String {
    let failure = message.count > width ? CheckFailure(message: message) : nil
    return TextWidth.truncate((failure?.cause ?? message).printable, to: width) + (failure?.advice ?? "")
  }
}
