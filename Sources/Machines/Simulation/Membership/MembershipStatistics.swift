/// Statistics of one run of the membership (SWIM gossip) simulation. Byte counts exclude UDP, TCP and IP headers.
package struct MembershipStatistics: Sendable, Equatable {
  /// False positives: running members that were declared dead, counted once per observer. A member is afflicted if an
  /// injected fault has affected it, and healthy if not.
  package struct Deaths: Sendable, Equatable {
    /// Both the member and the observer were healthy.
    package var ofHealthyAtHealthy = 0
    /// The member was healthy, and the observer was afflicted.
    package var ofHealthyAtAfflicted = 0
    /// The member was afflicted: it had been paused, had crashed earlier, or had been partitioned.
    package var ofAfflicted = 0
  }

  /// Traffic per member per second, since the scenario's `measure` step or, without one, since the start.
  package struct Load: Sendable, Equatable {
    package let seconds: Double
    package let datagrams: Double
    /// The datagram rate of the member that sent the most.
    package let busiestDatagrams: Double
    package let datagramBytes: Double
    package let streamBytes: Double
  }

  /// How long the other members took to notice an event.
  package struct DetectionTimes: Sendable, Equatable {
    package let observers: Int
    package let first: Duration
    package let median: Duration
    package let last: Duration

    /// Returns nil if no member noticed the event.
    init?(_ times: [Duration]) {
      let sorted = times.sorted()
      guard let first = sorted.first, let last = sorted.last else { return nil }
      observers = sorted.count
      self.first = first
      median = sorted[sorted.count / 2]
      self.last = last
    }
  }

  package let datagrams: Int
  package let bytes: Int
  package let suspicions: Int
  /// How many times an observer was checked for having detected a crash by the deadline. If this is 0, the run proves
  /// nothing about crash detection.
  package let crashChecks: Int
  package let deaths: Deaths
  package let load: Load
  /// The detection times of each crash that at least one member noticed.
  package let detections: [DetectionTimes]
  /// The propagation times of each change to a member's metadata.
  package let metaUpdates: [DetectionTimes]
}
