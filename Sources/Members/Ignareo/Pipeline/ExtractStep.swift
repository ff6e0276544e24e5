internal import Fetch
internal import HTML
internal import HTTP
internal import JSON
internal import Messages
internal import Net

/// `extract` and `each`: fields by CSS selector.
struct ExtractStep: PageStep {
  let extraction: PageExtraction

  func apply(to page: Page, _ output: inout PageOutput) throws {
    if extraction.hasItems { try refuseTruncated(page.response) }
    let document = try page.document(for: extraction.fields)
    let resolve = extraction.hasURLs ? try resolver(for: document, of: page) : { $0 }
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

  private func resolver(for document: HTMLDocument, of page: Page) throws -> URLResolver {
    let base = BaseURL(page: page.response.url, declared: document.baseReference)
    guard let encodingQuery = try QueryCharset(of: page)?.encoder else { return base.resolve }
    return { base.resolve(encodingQuery($0)) }
  }

  /// The last item would be incomplete, and the later ones missing.
  private func refuseTruncated(_ response: HTTPClientResponse) throws(TaskFailure) {
    guard response.head.isPage, !response.body.isEmpty, response.bodyBytes > response.body.count else { return }
    let size = "has more than \(response.body.count) bytes, so items would be missing"
    throw TaskFailure(.tooLarge, "\(URLTarget.forPeople(response.url)) \(size); raise max_body_bytes")
  }
}
