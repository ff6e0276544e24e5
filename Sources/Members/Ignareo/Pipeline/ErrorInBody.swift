internal import Fetch
internal import JSON
internal import Messages
internal import Net
internal import Pagination

/// Warns of a write that an API seems to have refused with a successful status, as Slack, MediaWiki and GraphQL do.
struct ErrorInBody: PageStep {
  func apply(to page: Page, _ output: inout PageOutput) throws {
    if let warning = Self.warning(page.response, to: page.request) { output.warnings.append((.errorInBody, warning)) }
  }

  /// Takes time linear in the body.
  @inline(never)
  static func warning(_ response: HTTPClientResponse, to request: FetchRequest) -> String? {
    guard response.status < 300, response.body.first(where: { $0 > 0x20 }) == UInt8(ascii: "{"),
      let document = try? JSONValue.parse(response.body), let sign = ErrorPage.signOfFailure(in: document)
    else { return nil }
    // The rest of the body may hold credentials, and every reader of the batch sees a warning.
    return "\(request.summary) got a successful status, but its response has \(sign); --ok-if states what success means"
  }
}
