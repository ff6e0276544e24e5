import Clockwork
import HTTP

/// An error for an invalid query parameter in a request.
package struct QueryParameterError: Error, Equatable {
  package let name: String
  /// The value that was received.
  package let text: String
  /// A description of the valid values, such as "a UUIDv7".
  package let expected: String

  package init(name: String, text: String, expected: String) {
    self.name = name
    self.text = text
    self.expected = expected
  }
}

extension Query {
  /// Parses the named parameter as a non-negative integer. A missing parameter counts as 0.
  func number(_ name: String) throws(QueryParameterError) -> Int {
    let text = self[name] ?? "0"
    guard let number = Int(text), number >= 0 else {
      throw QueryParameterError(name: name, text: text, expected: "an integer from 0")
    }
    return number
  }

  /// Parses the named parameter, which is required, as a UUIDv7.
  func identifier(_ name: String) throws(QueryParameterError) -> UUIDv7 {
    try Self.identifier(self[name] ?? "", of: name)
  }

  static func identifier(_ text: String, of name: String) throws(QueryParameterError) -> UUIDv7 {
    guard let id = UUIDv7(text) else { throw QueryParameterError(name: name, text: text, expected: "a UUIDv7") }
    return id
  }
}
