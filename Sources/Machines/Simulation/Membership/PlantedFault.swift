import Clockwork

/// Bugs that tests inject into the membership simulation, to prove that the checkers detect them. No scenario can cause
/// this behavior in the production state machine.
package enum PlantedFault: Sendable, Hashable {
  /// Member 1 sends each datagram forty times.
  case chatter
  /// Member 1 is reset to its state of ten seconds earlier, as if a VM snapshot were restored.
  case rollback
}

extension MembershipWorld {
  /// Injects `PlantedFault.rollback`: saves member 1's state at 5 s, and restores it at 15 s.
  mutating func plantRollback() {
    guard fault == .rollback else { return }
    switch now {
    case .zero + .seconds(5): snapshot = nodes[1].machine
    case .zero + .seconds(15):
      guard let snapshot else { return }
      nodes[1].machine = snapshot
      wake(1, at: nodes[1].clock.reading(at: now))
    default: break
    }
  }
}
