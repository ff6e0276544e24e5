internal import Crawl
internal import HTTP
internal import Loop
internal import Net

/// The `LocaleChoice` cookies of a crawl on this node. Only a page that cannot be read without them gets them, as on a
/// site whose visitors must choose a country first.
final class ReservedCookies: Sendable {
  /// Whether the site has such pages.
  enum Need { case unlikely, possible, proven }

  /// The first value of a cookie that a task without a `ChoiceMark` has received.
  private struct Offer {
    let choice: LocaleChoice
    let domain: [UInt8]
    var hasOtherValues = false
  }

  private struct State {
    let jar = CookieJar()
    var isEmpty = true
    var isProven = false
    var failedProbes = 0
    /// Marked tasks run last, when dead links may have used up the probes of the others.
    var failedMarkedProbes = 0
    var offers: [Offer] = []
  }

  /// Such a site shows it right after the choice. Any other pays for each probe with a request.
  private static let probeLimit = 8
  private static let offerLimit = 64

  private let state = Lock(State())

  var byteCount: Int { state.withLock { $0.jar.byteCount } }
  var cookies: [StoredCookie] { state.withLock { $0.jar.cookies } }

  /// - Parameter mark: what the task sends already, which a second request would only repeat.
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

  /// - Parameter helped: the page opened with the cookies.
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

  /// If so, none of the values is the default. The crawl's other hosts have their own cookies of that name.
  func hasSeveralValues(of name: ArraySlice<UInt8>, at host: String) -> Bool {
    let domains = state.withLock { $0.offers.filter { $0.hasOtherValues && $0.choice.name == name }.map(\.domain) }
    return domains.contains { ".\(host)".hasSuffix(".\(String(decoding: $0, as: UTF8.self))") }
  }
}
