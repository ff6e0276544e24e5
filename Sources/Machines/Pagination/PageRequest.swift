package import HTTP

/// The parts of an HTTP request that pagination reads, or changes from page to page.
package struct PageRequest: Equatable, Sendable {
  package var url: String
  package var body: [UInt8]
  package let contentType: String
  /// Whether the URL has a different origin from the first page, so that the request must not carry credentials.
  package var isForeign = false
  /// Whether the first page's request may be authenticated, by its headers or its client certificate.
  package var hasCredentials = false
  /// Whether the total in `Content-Range` may be inexact.
  private(set) var asksForEstimate = false

  package init(url: String, body: [UInt8] = [], contentType: String? = nil) {
    self.url = url
    self.body = body
    self.contentType = contentType?.lowercased() ?? ""
  }

  package init(url: String, body: [UInt8], headers: HTTPHeaders) {
    self.init(url: url, body: body, contentType: headers["content-type"])
    asksForEstimate = ContentRange.isEstimated(by: headers)
  }
}
