import JSON

/// The `while` option of pagination: a JSON pointer to a value that is true while more pages follow. A leading `!`
/// negates the condition.
package struct PageCondition: Sendable, CustomStringConvertible {
  let pointer: PagePointer
  let isNegated: Bool

  package init(_ text: String) throws(PagingError) {
    isNegated = text.hasPrefix("!")
    pointer = try PagePointer(text.dropFirst(isNegated ? 1 : 0))
  }

  package var description: String { (isNegated ? "!" : "") + pointer.description }

  /// Whether the response itself says that the condition is false, as opposed to lacking the value.
  func isExplicitlyFalse(in response: PageResponse) -> Bool {
    guard let value = response.value(at: .body(pointer)), !value.isNull, !value.isString("") else { return false }
    return holds(in: response) == false
  }

  /// Evaluates the condition. Returns nil if it is negated and the value is absent, because either only the last page
  /// has the value or the pointer is wrong.
  func holds(in response: PageResponse) -> Bool? {
    guard let value = response.value(at: .body(pointer)), !value.isNull else { return isNegated ? nil : false }
    // These values count as false, and all others as true.
    return ["false", "null", "0", ""].contains(value.string ?? value.text) == isNegated
  }
}
