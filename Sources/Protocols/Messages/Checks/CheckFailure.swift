import Clockwork

/// The message of a task that checks have failed.
///
/// The names travel in the text, which coordinators of every release store unchanged. A rerun reads them from stored
/// results, so `marker` cannot change.
package struct CheckFailure: Equatable, Sendable {
  private static let marker = ". If that is a false alarm, pass "

  package let checks: CheckSet
  /// The evidence, and the fix if the checks are right.
  package let cause: String
  /// The end of the message, with the `--ignore-check` flags.
  package private(set) var advice: String

  package init(_ checks: [Check], _ cause: String) {
    (self.checks, self.cause) = (CheckSet(of: checks), cause)
    advice = Self.marker + checks.map { "--ignore-check \($0.rawValue)" }.joined(separator: " ")
  }

  /// Nil for any other message, and for one that names a check of a later release.
  package init?(message: String) {
    guard let range = message.ranges(of: Self.marker).last else { return nil }
    let words = message[range.upperBound...].prefix { $0 != "(" }.split(separator: " ")
    let checks = words.compactMap { Check(rawValue: String($0)) }
    guard !checks.isEmpty, words.count == 2 * checks.count else { return nil }
    self.init(checks, String(message[..<range.lowerBound]))
    advice = String(message[range.lowerBound...])
  }

  package var message: String { cause + advice }

  /// Cuts any task's message to a width for display, but keeps the names of failed checks at its end.
  package static func shortened(_ message: String, to width: Int) -> String {
    let failure = message.count > width ? CheckFailure(message: message) : nil
    return TextWidth.cut((failure?.cause ?? message).printable, to: width) + (failure?.advice ?? "")
  }
}
