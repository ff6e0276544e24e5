import HTTP

extension HTTPClientRequest {
  /// Sets the request's URL, without any user name and password, so that responses and error messages do not show them.
  ///
  /// The URL's credentials go into the `Authorization` header instead. They are dropped if the request uses Digest
  /// authentication.
  ///
  /// - Parameter isRedirect: whether the URL comes from a redirect. If true, the URL's credentials replace an existing
  ///   `Authorization` header, because the redirecting server chose them for the new location. If false, an existing
  ///   header is kept.
  mutating func setURL(for url: WebURL, isRedirect: Bool = false) {
    self.url = url.textWithoutCredentials
    guard let authorization = url.authorization, digestCredentials == nil else { return }
    guard isRedirect || !headers.contains("authorization") else { return }
    headers["Authorization"] = authorization
  }
}
