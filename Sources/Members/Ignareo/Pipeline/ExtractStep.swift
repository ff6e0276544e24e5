internal import Fetch
internal import HTML
internal import JSON
internal import Messages
internal import Net
internal import XML

/// A page-processing step that implements the `extract` and `each` arguments. It extracts fields from HTML or XML by
/// CSS selector, either once per page or once for each repeated item.
struct ExtractStep: PageStep {
  let extraction: PageExtraction

  func apply(to page: Page, _ output: inout PageOutput) throws {
    if extraction.hasItems, page.response.head.isPage { try page.refuseTruncated(losing: "items") }
    // An XML page is parsed as XML, and also as HTML if a field matches only there. `trees` holds both results.
    var trees = try xmlTrees(of: page, &output) ?? PageTrees(html: page.document(for: extraction.fields))
    let resolve = extraction.hasURLs ? try page.resolver(for: trees.primary) : { reference, _ in reference }
    // `steps` and `work` are budgets that bound the cost of matching the selectors.
    let size = try page.text()?.count ?? page.response.body.count
    let fields = try page.select(steps: extraction.steps) { work throws(SelectionTooLarge) in
      try extraction.select(from: &trees, pageBytes: size, work: work, resolve: resolve)
    }
    output.fields = fields
    // A field that matches only in the HTML tree stays empty if the two trees have different numbers of items.
    if trees.hasLostField {
      let problem = "a field matches only if \(URLTarget.forDisplay(page.response.url)) is parsed as HTML"
      let fix = "which gives other items, so it is empty; select the element around it, as in description::markdown"
      output.warnings.append((.notExtracted, "\(problem), \(fix)"))
    }
    // Hash the extracted items, unless their array is empty. A crawl uses the hash to recognize a page that repeats the
    // items of the previous page.
    guard extraction.hasItems, let items = fields[ItemSelectors.field], items.bytes.count > "[]".utf8.count else {
      return
    }
    output.itemsHash = TaskKey(items.bytes).hash
  }

  /// Parses the page as XML. Returns nil if the page should be parsed as HTML instead.
  private func xmlTrees(of page: Page, _ output: inout PageOutput) throws -> PageTrees? {
    guard let text = try page.xmlText(), PageTrees.isXML(text, mediaType: page.response.head.mediaType) else {
      return nil
    }
    // XML moves off the event loop at a smaller size, because it is slower to parse and may also be parsed as HTML.
    if text.count > Limits.maxBytesOnLoop / 4 { try page.leaveLoop() }
    do { return try HTMLDocument(xml: text).map { PageTrees(xml: $0, source: text) } } catch {
      guard PageTrees.needsXMLParser(text) else { return nil }
      let url = URLTarget.forDisplay(page.response.url)
      let effect = "so its link elements and CDATA sections may lack their text"
      output.warnings.append((.notExtracted, "\(url) was parsed as HTML, \(effect); \(error.message)"))
      return nil
    }
  }
}
