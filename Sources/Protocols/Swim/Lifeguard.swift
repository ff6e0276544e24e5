extension Swim {
  /// The extensions to SWIM that keep a slow member from falsely suspecting healthy ones.
  ///
  /// Each can be disabled to measure its benefit; a real cluster should use all of them. The first three come from the
  /// Lifeguard paper (Dadgar, Phillips, Currey, section IV), and the last is specific to this implementation.
  package struct Lifeguard: OptionSet, Hashable, Sendable {
    package let rawValue: UInt8
    package init(rawValue: UInt8) { self.rawValue = rawValue }

    /// Local Health Aware Probe, which memberlist calls awareness. A member that misses acks, or the nacks of the
    /// members that relay its indirect probes, may itself be slow. It raises its local health multiplier and probes
    /// more slowly.
    package static let awareness = Lifeguard(rawValue: 1)
    /// Local Health Aware Suspicion: a suspicion that no other member confirms has a longer timeout.
    package static let suspicion = Lifeguard(rawValue: 2)
    /// Buddy System: a suspect is notified of the suspicion directly with the next ping, not only by gossip.
    package static let buddy = Lifeguard(rawValue: 4)
    /// Stall compensation: time during which this process was not running does not count toward timeouts. See
    /// `StallClock`.
    package static let stallCompensation = Lifeguard(rawValue: 8)

    /// The extensions that the paper describes and memberlist implements.
    package static let paper: Lifeguard = [.awareness, .suspicion, .buddy]
    package static let all: Lifeguard = [.awareness, .suspicion, .buddy, .stallCompensation]
    /// Plain SWIM, without extensions.
    package static let none: Lifeguard = []
  }
}
