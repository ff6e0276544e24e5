package import JSON
package import Messages
import Pagination

/// The `ok_if` argument: conditions that a response's JSON must meet for the task to succeed. It is meant for APIs that
/// report errors with status 200.
package struct SuccessCondition: Sendable {
  private struct Clause {
    let text: String
    let pointer: PagePointer
    /// The text after `=`; nil if the value only has to be present and not empty.
    let expected: String?
    let isNegated: Bool

    func holds(for value: JSONValue?) -> Bool {
      guard let value else { return isNegated }
      guard let expected else { return Self.isEmpty(value) == isNegated }
      return (value.string == expected || value == (try? JSONValue.parse(expected))) != isNegated
    }

    private static func isEmpty(_ value: JSONValue) -> Bool {
      value.isNull || value.bool == false || value.isString("") || value.elements?.isEmpty == true
        || value.members?.isEmpty == true
    }
  }

  package static let argument = "ok_if"
  /// The prefix of each failure message. The rerun of a job looks for it in stored results, so it must not change.
  package static let marker = "the response does not meet --ok-if"
  static let schema =
    #"{"type":["string","array","null"],"pattern":"^!?/","minItems":1,"maxItems":\#(maxClauses),"#
    + #""items":{"type":"string","pattern":"^!?/"}}"#
  private static let maxClauses = 16

  private let clauses: [Clause]

  /// - Parameter argument: `POINTER` or `POINTER=VALUE`, negated by a leading `!`, or a list of which all must hold.
  package init(_ argument: Argument) throws(ArgumentError) {
    let elements = argument.value.kind == .array ? try argument.elements() : [argument]
    guard (1...Self.maxClauses).contains(elements.count) else {
      throw argument.invalid("must have 1 to \(Self.maxClauses) conditions")
    }
    clauses = try elements.map { element throws(ArgumentError) in
      let text = try element.string()
      let parts = text.trimmingPrefix("!").split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
      // Read as part of a name or value, an operator such as != or == would fail every row after it was sent.
      guard let last = parts[0].last, !"! ".contains(last), !parts[0].contains(where: "<>".contains),
        parts.last?.first != "=", let pointer = try? PagePointer(parts[0])
      else { throw element.invalid("must be a JSON pointer such as /data/id, /status=done, or negated, '!/errors'") }
      return Clause(
        text: text, pointer: pointer, expected: parts.dropFirst().first.map(String.init), isNegated: text.first == "!")
    }
  }

  /// Whether a condition compares a value in which a secret may have been masked.
  package func readsMask(in document: JSONValue) -> Bool {
    clauses.contains { $0.expected != nil && $0.pointer.value(in: document)?.text.contains(Redactor.mask) == true }
  }

  /// Returns the failure message; nil if all conditions hold.
  ///
  /// - Parameter document: nil if the response is not JSON.
  package func failure(of document: JSONValue?) -> String? {
    guard let document else { return "\(Self.marker), because it is not JSON" }
    return clauses.first { !$0.holds(for: $0.pointer.value(in: document)) }.map { "\(Self.marker) \($0.text)" }
  }
}
