internal import Crawl
internal import Loop

/// The `CircuitBreaker`s of a node, which all its loops share.
final class CircuitBreakers: Sendable {
  struct Key: Hashable, Sendable {
    /// `TaskPass.group`.
    let batch: Int
    let origin: String
  }

  /// Beyond so many, those without a request in flight are forgotten, which costs their sites a few more requests.
  private static let capacity = 10_000

  private let breakers = Lock<[Key: CircuitBreaker]>([:])

  func admit(_ key: Key) -> CircuitBreaker.Admission {
    breakers.withLock { $0[key, default: CircuitBreaker()].admit() }
  }

  /// - Returns: the breaker's `cause`.
  @discardableResult
  func finish(_ key: Key, _ outcome: CircuitBreaker.Outcome) -> String? {
    breakers.withLock { breakers in
      breakers[key]?.finish(outcome)
      let breaker = breakers[key]
      if breaker == CircuitBreaker() { breakers[key] = nil }
      if outcome != .other, breakers.count > Self.capacity { breakers = breakers.filter { $0.value.inFlight > 0 } }
      return breaker?.cause
    }
  }
}
