extension Swim {
  /// The extensions to SWIM that keep a slow member from falsely suspecting healthy ones.
  ///
  /// Each can be disabled to measure its benefit; a real cluster should use all of them. `awareness`, `suspicion` and
  /// `buddy` come from the Lifeguard paper (Dadgar, Phillips, Currey, section IV). `stallCompensation` is specific to
  /// this implementation.
  package struct Lifeguard: OptionSet, Hashable, Sendable {
    package let rawValue: UInt8
    package init(rawValue: UInt8) { self.rawValue = rawValue }

    /// Local Health Aware Probe, which memberlist calls awareness. A member expects acks to its pings. If it asks other
    /// members to ping a target for it (an indirect probe) and that fails, it expects negative acks (nacks) from them.
    /// If those do not arrive, the member may itself be slow, so it raises its local health multiplier and probes more
    /// slowly.
    package static let awareness = Lifeguard(rawValue: 1)
    /// Local Health Aware Suspicion: a suspicion that no other member confirms has a longer timeout.
    package static let suspicion = Lifeguard(rawValue: 2)
    /// Buddy System: the suspect message is sent directly to the suspect, not only gossiped. It is sent when a probe of
    /// the suspect fails, and again with each ping that probes it.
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
