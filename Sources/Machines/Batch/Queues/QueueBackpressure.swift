package import Clockwork

/// A queue's refused and accepted additions since the coordinator started.
package struct QueueBackpressure: Sendable {
  /// Several times the longest `Retry-After` of a refusal.
  private static let retryWindow = Duration.seconds(60)

  /// Additions that were refused for lack of space or segments.
  package private(set) var refusals = 0
  package private(set) var acceptedAt: Instant?
  private var refused: (request: Footprint, at: Instant)?

  package init() {}

  package mutating func recordAcceptance(at now: Instant) {
    acceptedAt = now
    refused = nil
  }

  /// - Parameter request: as much of it as was read.
  package mutating func recordRefusal(of request: Footprint, at now: Instant) {
    refusals += 1
    refused = (request, now)
  }

  /// The storage may have space for one task and not for a producer's whole request, which it will repeat.
  package func expectedRequest(at now: Instant) -> Footprint {
    let smallest = Footprint(task: [])
    guard let refused, now - refused.at < Self.retryWindow, refused.request.total > smallest.total else {
      return smallest
    }
    return refused.request
  }
}
