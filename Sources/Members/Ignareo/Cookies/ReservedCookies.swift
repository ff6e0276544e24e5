internal import HTTP
internal import Loop
internal import Net

/// The `LocaleChoice` cookies of a crawl on this node. Only a page that cannot be read without them gets them, as on a
/// site whose visitors must choose a country first.
final class ReservedCookies: Sendable {
  /// Whether the site has such pages.
  enum Need { case unlikely, possible, proven }

  private struct State {
    let jar = CookieJar()
    var isEmpty = true
    var isProven = false
    var failedProbes = 0
  }

  /// Such a site shows it right after the choice. Any other pays for each probe with a request.
  private static let probeLimit = 8

  private let state = Lock(State())

  var byteCount: Int { state.withLock { $0.jar.byteCount } }
  var cookies: [StoredCookie] { state.withLock { $0.jar.cookies } }

  var need: Need {
    state.withLock { $0.isProven ? .proven : $0.isEmpty || $0.failedProbes >= Self.probeLimit ? .unlikely : .possible }
  }

  func take(_ headers: HTTPHeaders, from place: CookiePlace) {
    state.withLock {
      $0.jar.take(headers, from: place)
      $0.isEmpty = false
    }
  }

  /// - Parameter helped: the page opened with the cookies.
  func recordProbe(helped: Bool) {
    state.withLock { if helped { $0.isProven = true } else { $0.failedProbes += 1 } }
  }
}
