internal import Fetch
internal import JSON
internal import Messages
internal import Net
internal import Pagination

/// A page-processing step that warns when a write request gets a successful status but a JSON body that reports an
/// error. The Slack, MediaWiki and GraphQL APIs respond this way.
struct ErrorInBody: PageStep {
  func apply(to page: Page, _ output: inout PageOutput) throws {
    if let warning = Self.warning(page.response, to: page.request) { output.warnings.append((.errorInBody, warning)) }
  }

  /// Returns the warning, or nil if the body reports no error. Takes time linear in the size of the body.
  @inline(never)
  static func warning(_ response: HTTPClientResponse, to request: FetchRequest) -> String? {
    guard response.status < 300, response.body.first(where: { $0 > 0x20 }) == UInt8(ascii: "{"),
      let document = try? JSONValue.parse(response.body), let sign = ErrorPage.signOfFailure(in: document)
    else { return nil }
    // The warning quotes nothing else from the body, because the body may contain credentials and every reader of the
    // batch sees warnings.
    return "\(request.summary) got a successful status, but its response has \(sign); --ok-if states what success means"
  }
}
