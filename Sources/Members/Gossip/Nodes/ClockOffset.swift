/// A node's wall clock minus this process's, measured by a poll as NTP does it.
package struct ClockOffset: Equatable, Sendable {
  private static let tolerance = Duration.seconds(1)

  package let offset: Duration
  /// The node read its clock at some time within it, so the offset is wrong by half of it at most.
  let roundTrip: Duration

  /// - Parameters:
  ///   - nodeMicroseconds: the clock in the node's response.
  ///   - ownMicroseconds: this process's clock when the response arrived.
  init(nodeMicroseconds: Int64, ownMicroseconds: Int64, roundTrip: Duration) {
    (offset, self.roundTrip) = (.microseconds(nodeMicroseconds - ownMicroseconds) + roundTrip / 2, roundTrip)
  }

  /// Such as "12.0 s behind"; nil if the clocks agree well enough.
  package var discrepancy: String? {
    guard Self.magnitude(offset) > Self.tolerance + roundTrip else { return nil }
    let tenths = (Self.magnitude(offset) + .milliseconds(50)) / .milliseconds(100)
    return "\(Int(tenths) / 10).\(Int(tenths) % 10) s \(offset < .zero ? "behind" : "ahead of")"
  }

  /// Whether both can be measurements of the same offset.
  func agrees(with other: ClockOffset) -> Bool {
    Self.magnitude(offset - other.offset) <= (roundTrip + other.roundTrip) / 2 + .milliseconds(10)
  }

  private static func magnitude(_ duration: Duration) -> Duration { max(duration, .zero - duration) }
}

/// Chooses the quickest of the recent polls, which queueing has distorted least (RFC 5905, section 10).
struct ClockFilter: Sendable {
  private static let sampleLimit = 8

  private var samples: [ClockOffset] = []

  var best: ClockOffset? { samples.min { $0.roundTrip < $1.roundTrip } }

  /// Samples that contradict the new one are from before a clock was set.
  mutating func add(_ sample: ClockOffset) {
    if samples.count == Self.sampleLimit { samples.removeFirst() }
    samples.removeAll { !sample.agrees(with: $0) }
    samples.append(sample)
  }
}
