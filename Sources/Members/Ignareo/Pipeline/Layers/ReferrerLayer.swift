internal import HTTP
internal import Messages
internal import Net

/// Names the page that linked to a request, as a browser does, unless the task has its own `Referer`.
struct ReferrerLayer: FetchLayer {
  let page: String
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

  /// A stored URL has the mask in place of its secret.
  private func isSecret(_ text: @autoclosure () -> String) -> Bool {
    if masks.isEmpty, !Redactor.hasMask(page) { return false }
    let text = text()
    return Redactor.hasMask(text) || masks.contains { $0.matches(text) }
  }
}
