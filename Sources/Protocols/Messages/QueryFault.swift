import Clockwork
import HTTP

/// An error for an invalid query parameter in a request.
package struct QueryFault: Error, Equatable {
  package let name: String
  /// The value that was received.
  package let text: String
  /// A description of the valid values, such as "a UUIDv7".
  package let wanted: String

  package init(name: String, text: String, wanted: String) {
    (self.name, self.text, self.wanted) = (name, text, wanted)
  }
}

extension Query {
  func number(_ name: String) throws(QueryFault) -> Int {
    let text = self[name] ?? "0"
    guard let number = Int(text), number >= 0 else {
      throw QueryFault(name: name, text: text, wanted: "an integer from 0")
    }
    return number
  }

  func identifier(_ name: String) throws(QueryFault) -> UUIDv7 { try Self.identifier(self[name] ?? "", of: name) }

  static func identifier(_ text: String, of name: String) throws(QueryFault) -> UUIDv7 {
    guard let id = UUIDv7(text) else { throw QueryFault(name: name, text: text, wanted: "a UUIDv7") }
    return id
  }
}
