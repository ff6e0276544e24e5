internal import Clockwork
internal import HTTP
internal import Loop
internal import Net

/// Access to the session's cookies. Use these members only from the task that created the session or from its child
/// tasks.
extension Session {
  /// The session's current cookies. Expired cookies and cookies without a name are omitted.
  ///
  /// - Precondition: The caller runs on the event loop of the task that created the session.
  public var cookies: [Cookie] {
    runner.loop.assertCurrent()
    return jar.cookies.compactMap(Cookie.init)
  }

  /// Adds cookies to the session.
  ///
  /// Each cookie replaces any existing cookie with the same `name`, `domain`, `includesSubdomains` and `path`. A cookie
  /// that has already expired deletes the existing cookie instead.
  ///
  /// - Precondition: The caller runs on the event loop of the task that created the session.
  /// - Throws: A `TaskFailure` with the code `badArguments` in two cases. If a cookie has an invalid name, value,
  ///   domain or path, no cookie is set. If a cookie is well-formed but browsers would reject it, such as a `__Secure-`
  ///   cookie without `isSecure`, the other cookies are still set.
  public func setCookies(_ cookies: [Cookie]) throws {
    runner.loop.assertCurrent()
    let stored = try cookies.map { try $0.stored() }
    for cookie in stored { jar.set(cookie) }
    // The jar has silently ignored any cookie that browsers would reject, so report the first such cookie.
    for (cookie, stored) in zip(cookies, stored) where stored.isUnexpired(at: WallClock.now) {
      if let reason = stored.validationError { throw cookie.validationFailure("it would never be sent: \(reason)") }
    }
  }

  /// Removes all cookies from the session.
  ///
  /// - Precondition: The caller runs on the event loop of the task that created the session.
  public func removeCookies() {
    runner.loop.assertCurrent()
    jar.removeAll()
  }
}
