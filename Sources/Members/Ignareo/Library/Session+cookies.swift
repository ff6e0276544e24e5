internal import Clockwork
internal import HTTP
internal import Loop
internal import Net

extension Session {
  /// The cookies that the session has at present, without those that have expired.
  public var cookies: [Cookie] {
    runner.loop.assertCurrent()
    return jar.cookies.compactMap(Cookie.init)
  }

  /// Takes cookies in; each takes the place of one of the same name, domain and path.
  ///
  /// - Throws: `badArguments` for one that no cookie can be, with nothing set; or, with the others set, for one that
  ///   would never be sent, such as `__Secure-…` that is not for TLS only.
  public func setCookies(_ cookies: [Cookie]) throws {
    runner.loop.assertCurrent()
    let stored = try cookies.map { try $0.stored() }
    for cookie in stored { jar.set(cookie) }
    for (cookie, stored) in zip(cookies, stored) where stored.isUnexpired(at: WallClock.now) {
      if let flaw = stored.validationError { throw cookie.refused("it would never be sent: \(flaw)") }
    }
  }

  /// As for a visitor who was never here.
  public func removeCookies() {
    runner.loop.assertCurrent()
    jar.removeAll()
  }
}
