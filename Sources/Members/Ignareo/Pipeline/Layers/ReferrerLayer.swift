internal import HTTP
internal import Messages
internal import Net

/// Middleware that sets the `Referer` header to the page that linked to the request, as a browser does, unless the task
/// sets that header itself.
struct ReferrerLayer: FetchLayer {
  let page: String
  /// The matchers for the secrets that must not leak through the header.
  let masks: [SecretMask]
  let next: any FetchLayer

  func send(_ request: inout HTTPClientRequest, into sink: any BodySink) async throws -> HTTPClientResponse {
    if !request.headers.contains(Referrer.fieldName), let value = header(for: request.url) {
      request.headers.add(Referrer.fieldName, value)
      request.hasAutomaticReferrer = true
    }
    return try await next.send(&request, into: sink)
  }

  private func header(for url: String) -> String? {
    guard let source = ParsedURL(page), let target = ParsedURL(url), !isSecret(source.origin) else { return nil }
    return Referrer.value(from: source, to: target, isPrivate: isSecret(page) || Sensitivity.mayContainAPIKey(source))
  }

  /// Whether the text contains a secret, or the redaction marker that replaces a secret in a stored URL.
  private func isSecret(_ text: @autoclosure () -> String) -> Bool {
    // Fast path: the page's URL cannot contain a secret, so the text need not be computed.
    if masks.isEmpty, !Redactor.hasMask(page) { return false }
    let text = text()
    return Redactor.hasMask(text) || masks.contains { $0.matches(text) }
  }
}
