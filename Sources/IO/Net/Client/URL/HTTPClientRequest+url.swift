import HTTP

extension HTTPClientRequest {
  /// Asks for that URL. Its user name and password go into a field, and the URL that answers and messages show has
  /// none.
  ///
  /// - Parameter isSentOn: a server has written it, and knows better whom it expects there than the fields of before.
  mutating func ask(for url: WebURL, isSentOn: Bool = false) {
    self.url = url.address
    guard let authorization = url.authorization, digest == nil else { return }
    guard isSentOn || !headers.contains("authorization") else { return }
    headers["Authorization"] = authorization
  }
}
