internal import Clockwork
internal import HTTP
internal import Loop
internal import Messages
internal import Net

/// The cookies of one crawl or listing on this node, for its tasks on all loops.
final class SharedCookieJar: CookieSource {
  enum Claim: Equatable {
    /// The caller requests the URL, and then calls `release`.
    case granted
    /// Another task is requesting the URL.
    case taken
    case filled
    /// The last request has failed, and no other is granted yet.
    case failed(String, until: Instant)
  }

  private struct State {
    let jar: CookieJar
    var hasReceived = false
    var isChanged = false
    /// By start URL.
    var claims: [OnceKey: Claim] = [:]
  }

  /// Servers refuse a header of more than 8 KiB, which a crawl reaches if each page sets a cookie of its own.
  private static let addedFieldBytes = 7 << 10

  let reserved = ReservedCookies()
  let openedPages = OpenedPages()
  private let state: Lock<State>
  private let fieldBytes: Int

  /// - Parameter jar: must not be used by anything else.
  init(_ jar: CookieJar) { (state, fieldBytes) = (Lock(State(jar: jar)), Self.addedFieldBytes + jar.byteCount) }

  /// Whether a response has set a cookie.
  var hasReceived: Bool { state.withLock { $0.hasReceived } }
  var byteCount: Int { state.withLock { $0.jar.byteCount } + reserved.byteCount }

  /// Whether a response has set a cookie since the last call.
  func takeChange() -> Bool { state.withLock { exchange(&$0.isChanged, with: false) } }

  func storeCookies(_ headers: HTTPHeaders, from place: @autoclosure () -> CookieOrigin) {
    guard headers.contains("set-cookie") else { return }
    let place = place()
    state.withLock {
      $0.jar.storeCookies(headers, from: place)
      ($0.hasReceived, $0.isChanged) = (true, true)
    }
  }

  /// Leaves out what does not fit: among cookies of one path, the newest.
  func cookieHeader(for place: @autoclosure () -> CookieOrigin) -> [UInt8]? {
    guard let field = state.withLock({ $0.jar.cookieHeader(for: place()) }) else { return nil }
    guard field.count > fieldBytes, let end = field[...fieldBytes].lastIndex(of: UInt8(ascii: ";")) else {
      return field
    }
    return Array(field[..<end])
  }

  func isFilled(from url: String) -> Bool { state.withLock { $0.claims[OnceKey(url.utf8)] == .filled } }

  /// Lets one task at a time request a start URL for its cookies.
  func claim(_ url: String, at now: Instant) -> Claim {
    let key = OnceKey(url.utf8)
    return state.withLock { state in
      if case .failed(_, let end) = state.claims[key], end <= now { state.claims[key] = nil }
      if let claim = state.claims[key] { return claim }
      state.claims[key] = .taken
      return .granted
    }
  }

  /// - Parameter outcome: nil grants the next claim.
  func release(_ url: String, as outcome: Claim?) {
    let key = OnceKey(url.utf8)
    state.withLock { $0.claims[key] = outcome }
  }
}
