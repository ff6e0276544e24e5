package import Clockwork

/// Tracks the requests to add tasks that a queue has refused or accepted since the coordinator started.
package struct QueueBackpressure: Sendable {
  /// How long a refused request is expected to be retried. This is several times the longest `Retry-After` of a
  /// refusal.
  private static let retryWindow = Duration.seconds(60)

  /// The number of requests refused for lack of storage space, or because the queue had too many unfinished segments
  /// (the batches that make up a queue).
  package private(set) var refusals = 0
  package private(set) var acceptedAt: Instant?
  private var refused: (request: Footprint, at: Instant)?

  package init() {}

  package mutating func recordAcceptance(at now: Instant) {
    acceptedAt = now
    refused = nil
  }

  /// - Parameter request: the storage size of the part of the request that was read.
  package mutating func recordRefusal(of request: Footprint, at now: Instant) {
    refusals += 1
    refused = (request, now)
  }

  /// Whether a producer is probably waiting to retry a refused request.
  package func isRefusing(at now: Instant) -> Bool { refused.map { now - $0.at < Self.retryWindow } ?? false }

  /// The storage size that the next request is expected to need. After a recent refusal this is the size of the refused
  /// request, because the producer will retry it, and space for a single task may not be enough.
  package func expectedRequest(at now: Instant) -> Footprint {
    let smallest = Footprint(task: [])
    guard let refused, isRefusing(at: now), refused.request.total > smallest.total else {
      return smallest
    }
    return refused.request
  }
}
