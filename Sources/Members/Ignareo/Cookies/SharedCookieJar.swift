internal import Clockwork
internal import HTTP
internal import Loop
internal import Messages
internal import Net

/// The cookie jar of one crawl or listing (a paginated fetch) on this node, shared by its tasks on all event loops.
///
/// A node that lacks the cookies that the start URLs set requests those URLs again. A task first claims a start URL, so
/// that only one task at a time requests it.
final class SharedCookieJar: CookieSource {
  /// The result of trying to claim a start URL.
  enum Claim: Equatable {
    /// The caller must request the URL and then call `release`.
    case granted
    /// Another task is requesting the URL.
    case inProgress
    /// The jar already has the URL's cookies.
    case filled
    /// The last request failed with this message. No new claim is granted before `until`.
    case failed(String, until: Instant)
  }

  private struct State {
    let jar: CookieJar
    var hasReceived = false
    var isChanged = false
    /// The claims, keyed by the hash of the start URL.
    var claims: [OnceKey: Claim] = [:]
  }

  /// The bytes by which the `Cookie` header may exceed the jar's initial cookies. Servers reject a header above 8 KiB,
  /// which a crawl reaches if each page sets its own cookie.
  private static let maxAddedHeaderBytes = 7 << 10

  /// Locale cookies, which are sent only for pages that require them.
  let reserved = ReservedCookies()
  /// Recently read pages, which can be requested again to check whether a login is still valid.
  let openedPages = OpenedPages()
  private let state: Lock<State>
  private let maxHeaderBytes: Int

  /// - Parameter jar: the initial cookies. The caller must not use this jar afterward.
  init(_ jar: CookieJar) {
    state = Lock(State(jar: jar))
    maxHeaderBytes = Self.maxAddedHeaderBytes + jar.byteCount
  }

  /// Whether a response has set a cookie.
  var hasReceived: Bool { state.withLock { $0.hasReceived } }
  var byteCount: Int { state.withLock { $0.jar.byteCount } + reserved.byteCount }

  /// Whether a response has set a cookie since the last call.
  func takeChange() -> Bool { state.withLock { exchange(&$0.isChanged, with: false) } }

  func storeCookies(_ headers: HTTPHeaders, from origin: @autoclosure () -> CookieOrigin) {
    guard headers.contains("set-cookie") else { return }
    let origin = origin()
    state.withLock {
      $0.jar.storeCookies(headers, from: origin)
      $0.hasReceived = true
      $0.isChanged = true
    }
  }

  /// Returns the `Cookie` header's value, without the cookies that exceed the size limit. Among cookies with the same
  /// path, the newest are omitted first.
  func cookieHeader(for origin: @autoclosure () -> CookieOrigin) -> [UInt8]? {
    guard let header = state.withLock({ $0.jar.cookieHeader(for: origin()) }) else { return nil }
    guard header.count > maxHeaderBytes, let cutIndex = header[...maxHeaderBytes].lastIndex(of: UInt8(ascii: ";"))
    else {
      return header
    }
    return Array(header[..<cutIndex])
  }

  func isFilled(from url: String) -> Bool { state.withLock { $0.claims[OnceKey(url.utf8)] == .filled } }

  /// Lets one task at a time request a start URL for its cookies.
  func claim(_ url: String, at now: Instant) -> Claim {
    let key = OnceKey(url.utf8)
    return state.withLock { state in
      if case .failed(_, let retryAt) = state.claims[key], retryAt <= now { state.claims[key] = nil }
      if let claim = state.claims[key] { return claim }
      state.claims[key] = .inProgress
      return .granted
    }
  }

  /// - Parameter outcome: the result that later claims get, or nil to let the next task claim the URL.
  func release(_ url: String, as outcome: Claim?) {
    let key = OnceKey(url.utf8)
    state.withLock { $0.claims[key] = outcome }
  }
}
