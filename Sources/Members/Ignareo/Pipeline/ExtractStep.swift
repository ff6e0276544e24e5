internal import Fetch
internal import HTML
internal import JSON
internal import Messages
internal import Net

/// `extract` and `each`: fields by CSS selector.
struct ExtractStep: PageStep {
  let extraction: PageExtraction

  func apply(to page: Page, _ output: inout PageOutput) throws {
    if extraction.hasItems, page.response.head.isPage { try page.refuseTruncated(losing: "items") }
    let document = try page.document(for: extraction.fields)
    let resolve = extraction.hasURLs ? try page.resolver(for: document) : { $0 }
    let size = try page.text()?.count ?? 0
    let fields = try page.select(steps: extraction.steps) { work throws(SelectionTooLarge) in
      try extraction.select(from: document, pageBytes: size, work: work, resolve: resolve)
    }
    output.fields = fields
    guard extraction.hasItems, let items = fields[ItemSelectors.field], items.bytes.count > "[]".utf8.count else {
      return
    }
    output.itemsHash = TaskKey(items.bytes).hash
  }
}
