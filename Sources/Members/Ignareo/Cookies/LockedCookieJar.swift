internal import HTTP
internal import Loop
internal import Net

/// The cookie jar of a library `Session`. The session's event loop uses it for requests, while the program may read and
/// change it from any thread.
final class LockedCookieJar: CookieSource {
  private let jar = Lock(CookieJar())

  var cookies: [StoredCookie] { jar.withLock { $0.cookies } }

  /// Stores the valid cookies. No request sees only some of them.
  func set(_ cookies: [StoredCookie]) { jar.withLock { jar in cookies.forEach(jar.set) } }

  func removeAll() { jar.withLock { $0.removeAll() } }

  func storeCookies(_ headers: HTTPHeaders, from origin: @autoclosure () -> CookieOrigin) {
    jar.withLock { $0.storeCookies(headers, from: origin()) }
  }

  func cookieHeader(for origin: @autoclosure () -> CookieOrigin) -> [UInt8]? {
    jar.withLock { $0.cookieHeader(for: origin()) }
  }
}
