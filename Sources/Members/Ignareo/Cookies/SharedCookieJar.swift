internal import HTTP
internal import Loop
internal import Messages
internal import Net

/// The cookies of one crawl or listing on this node, for its tasks on all loops.
final class SharedCookieJar: CookieSource {
  enum Claim {
    /// The caller requests the URL, and then calls `release`.
    case granted
    /// Another task is requesting the URL.
    case taken
    case filled
  }

  private struct State {
    let jar: CookieJar
    var hasReceived = false
    /// By start URL: `taken` or `filled`.
    var claims: [OnceKey: Claim] = [:]
  }

  private let state: Lock<State>

  /// - Parameter jar: must not be used by anything else.
  init(_ jar: CookieJar) { state = Lock(State(jar: jar)) }

  /// Whether a response has set a cookie.
  var hasReceived: Bool { state.withLock { $0.hasReceived } }
  var byteCount: Int { state.withLock { $0.jar.byteCount } }

  func take(_ headers: HTTPHeaders, from place: @autoclosure () -> CookiePlace) {
    guard headers.contains("set-cookie") else { return }
    let place = place()
    state.withLock {
      $0.jar.take(headers, from: place)
      $0.hasReceived = true
    }
  }

  func field(for place: @autoclosure () -> CookiePlace) -> [UInt8]? { state.withLock { $0.jar.field(for: place()) } }

  func isFilled(from url: String) -> Bool { state.withLock { $0.claims[OnceKey(url.utf8)] == .filled } }

  /// Lets one task at a time request a start URL for its cookies.
  func claim(_ url: String) -> Claim {
    let key = OnceKey(url.utf8)
    return state.withLock { state in
      if let claim = state.claims[key] { return claim }
      state.claims[key] = .taken
      return .granted
    }
  }

  func release(_ url: String, isFilled: Bool) {
    let key = OnceKey(url.utf8)
    state.withLock { $0.claims[key] = isFilled ? .filled : nil }
  }
}
