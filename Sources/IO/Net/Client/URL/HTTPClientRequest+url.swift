import HTTP

extension HTTPClientRequest {
  /// Sets the request's URL. Its user name and password move to the `Authorization` header, so that responses and error
  /// messages show the URL without them.
  ///
  /// - Parameter isSentOn: whether the URL comes from a redirect. If so, its credentials replace an existing
  ///   `Authorization` header, because the server knows best which ones the new location expects.
  mutating func ask(for url: WebURL, isSentOn: Bool = false) {
    self.url = url.address
    guard let authorization = url.authorization, digest == nil else { return }
    guard isSentOn || !headers.contains("authorization") else { return }
    headers["Authorization"] = authorization
  }
}
