import HTTP
package import JSON
import Messages

/// Produces a warning if responses that were fetched without pagination (`--next`) have further pages. A next page is
/// not reported if another task fetched its URL.
package struct UnfetchedPages {
  private static let maxResponses = 1_000_000

  /// Default pagination options, which `PageClaims` needs to detect a response's next page and flags such as
  /// `has_more`.
  private let argument = try? NextArgument(.string("link"))
  private var responseCount = 0
  /// Describes the evidence of further pages in the first response, if any.
  private var firstSign: String?
  /// Hashes of the fetched URLs.
  private var fetched: Set<UInt64> = []
  /// Hashes of the next-page URLs in the responses' `Link` headers.
  private var linked: [UInt64] = []

  package init() {}

  /// - Parameter headers: the response headers as a JSON object, as in a task's result.
  package mutating func add(url: String, headers: JSONValue, document: JSONValue, rows: PagePointer) {
    responseCount += 1
    if responseCount == 1 { firstSign = signOfMore(headers, document, rows) }
    guard responseCount <= Self.maxResponses, let page = ParsedURL(url) else { return }
    fetched.insert(Self.hash(page))
    let target = headers["link"]?.string.flatMap { LinkHeader.target(of: "next", in: $0) }
    if let next = target.flatMap({ ParsedURL($0, base: page) }) { linked.append(Self.hash(next)) }
  }

  package var warning: String? {
    if responseCount == 1 { return firstSign.map { "only one page was fetched, but \($0); see --next" } }
    let missed = linked.count { !fetched.contains($0) }
    return missed == 0
      ? nil
      : "in \(missed) of \(responseCount) responses, the Link header names a page that was not fetched; see --next"
  }

  private func signOfMore(_ headers: JSONValue, _ document: JSONValue, _ rows: PagePointer) -> String? {
    guard let argument else { return nil }
    var fields = HTTPHeaders()
    if let link = headers["link"]?.string, HTTPHeaders.isValidValue(link) { fields.add("link", link) }
    let response = PageResponse(status: 200, url: "", headers: fields, body: [], document: document)
    let claims = PageClaims(response, rows: rows, argument)
    if let more = claims.more { return more.value ? more.source : nil }
    return claims.next.map { "\($0) names a next page" }
  }

  /// Hashes only the last path segment and the sorted query, because a server may link to a different host or path
  /// prefix than the input uses, and may reorder the query.
  private static func hash(_ url: ParsedURL) -> UInt64 {
    let parts = url.path.split(separator: "/").suffix(1) + (url.query ?? "").split(separator: "&").sorted()
    return TaskKey(parts.joined(separator: "&").utf8).hash
  }
}
