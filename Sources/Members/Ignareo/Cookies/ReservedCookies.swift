internal import Crawl
internal import HTTP
internal import Loop
internal import Net

/// The language, currency and similar cookies that a crawl has received on this node, held in reserve.
///
/// A site sets such a locale cookie (a `LocaleChoice`) when a visitor follows a link such as `?lang=fr`. In the crawl's
/// shared jar, it would turn all later pages French, so it is stored here instead. But some sites show nothing until
/// the visitor has chosen, for example, a country. So if a page fails to load, it is requested again with these
/// cookies. That second request is called a probe.
///
/// A task is marked if its page was reachable only through such a link. Its mark (`ChoiceMark`) lists the cookies that
/// the link set, and the task sends them from its first request.
final class ReservedCookies: Sendable {
  /// How likely it is that the site has pages that require these cookies. It is `proven` once a probe has succeeded,
  /// and `possible` while few probes have failed.
  enum Need { case unlikely, possible, proven }

  /// The first value of a locale cookie that an unmarked task received, and whether other values followed.
  private struct ObservedCookie {
    let choice: LocaleChoice
    let domain: [UInt8]
    var hasOtherValues = false
  }

  private struct State {
    let jar = CookieJar()
    var isEmpty = true
    /// Whether a probe has succeeded.
    var isProven = false
    /// The number of failed probes of unmarked tasks.
    var failedProbes = 0
    /// The number of failed probes of marked tasks. They have their own count because they run last, when dead links
    /// may already have raised `failedProbes` to its limit.
    var failedMarkedProbes = 0
    var observedCookies: [ObservedCookie] = []
  }

  /// The number of failed probes after which probing stops. It is small because a site that requires the cookies shows
  /// that within the first few probes, and on any other site each probe is a wasted request.
  private static let maxFailedProbes = 8
  private static let maxObservedCookies = 64

  private let state = Lock(State())

  var byteCount: Int { state.withLock { $0.jar.byteCount } }
  var cookies: [StoredCookie] { state.withLock { $0.jar.cookies } }

  /// Estimates whether a task needs these cookies.
  ///
  /// - Parameter mark: the locale cookies that the task already sends. If they include all cookies stored here, a probe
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
      return (isMarked ? state.failedMarkedProbes : state.failedProbes) < Self.maxFailedProbes ? .possible : .unlikely
    }
  }

  func storeCookies(_ headers: HTTPHeaders, from origin: CookieOrigin) {
    state.withLock {
      $0.jar.storeCookies(headers, from: origin)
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

  /// Records a value that `domain` has set for a locale cookie, for `hasSeveralValues`.
  func recordValue(of choice: LocaleChoice, domain: [UInt8]) {
    state.withLock { state in
      if let index = state.observedCookies.firstIndex(where: { $0.choice.name == choice.name && $0.domain == domain }) {
        if state.observedCookies[index].choice.code != choice.code {
          state.observedCookies[index].hasOtherValues = true
        }
      } else if state.observedCookies.count < Self.maxObservedCookies {
        state.observedCookies.append(ObservedCookie(choice: choice, domain: domain))
      }
    }
  }

  /// Whether `host` has set the named cookie to different values, in which case none of the values is its default.
  /// Cookies of the same name from the crawl's other hosts do not count.
  func hasSeveralValues(of name: ArraySlice<UInt8>, at host: String) -> Bool {
    let domains = state.withLock {
      $0.observedCookies.filter { $0.hasOtherValues && $0.choice.name == name }.map(\.domain)
    }
    return domains.contains { ".\(host)".hasSuffix(".\(String(decoding: $0, as: UTF8.self))") }
  }
}
