import HTML
import JSON
import Messages

/// The `each` argument of an `http` task when its selector has `::json()`. The items to extract are then the elements
/// of a JSON array in the page, and their fields are JSON pointers. A `work` parameter is the remaining work budget,
/// which bounds the CPU time per page.
///
/// JSON-LD omits the array around a single value, so a value that is not an array counts as an array of one, and null
/// as an empty array.
package struct JSONItemSelectors: Sendable {
  /// Without `extract`, an item has the whole element.
  static let defaultFields = Argument(.object { $0.member("value", "/") }, at: FetchArgument.each.pointer)

  let items: Selector
  let fields: [ExtractedField<JSONPointer>]

  static func fields(_ argument: Argument) throws(ArgumentError) -> [ExtractedField<JSONPointer>] {
    try ExtractedField.all(in: argument) { field throws(ArgumentError) in
      guard let pointer = JSONPointer(selecting: try field.string()) else {
        throw field.invalid("must be a JSON pointer such as /name or /offers/0/price, because each has ::json()")
      }
      return pointer
    }
  }

  func write(from trees: inout PageTrees, into object: inout JSONWriter, bytes: Int, work: Int)
    throws(SelectionTooLarge)
  {
    var bytesLeft = bytes
    var work = work
    guard let matches = trees.values(of: items, limit: 1, work: &work, resolve: { reference, _ in reference }) else {
      throw SelectionTooLarge(outOfStepsAt: FetchArgument.each.pointer)
    }
    let array = matches.first.map { JSONValue(trusted: ArraySlice($0.utf8)) } ?? .null
    try object.array(ItemSelectors.field) { list throws(SelectionTooLarge) in
      try forEachElement(of: array) { item throws(SelectionTooLarge) in
        try list.item { row throws(SelectionTooLarge) in
          for field in fields {
            try field.write(values(of: field, in: item, work: &work), areJSON: true, into: &row, bytesLeft: &bytesLeft)
          }
        }
      }
    }
  }

  /// Nil when `work` is used up.
  private func values(of field: ExtractedField<JSONPointer>, in item: JSONValue, work: inout Int) -> [String]? {
    let value = field.selector.value(in: item, work: &work) ?? .null
    guard work >= 0 else { return nil }
    guard field.isList else { return [value.text] }
    var values: [String] = []
    forEachElement(of: value) { if values.count < field.limit { values.append($0.text) } }
    return values
  }

  private func forEachElement<Failure: Error>(of value: JSONValue, _ body: (JSONValue) throws(Failure) -> Void)
    throws(Failure)
  {
    if value.kind == .array { try value.forEachElement(body) } else if !value.isNull { try body(value) }
  }
}
