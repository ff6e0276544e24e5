import HTML
import JSON
import Messages

/// The `each` argument of an `http` task, together with `extract`. Each element that `each` matches becomes an item,
/// whose fields `extract` selects relative to that element. A `work` parameter is the remaining work budget, which
/// bounds the CPU time per page.
package struct ItemSelectors: Sendable {
  /// The member of the task's result value that lists the items.
  package static let field = "items"
  /// The name of an item's only field if the task has no `extract`.
  private static let defaultField = "text"
  static let defaultFields = Argument(.object { $0.member(defaultField, "::text") }, at: FetchArgument.each.pointer)

  let items: Selector
  let fields: [ExtractedField<ItemSelector>]

  static func items(_ argument: Argument) throws(ArgumentError) -> Selector {
    let selector = try argument.selector(Selector.init)
    guard selector.selectsElements || selector.selectsJSON else {
      throw argument.invalid(
        selector.yieldsJSON
          ? "selects either elements or JSON; give each selector of its list ::json(), or none"
          : "selects elements; move its pseudo-element to a field, such as link=::attr(href)")
    }
    return selector
  }

  static func fields(_ argument: Argument) throws(ArgumentError) -> [ExtractedField<ItemSelector>] {
    try ExtractedField.all(in: argument) { field throws(ArgumentError) in try field.selector(ItemSelector.init) }
  }

  var hasURLs: Bool { fields.contains(where: \.selector.hasURLs) }

  func write(
    from trees: inout PageTrees, into object: inout JSONWriter, bytes: Int, work: Int, resolve: URLResolver
  ) throws(SelectionTooLarge) {
    var bytesLeft = bytes
    var work = work
    let columns = fields.map { ItemRows.Field($0.selector, limit: $0.limit) }
    guard var rows = trees.rows(items, fields: columns, work: &work) else {
      throw SelectionTooLarge(outOfStepsAt: FetchArgument.each.pointer)
    }
    try object.array(Self.field) { list throws(SelectionTooLarge) in
      for item in 0..<rows.count {
        try list.item { row throws(SelectionTooLarge) in
          for (index, field) in fields.enumerated() {
            let values = rows.values(field: index, row: item, work: &work, resolve: resolve)
            try field.write(values, areJSON: field.selector.yieldsJSON, into: &row, bytesLeft: &bytesLeft)
          }
        }
      }
    }
  }
}

extension JSONWriter {
  /// Adds an object to a page's list of items.
  mutating func item(_ fields: (inout JSONWriter) throws(SelectionTooLarge) -> Void) throws(SelectionTooLarge) {
    try object(fields)
    guard bytes.count <= FetchLimits.itemBytes else {
      throw SelectionTooLarge(FetchArgument.each.pointer, "gives more than \(FetchLimits.itemBytes >> 20) MiB of items")
    }
  }
}
