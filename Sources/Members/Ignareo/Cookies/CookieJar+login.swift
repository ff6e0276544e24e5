internal import Fetch
internal import Net

extension CookieJar {
  /// Creates a jar with the cookies of a logged-in session, or an empty jar if `login` is nil.
  convenience init(_ login: LoginCookies?) {
    self.init()
    for cookie in login?.cookies ?? [] { set(cookie) }
  }
}
