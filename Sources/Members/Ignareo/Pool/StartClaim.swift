internal import Synchronization

/// Resolves the race between starting an attempt on one thread and withdrawing it on another (to return the task to its
/// coordinator). Exactly one of the two succeeds.
final class StartClaim: Sendable {
  private enum State: UInt8, AtomicRepresentable {
    case open, started, withdrawn
  }

  private let state = Atomic(State.open)

  /// Returns false if the attempt was already withdrawn, in which case it must not start.
  func start() -> Bool { settle(as: .started) }

  /// Returns false if the attempt has already started, in which case it must run to its end.
  func withdraw() -> Bool { settle(as: .withdrawn) }

  private func settle(as outcome: State) -> Bool {
    let (isExchanged, current) = state.compareExchange(expected: .open, desired: outcome, ordering: .relaxed)
    return isExchanged || current == outcome
  }
}
