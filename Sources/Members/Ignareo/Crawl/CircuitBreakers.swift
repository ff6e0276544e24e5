internal import Crawl
internal import Loop

/// A node's circuit breakers for link checks, one per batch and origin, shared by all event loops. A breaker stops
/// requests to a site after a 429 or a few timeouts, so that the site does not delay the whole check.
final class CircuitBreakers: Sendable {
  struct Key: Hashable, Sendable {
    /// The hash that identifies the batch (`TaskPass.group`).
    let batch: Int
    let origin: String
  }

  /// Above this number of breakers, those without a request in flight are evicted. Their sites then get a few more
  /// requests.
  private static let capacity = 10_000

  private let breakers = Lock<[Key: CircuitBreaker]>([:])

  func admit(_ key: Key) -> CircuitBreaker.Admission {
    breakers.withLock { $0[key, default: CircuitBreaker()].admit() }
  }

  /// Records the outcome of a request.
  ///
  /// - Returns: the breaker's `cause`, the reason why it stops requests, if any.
  @discardableResult
  func finish(_ key: Key, _ outcome: CircuitBreaker.Outcome) -> String? {
    breakers.withLock { breakers in
      breakers[key]?.finish(outcome)
      let breaker = breakers[key]
      // A breaker that is back in its initial state need not be stored.
      if breaker == CircuitBreaker() { breakers[key] = nil }
      // Only a 429 or a timeout leaves a breaker stored after its requests end, so other outcomes skip the check.
      if outcome != .other, breakers.count > Self.capacity { breakers = breakers.filter { $0.value.inFlight > 0 } }
      return breaker?.cause
    }
  }
}
