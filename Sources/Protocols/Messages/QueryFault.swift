import Clockwork
import HTTP

/// A parameter of a request that is not as it must be.
package struct QueryFault: Error, Equatable {
  package let name: String
  package let text: String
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
