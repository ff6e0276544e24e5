/// The offset of a node's wall clock from this process's (node minus local), estimated as in NTP from one `GET /status`
/// request and its response. A coordinator measures it for each node (a member that runs its tasks), to warn operators
/// of unsynchronized clocks.
package struct ClockOffset: Equatable, Sendable {
  private static let tolerance = Duration.seconds(1)

  package let offset: Duration
  /// The request's round-trip time. The node read its clock at some point during the round trip, so `offset` is off by
  /// at most `roundTrip / 2`.
  let roundTrip: Duration

  /// Estimates the offset, assuming that the node read its clock halfway through the round trip.
  ///
  /// - Parameters:
  ///   - nodeMicroseconds: the wall clock time in the node's response.
  ///   - ownMicroseconds: this process's wall clock time when the response arrived.
  init(nodeMicroseconds: Int64, ownMicroseconds: Int64, roundTrip: Duration) {
    offset = .microseconds(nodeMicroseconds - ownMicroseconds) + roundTrip / 2
    self.roundTrip = roundTrip
  }

  /// A phrase such as "12.0 s behind" or "3.5 s ahead of", which the caller completes with the name of the local clock.
  /// Nil if the offset is within `tolerance` plus the round-trip time.
  package var discrepancy: String? {
    guard Self.magnitude(offset) > Self.tolerance + roundTrip else { return nil }
    let tenths = (Self.magnitude(offset) + .milliseconds(50)) / .milliseconds(100)
    return "\(Int(tenths) / 10).\(Int(tenths) % 10) s \(offset < .zero ? "behind" : "ahead of")"
  }

  /// Returns whether the two offsets differ by no more than the sum of their error bounds, plus 10 ms of slack.
  func agrees(with other: ClockOffset) -> Bool {
    Self.magnitude(offset - other.offset) <= (roundTrip + other.roundTrip) / 2 + .milliseconds(10)
  }

  private static func magnitude(_ duration: Duration) -> Duration { max(duration, .zero - duration) }
}

/// NTP's clock filter (RFC 5905, section 10). Among the recent samples, it selects the one with the shortest round
/// trip, because queueing delays have distorted that sample the least.
struct ClockFilter: Sendable {
  private static let maxSamples = 8

  private var samples: [ClockOffset] = []

  var best: ClockOffset? { samples.min { $0.roundTrip < $1.roundTrip } }

  /// Adds a sample, and discards the older samples that do not agree with it. Such a disagreement means that the node's
  /// clock or the local clock was stepped between the samples.
  mutating func add(_ sample: ClockOffset) {
    if samples.count == Self.maxSamples { samples.removeFirst() }
    samples.removeAll { !sample.agrees(with: $0) }
    samples.append(sample)
  }
}
