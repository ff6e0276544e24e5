internal import JSON
internal import Messages
internal import Net
internal import Pagination

/// A page-processing step that implements pagination (the `next` argument) by adding the task for the following page.
/// The JSON pointers in `next` refer to the extracted fields if there are any, and otherwise to the response body.
struct PagingStep: PageStep {
  let paginator: Paginator
  /// Identifies the listing, the sequence of pages to which this page belongs.
  let listing: UInt64
  /// The cookies that the pages of the listing share, if any.
  let jar: SharedCookieJar?
  /// Whether the task's result value includes the parsed body, which must then be valid JSON.
  let wantsJSON: Bool

  func apply(to page: Page, _ output: inout PageOutput) throws {
    let response = page.response
    let extracted = output.fields
    var listingPage = PageResponse(
      status: response.status, url: response.url, headers: response.headers, body: response.body,
      document: try extracted ?? document(of: page))
    // As in a browser, non-ASCII text in the next URL's query is encoded in the page's own charset.
    if extracted?.bytes.contains(where: { $0 >= 0x80 }) == true, let charset = try QueryCharset(of: page) {
      listingPage.encodeQuery = { charset.encodingQuery(of: $0) }
    }
    listingPage.hasCookies = jar?.hasReceived == true
    // The closure reports whether a text contains a secret.
    let outcome = paginator.outcome(of: listingPage, listing: listing) { text in
      page.masks.contains { $0.matches(text) }
    }
    if let (message, isRetryable) = outcome.failure { throw TaskFailure(.assertion, message, isRetryable: isRetryable) }
    output.warnings += outcome.warnings
    if let child = outcome.nextPageTask { output.children.append(child) }
    output.skipped += outcome.skipReasons.map { (outcome.skipKey(for: $0), $0) }
    output.hasBody = outcome.hasBody
    let position = JSONValue.object { outcome.write(into: &$0) }
    output.fields = outcome.hasBody ? position.appending(membersOf: extracted ?? .null) : position
  }

  /// Parses the body as JSON. Returns nil if the page is empty or past the end, or if the body is not JSON and JSON is
  /// not required.
  private func document(of page: Page) throws -> JSONValue? {
    let text = try page.jsonText() ?? page.response.body
    if paginator.isPastEnd(status: page.response.status) || text.allSatisfy({ $0 <= 0x20 }) { return nil }
    let json = try page.json()
    // Fail on invalid JSON where JSON is required, so that a login page that is served twice is not mistaken for a
    // repeated last page.
    return paginator.argument.needsDocument || wantsJSON ? try json.get() : try? json.get()
  }
}
