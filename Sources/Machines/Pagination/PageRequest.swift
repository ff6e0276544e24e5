/// The parts of a request that differ from page to page.
package struct PageRequest: Equatable, Sendable {
  package var url: String
  package var body: [UInt8]
  package let contentType: String
  /// The URL has another origin than the first page, so the request must not carry credentials.
  package var isForeign = false
  /// Whether the first page's request may be authenticated, by its headers or its client certificate.
  package var hasCredentials = false

  package init(url: String, body: [UInt8] = [], contentType: String? = nil) {
    (self.url, self.body, self.contentType) = (url, body, contentType?.lowercased() ?? "")
  }
}
