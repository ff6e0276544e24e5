package import JSON

/// What a place is filled with, on its way through the place's functions.
package struct Filling: Sendable {
  package private(set) var text: [UInt8]
  /// The text is surely a number: of 1.234 in JSON nobody asks what the point means.
  private var isNumber: Bool
  private var keepsType = false

  /// - Parameter text: of a string its own text, of anything else its JSON.
  package init(_ text: [UInt8], isNumber: Bool) { (self.text, self.isNumber) = (text, isNumber) }

  package init(_ value: JSONValue) {
    self.init(value.string.map { Array($0.utf8) } ?? Array(value.bytes), isNumber: value.kind == .number)
  }

  package mutating func apply(_ function: TextFunction) throws(TextFunction.Failure) {
    keepsType = function == .number
    guard !(isNumber && function == .number) else { return }
    let changed = try function.applied(to: text)
    isNumber = function == .number || isNumber && changed == text
    text = changed
  }

  /// A number behind `number`, else a text.
  package var value: JSONValue {
    keepsType ? JSONValue(trusted: text[...]) : .string(String(decoding: text, as: UTF8.self))
  }
}

extension Reference {
  /// What its functions make of the value.
  package func changed(_ value: JSONValue) throws(TextFunction.Failure) -> JSONValue {
    var filling = Filling(value)
    for function in functions { try filling.apply(function) }
    return filling.value
  }
}
