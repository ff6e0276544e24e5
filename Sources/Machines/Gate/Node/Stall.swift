import Messages

/// A time in which a node did not run. Its coordinators see the same as in a network outage.
package struct Stall: Sendable, Equatable {
  /// The part in which the process was stopped or starved, as in a paused container. The node's timers count it.
  package let frozen: Duration
  /// The part in which the machine was suspended. The node's timers do not count it.
  package let suspended: Duration

  package init(frozen: Duration = .zero, suspended: Duration = .zero) {
    self.frozen = frozen
    self.suspended = suspended
  }

  package var length: Duration { frozen + suspended }

  /// The stall as a coordinator on the same machine saw it. It was suspended too.
  package var onSameMachine: Stall { Stall(frozen: frozen) }

  /// A longer stall ends the node's tasks. `GraceLimits.noticeTime` is not added, because the cable may have been cut
  /// that long before the stall. One second is, because a stall is measured from the node's last tick.
  package static func limit(grace: Duration) -> Duration { max(grace, GraceLimits.probation) + .seconds(1) }
}
