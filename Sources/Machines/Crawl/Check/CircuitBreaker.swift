/// Keeps one site from delaying a link check: after a 429 or a few timeouts, it gets no more requests.
package struct CircuitBreaker: Equatable, Sendable {
  package enum Admission: Equatable, Sendable {
    /// The caller sends its request, and then calls `finish`.
    case granted
    /// Ask again later.
    case busy
    case refused(cause: String)
  }

  package enum Outcome: Sendable { case rateLimited, noResponse, other }

  package private(set) var inFlight = 0
  private var timeouts = 0
  private var isRateLimited = false

  package init() {}

  /// Why the site gets no more requests, or nil while it does.
  package var cause: String? {
    if isRateLimited { return "the site responded 429 to another link" }
    return timeouts < CrawlLimits.otherSiteRequests ? nil : "\(timeouts) other links to the site got no response"
  }

  /// Decides whether a request may start. Each request in flight counts as a possible timeout. That keeps a request
  /// from starting just before the last timeout, which would double the delay.
  package mutating func admit() -> Admission {
    if let cause { return .refused(cause: cause) }
    guard inFlight + timeouts < CrawlLimits.otherSiteRequests else { return .busy }
    inFlight += 1
    return .granted
  }

  package mutating func finish(_ outcome: Outcome) {
    inFlight -= 1
    switch outcome {
    case .rateLimited: isRateLimited = true
    case .noResponse: timeouts += 1
    case .other: break
    }
  }
}
