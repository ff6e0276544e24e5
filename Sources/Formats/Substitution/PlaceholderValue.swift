package import JSON

/// The value of a template placeholder as it passes through the placeholder's functions, as in `{{price|trim|number}}`.
package struct PlaceholderValue: Sendable {
  package private(set) var text: [UInt8]
  /// Whether `text` is known to be a JSON number. If so, the `number` function is skipped. That function parses numbers
  /// as web pages display them, and would reject `1.234` because the point could be a thousands separator.
  private var isNumber: Bool
  /// Whether the last function applied was `number`.
  private var rendersAsNumber = false

  /// Creates a value from `text`. For a JSON string, pass the unquoted, unescaped contents. For any other JSON value,
  /// pass its JSON text.
  package init(_ text: [UInt8], isNumber: Bool) {
    self.text = text
    self.isNumber = isNumber
  }

  package init(_ value: JSONValue) {
    self.init(value.string.map { Array($0.utf8) } ?? Array(value.bytes), isNumber: value.kind == .number)
  }

  package mutating func apply(_ function: TextFunction) throws(TextFunction.Failure) {
    rendersAsNumber = function == .number
    guard !(isNumber && function == .number) else { return }
    let result = try function.applied(to: text)
    isNumber = function == .number || isNumber && result == text
    text = result
  }

  /// The result: a JSON number if the last function was `number`, and a JSON string otherwise.
  package var value: JSONValue {
    rendersAsNumber ? JSONValue(trusted: text[...]) : .string(String(decoding: text, as: UTF8.self))
  }
}

extension Reference {
  /// Returns the result of applying this reference's functions to `value`.
  package func applyingFunctions(_ value: JSONValue) throws(TextFunction.Failure) -> JSONValue {
    var result = PlaceholderValue(value)
    for function in functions { try result.apply(function) }
    return result.value
  }
}
