import HTTP

extension HTTPClientRequest {
  /// Sets the request's URL. Its user name and password move to the `Authorization` header, so that responses and error
  /// messages show the URL without them. They are dropped if the request uses Digest authentication.
  ///
  /// - Parameter isRedirect: whether the URL comes from a redirect. If so, the URL's credentials replace an existing
  ///   `Authorization` header, because the redirecting server chose them for the new location. Otherwise an existing
  ///   header takes precedence.
  mutating func setURL(for url: WebURL, isRedirect: Bool = false) {
    self.url = url.textWithoutCredentials
    guard let authorization = url.authorization, digestCredentials == nil else { return }
    guard isRedirect || !headers.contains("authorization") else { return }
    headers["Authorization"] = authorization
  }
}
