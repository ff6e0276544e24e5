internal import Fetch
internal import Net

extension CookieJar {
  /// A jar that starts with a login's cookies, or else empty.
  convenience init(_ login: LoginCookies?) {
    self.init()
    for cookie in login?.cookies ?? [] { set(cookie) }
  }
}
