internal import Fetch
internal import HTML
internal import HTTP
internal import Messages
internal import Net

/// A page-processing step that implements the `markdown` argument, which converts a page's content to Markdown. An
/// error page, a redirect or a binary file produces no Markdown.
struct MarkdownStep: PageStep {
  let argument: MarkdownArgument
  /// Whether the response is expected to be a page. False for a crawl or a download into a directory, which may
  /// encounter files of any type and size.
  let expectsPage: Bool

  func apply(to page: Page, _ output: inout PageOutput) throws {
    let response = page.response
    guard response.status / 100 == 2 else { return }
    var url: String { URLTarget.forDisplay(response.url) }
    let text = expectsPage || response.head.isPage ? try page.text() ?? [] : []
    guard response.head.isHTML || FileKind(Array(text.prefix(StoreLimits.sniffedBytes))) == .html else {
      return try applyToFile(page, text: text, &output)
    }
    try page.refuseTruncated(losing: "text")
    let document = try page.document(for: nil)
    let resolve = try resolver(for: document, of: page)
    let (markdown, isUnmatched) = try page.select(steps: MarkdownArgument.steps) { work throws(SelectionTooLarge) in
      try argument.convert(document, work: work, resolve: resolve)
    }
    output.markdown = markdown
    output.isConverted = true
    if isUnmatched {
      output.warnings.append(
        (.notExtracted, "the selector for the Markdown has no match in \(url); used its main content"))
    } else if markdown.isEmpty {
      output.warnings.append(
        (.notExtracted, "\(url) has no text for its Markdown; check its source, because scripts do not run"))
    }
  }

  /// Returns a resolver for relative URLs that redacts secrets. A link such as `#top` resolves to the page's own URL,
  /// whose secrets must not be written to a file.
  private func resolver(for document: HTMLDocument, of page: Page) throws -> URLResolver {
    let resolve = try page.resolver(for: document)
    let masks = page.masks.filter { $0.matches(page.response.url) }
    return masks.isEmpty ? resolve : { masks.reduce(resolve($0, $1)) { $1.text($0) } }
  }

  /// Handles a response that is not HTML. Markdown is passed through unchanged, and other text becomes a code block.
  private func applyToFile(_ page: Page, text: [UInt8], _ output: inout PageOutput) throws {
    guard expectsPage else { return }
    let response = page.response
    let type = page.response.head.mediaType
    guard !text.isEmpty else {
      let file = "\(URLTarget.forDisplay(response.url)) (\(type ?? "no type"))"
      return output.warnings.append((.notExtracted, "\(file) is not a page, so it has no Markdown"))
    }
    try page.refuseTruncated(losing: "text")
    output.markdown = String(decoding: type == "text/markdown" ? text : CodeBlock(plain: text).markup, as: UTF8.self)
  }
}
