internal import Crawl
internal import HTTP
internal import Loop
internal import Net

/// The locale cookies that a crawl has received on this node. A site sets such a cookie (a `LocaleChoice`) when a
/// visitor follows a link such as `?lang=fr`. They are kept out of the shared jar, and sent only for pages that cannot
/// be read without them, as on a site whose visitors must choose a country first.
///
/// A probe is a second request for a failed page, with these cookies. A marked task carries a `ChoiceMark`, because its
/// page was reachable only through a locale choice.
final class ReservedCookies: Sendable {
  /// How likely it is that the site has pages that require these cookies.
  enum Need { case unlikely, possible, proven }

  /// The first value of a locale cookie that an unmarked task received, and whether other values followed.
  private struct Offer {
    let choice: LocaleChoice
    let domain: [UInt8]
    var hasOtherValues = false
  }

  private struct State {
    let jar = CookieJar()
    var isEmpty = true
    /// Whether a probe has succeeded.
    var isProven = false
    var failedProbes = 0
    /// Counted separately because marked tasks run last, when dead links may have used up the probes of unmarked tasks.
    var failedMarkedProbes = 0
    var offers: [Offer] = []
  }

  /// The maximum number of failed probes. It is small because a site that requires the cookies reveals that right after
  /// the choice, and each probe costs any other site an extra request.
  private static let probeLimit = 8
  private static let offerLimit = 64

  private let state = Lock(State())

  var byteCount: Int { state.withLock { $0.jar.byteCount } }
  var cookies: [StoredCookie] { state.withLock { $0.jar.cookies } }

  /// - Parameter mark: the locale cookies that the task already sends. If they include all reserved cookies, a probe
  ///   would only repeat the request.
  func need(isMarked: Bool, sending mark: ChoiceMark?) -> Need {
    state.withLock { state in
      if state.isEmpty { return .unlikely }
      if let sent = mark?.choices,
        state.jar.cookies.allSatisfy({
          LocaleChoice(name: $0.name, value: $0.value, path: $0.path[...]).map(sent.contains) == true
        })
      {
        return .unlikely
      }
      if state.isProven { return .proven }
      return (isMarked ? state.failedMarkedProbes : state.failedProbes) < Self.probeLimit ? .possible : .unlikely
    }
  }

  func take(_ headers: HTTPHeaders, from place: CookieOrigin) {
    state.withLock {
      $0.jar.storeCookies(headers, from: place)
      $0.isEmpty = false
    }
  }

  /// - Parameter helped: whether the page loaded with the cookies.
  func recordProbe(helped: Bool, isMarked: Bool) {
    state.withLock { state in
      if helped {
        state.isProven = true
      } else if isMarked {
        state.failedMarkedProbes += 1
      } else {
        state.failedProbes += 1
      }
    }
  }

  func recordOffer(of choice: LocaleChoice, domain: [UInt8]) {
    state.withLock { state in
      if let index = state.offers.firstIndex(where: { $0.choice.name == choice.name && $0.domain == domain }) {
        if state.offers[index].choice.code != choice.code { state.offers[index].hasOtherValues = true }
      } else if state.offers.count < Self.offerLimit {
        state.offers.append(Offer(choice: choice, domain: domain))
      }
    }
  }

  /// Whether `host` has set the named cookie to different values, in which case none of the values is its default.
  /// Cookies of the same name from the crawl's other hosts do not count.
  func hasSeveralValues(of name: ArraySlice<UInt8>, at host: String) -> Bool {
    let domains = state.withLock { $0.offers.filter { $0.hasOtherValues && $0.choice.name == name }.map(\.domain) }
    return domains.contains { ".\(host)".hasSuffix(".\(String(decoding: $0, as: UTF8.self))") }
  }
}
