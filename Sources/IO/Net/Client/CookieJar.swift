import Clockwork
package import HTTP
import Loop

/// The cookie store of one session (RFC 6265). Requests that use the same jar share the cookies set by their responses.
///
/// The store is allocated lazily, because most jars never receive a cookie.
///
/// Guarded by: the event loop of the client whose requests use the jar, or a lock held by the object that owns the jar.
package final class CookieJar: CookieSource, @unchecked Sendable {
  /// The headers of the latest response that set cookies. They are parsed lazily, because most jars are never read.
  @exclusivity(unchecked) private var pending: PendingCookies?
  /// The parsed cookies; nil until the first cookie is parsed or set.
  @exclusivity(unchecked) private var store: CookieStore?

  package init() {}

  /// Stores the cookies in a response's `Set-Cookie` headers. `context` is the URL of the request, which determines the
  /// cookies that the response may set.
  package func storeCookies(_ headers: HTTPHeaders, from context: @autoclosure () -> CookieOrigin) {
    guard headers.contains("set-cookie") else { return }
    parsePending()
    pending = PendingCookies(headers: headers, context: context(), time: WallClock.now)
  }

  /// Returns the value of the `Cookie` header for a request, or nil if no cookie applies.
  package func cookieHeader(for context: @autoclosure () -> CookieOrigin) -> [UInt8]? {
    parsePending()
    return store == nil ? nil : store?.field(for: context(), at: WallClock.now)
  }

  /// The cookies that have not expired.
  package var cookies: [StoredCookie] {
    parsePending()
    return store?.cookies(at: WallClock.now) ?? []
  }

  /// The memory used by the stored cookies, in bytes.
  package var byteCount: Int {
    parsePending()
    return store?.byteCount ?? 0
  }

  /// Parses the pending `Set-Cookie` headers into the store.
  private func parsePending() {
    guard let pending else { return }
    self.pending = nil
    store = store ?? CookieStore()
    store?.storeCookies(pending.headers, from: pending.context, at: pending.time, suffixes: PublicSuffixFile.rules)
  }

  /// Stores `cookie`, unless it is invalid. If `cookie` has already expired, deletes the stored cookie that it would
  /// replace.
  package func set(_ cookie: StoredCookie) {
    guard cookie.validationError == nil else { return }
    parsePending()
    store = store ?? CookieStore()
    store?.set(cookie, at: WallClock.now)
  }

  package func removeAll() {
    store = nil
    pending = nil
  }
}

/// The headers of a response whose `Set-Cookie` fields have not been parsed yet.
private final class PendingCookies: Sendable {
  let headers: HTTPHeaders
  let context: CookieOrigin
  let time: Timestamp

  init(headers: HTTPHeaders, context: CookieOrigin, time: Timestamp) {
    self.headers = headers
    self.context = context
    self.time = time
  }
}

/// The system's copy of the Public Suffix List (publicsuffix.org). Debian's `publicsuffix` package installs it, as do
/// the equivalent packages of other distributions.
private enum PublicSuffixFile {
  /// The parsed list, or `PublicSuffixes.fallback` if the file is missing or unusable. It is loaded the first time that
  /// a cookie with a `Domain` attribute is parsed. Loading blocks an event loop for about a millisecond, once per
  /// process.
  static let rules = PublicSuffixes(list: bytes) ?? .fallback

  /// The maximum file size, about twenty times the actual size of the list.
  private static let maxBytes = 4 << 20

  private static var bytes: [UInt8] {
    (try? File("/usr/share/publicsuffix/public_suffix_list.dat", .nonBlocking).readToEnd(limit: maxBytes)) ?? []
  }
}
