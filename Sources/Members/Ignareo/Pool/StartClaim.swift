internal import Synchronization

/// Decides between the start of an attempt on one thread and its hand-back on another: exactly one of them succeeds.
final class StartClaim: Sendable {
  private enum State: UInt8, AtomicRepresentable {
    case open, started, withdrawn
  }

  private let state = Atomic(State.open)

  /// False if the attempt was withdrawn: it must not start.
  func start() -> Bool { settle(as: .started) }

  /// False if the attempt has started: it must run to its end.
  func withdraw() -> Bool { settle(as: .withdrawn) }

  private func settle(as outcome: State) -> Bool {
    let (isExchanged, found) = state.compareExchange(expected: .open, desired: outcome, ordering: .relaxed)
    return isExchanged || found == outcome
  }
}
