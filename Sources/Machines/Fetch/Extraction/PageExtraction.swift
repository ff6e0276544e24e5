package import HTML
package import JSON
import Messages

/// The compiled `extract` and `each` arguments of an `http` task, which select data from a page for the task's result
/// value. `extract` alone selects fields. With `each`, every match becomes an item that has those fields.
package indirect enum PageExtraction: Sendable {
  case fields(FieldSelectors)
  case items(ItemSelectors)
  case jsonItems(JSONItemSelectors)

  /// Nil for items, whose names cannot collide with other members of the value.
  package var fields: FieldSelectors? { if case .fields(let fields) = self { fields } else { nil } }

  package var hasItems: Bool { fields == nil }

  /// The work budget for one page, in steps, which bounds the CPU time.
  package var steps: Int { hasItems ? FetchLimits.itemSteps : FetchLimits.selectorSteps }

  package var hasURLs: Bool {
    switch self {
    case .fields(let fields): fields.hasURLs
    case .items(let items): items.hasURLs
    case .jsonItems: false
    }
  }

  /// Returns an object with the members to add to the task's result value.
  package func select(from trees: inout PageTrees, pageBytes: Int, work: Int, resolve: URLResolver)
    throws(SelectionTooLarge) -> JSONValue
  {
    // An absolute URL may be many times as long as its link.
    let bytes = hasURLs ? FetchLimits.itemBytes : FetchLimits.extractedBytes(pageBytes: pageBytes)
    var writer = JSONWriter()
    try writer.object { object throws(SelectionTooLarge) in
      switch self {
      case .fields(let fields):
        try fields.write(from: &trees, into: &object, bytes: bytes, work: work, resolve: resolve)
      case .items(let items): try items.write(from: &trees, into: &object, bytes: bytes, work: work, resolve: resolve)
      case .jsonItems(let items): try items.write(from: &trees, into: &object, bytes: bytes, work: work)
      }
    }
    return JSONValue(trusted: writer.bytes[...])
  }
}
