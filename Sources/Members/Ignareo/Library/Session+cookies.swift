internal import Clockwork
internal import HTTP
internal import Loop

/// Access to the session's cookies.
extension Session {
  /// The session's current cookies. Expired cookies and cookies without a name are omitted.
  public var cookies: [Cookie] { jar.cookies.compactMap(Cookie.init) }

  /// Adds cookies to the session.
  ///
  /// Each cookie replaces any existing cookie with the same `name`, `domain`, `includesSubdomains` and `path`. A cookie
  /// that has already expired deletes the existing cookie instead.
  ///
  /// - Throws: A `TaskFailure` with the code `badArguments` in two cases. If a cookie has an invalid name, value,
  ///   domain or path, no cookie is set. If a cookie is well-formed but browsers would reject it, such as a `__Secure-`
  ///   cookie without `isSecure`, the other cookies are still set.
  public func setCookies(_ cookies: [Cookie]) throws {
    let stored = try cookies.map { try $0.stored() }
    jar.set(stored)
    // The jar has silently ignored any cookie that browsers would reject, so report the first such cookie.
    for (cookie, stored) in zip(cookies, stored) where stored.isUnexpired(at: WallClock.now) {
      if let reason = stored.validationError { throw cookie.validationFailure("it would never be sent: \(reason)") }
    }
  }

  /// Removes all cookies from the session.
  public func removeCookies() { jar.removeAll() }
}
