package import HTTP

/// A cookie store that supplies the cookies for a request and each of its redirects, and receives the cookies that the
/// responses set. `HTTPClient` calls these methods on the client's event loop.
package protocol CookieSource: AnyObject, Sendable {
  /// Stores the cookies in a response's `Set-Cookie` headers. `origin` describes the URL that the response came from.
  func storeCookies(_ headers: HTTPHeaders, from origin: @autoclosure () -> CookieOrigin)
  /// Returns the value of the `Cookie` header for a request to the URL that `origin` describes, or nil if no cookie
  /// applies.
  func cookieHeader(for origin: @autoclosure () -> CookieOrigin) -> [UInt8]?
}
