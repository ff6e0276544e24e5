import HTML
import JSON
import Messages

/// The argument `each` of `http`, with an `extract` that is relative to each of its matches.
package struct ItemSelectors: Sendable {
  /// The member of the value that lists the items.
  package static let field = "items"
  /// The one field of an item without `extract`.
  private static let defaultField = "text"
  static let defaultFields = Argument(.object { $0.member(defaultField, "::text") }, at: FetchArgument.each.pointer)

  let items: Selector
  let fields: [ExtractedField<ItemSelector>]

  static func items(_ argument: Argument) throws(ArgumentError) -> Selector {
    let selector = try argument.selector(Selector.init)
    guard selector.selectsElements else {
      throw argument.refused("selects elements; move its pseudo-element to a field, such as link=::attr(href)")
    }
    return selector
  }

  static func fields(_ argument: Argument) throws(ArgumentError) -> [ExtractedField<ItemSelector>] {
    try ExtractedField.all(in: argument, compile: ItemSelector.init)
  }

  var hasURLs: Bool { fields.contains(where: \.selector.hasURLs) }

  func write(
    from document: HTMLDocument, into object: inout JSONWriter, bytes: Int, work: Int, resolve: URLResolver
  ) throws(SelectionTooLarge) {
    var (bytesLeft, work, pointer) = (bytes, work, FetchArgument.each.pointer)
    guard let found = items.items(in: document, work: &work) else { throw SelectionTooLarge(outOfStepsAt: pointer) }
    var searches = fields.map { ItemSearch($0.selector, in: found, limit: $0.limit) }
    try object.array(Self.field) { list throws(SelectionTooLarge) in
      for item in found.elements {
        try list.object { row throws(SelectionTooLarge) in
          for index in fields.indices {
            let values = searches[index].values(of: item, work: &work, resolve: resolve)
            try fields[index].write(values, into: &row, bytesLeft: &bytesLeft)
          }
        }
        guard list.bytes.count <= FetchLimits.itemBytes else {
          throw SelectionTooLarge(pointer, "gives more than \(FetchLimits.itemBytes >> 20) MiB of items")
        }
      }
    }
  }
}
