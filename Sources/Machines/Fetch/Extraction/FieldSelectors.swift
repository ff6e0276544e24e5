package import HTML
import JSON
import Messages

/// The `extract` argument of an `http` task: fields of the task's result value, selected from the page by CSS
/// selectors. A `work` parameter is the remaining work budget, which bounds the CPU time per page.
package struct FieldSelectors: Sendable {
  package static let reservedNames = [
    "status", "url", "http_version", "headers", "body", "body_base64", "json", "bytes", "timing_ms",
  ]

  private let fields: [ExtractedField<Selector>]
  /// If false, parsing only the start of a page may be enough to find all fields.
  package let needsWholePage: Bool
  /// Whether any selector yields URLs, which must be resolved against the page's URL.
  let hasURLs: Bool

  init(_ argument: Argument) throws(ArgumentError) {
    fields = try ExtractedField.all(in: argument) { field throws(ArgumentError) in try field.selector(Selector.init) }
    needsWholePage = fields.contains { $0.isList || $0.selector.looksAhead }
    hasURLs = fields.contains(where: \.selector.hasURLs)
    try check(against: Self.reservedNames)
  }

  /// Creates one field, which lists all matches of the selector.
  ///
  /// - Parameter subject: how error messages name the field.
  package init(list name: String, _ selector: Selector, subject: String) {
    fields = [ExtractedField(name: name, isList: true, selector: selector, pointer: subject)]
    needsWholePage = true
    hasURLs = selector.hasURLs
  }

  var names: [String] { fields.map(\.name) }

  /// Throws if a field has the name of a member that another argument adds to the value.
  func check(against names: [String]) throws(ArgumentError) {
    if let field = fields.first(where: { names.contains($0.name) }) { throw field.collision }
  }

  /// Whether every field has a match in `start`, the tree of the first part of a page.
  package func areDecided(by start: HTMLDocument, work: inout Int) -> Bool {
    fields.allSatisfy { $0.selector.values(in: start, limit: 1, work: &work)?.isEmpty == false }
  }

  func write(
    from trees: inout PageTrees, into object: inout JSONWriter, bytes: Int, work: Int, resolve: URLResolver
  ) throws(SelectionTooLarge) {
    var bytesLeft = bytes
    var work = work
    for field in fields {
      let values = trees.values(of: field.selector, limit: field.limit, work: &work, resolve: resolve)
      try field.write(values, areJSON: field.selector.yieldsJSON, into: &object, bytesLeft: &bytesLeft)
    }
  }
}
