internal import Loop

/// A weighted semaphore that tasks on any event loop can share. Waiters are served in FIFO order, so large requests do
/// not starve.
final class FairSemaphore: Sendable {
  private struct Waiter {
    let amount: Int
    let continuation: UnsafeContinuation<Void, any Error>
  }

  private struct State {
    var available: Int
    /// The ticket numbers that have yet to be served, in order. A ticket that is missing from `waiters` was cancelled.
    var tickets = 0..<0
    var waiters: [Int: Waiter] = [:]
  }

  private let capacity: Int
  private let state: Lock<State>

  init(_ capacity: Int) {
    self.capacity = capacity
    state = Lock(State(available: capacity))
  }

  /// An acquired amount, which is returned to the semaphore when this object is deinitialized.
  final class Permit: Sendable {
    private let semaphore: FairSemaphore
    private let amount: Int

    fileprivate init(_ amount: Int, of semaphore: FairSemaphore) {
      self.amount = amount
      self.semaphore = semaphore
    }

    deinit { semaphore.update { $0.available += amount } }
  }

  /// Acquires `amount` without waiting. Returns nil if the caller would have to wait.
  func tryAcquire(_ amount: Int) -> Permit? {
    let isGranted = state.withLock { state in
      guard state.waiters.isEmpty, state.available >= amount else { return false }
      state.available -= amount
      return true
    }
    return isGranted ? Permit(amount, of: self) : nil
  }

  /// Waits until `amount` is available. The wait has no timeout of its own, and ends when the calling task is
  /// cancelled. An amount above the capacity is clamped to the capacity.
  func acquire(_ amount: Int) async throws -> Permit {
    let amount = min(amount, capacity)
    if let permit = tryAcquire(amount) { return permit }
    let ticket = Lock<Int?>(nil)
    try await withTaskCancellationHandler {
      try await withUnsafeThrowingContinuation { (continuation: UnsafeContinuation<Void, any Error>) in
        var isCancelled = false
        update { state in
          // Checked under the lock, so that a later cancellation finds the waiter.
          isCancelled = Task.isCancelled
          guard !isCancelled else { return }
          let number = state.tickets.upperBound
          ticket.withLock { $0 = number }
          state.tickets = state.tickets.lowerBound..<number + 1
          state.waiters[number] = Waiter(amount: amount, continuation: continuation)
        }
        if isCancelled { continuation.resume(throwing: CancellationError()) }
      }
    } onCancel: {
      var waiter: Waiter?
      update { state in waiter = ticket.withLock { $0 }.flatMap { state.waiters.removeValue(forKey: $0) } }
      waiter?.continuation.resume(throwing: CancellationError())
    }
    return Permit(amount, of: self)
  }

  /// Applies a change, then resumes waiters in order for as long as their amounts are available.
  private func update(_ change: (inout State) -> Void) {
    var granted: [Waiter] = []
    state.withLock { state in
      change(&state)
      // A cancelled ticket has no waiter. Its amount counts as 0, so the loop skips that ticket.
      while let ticket = state.tickets.first, state.waiters[ticket]?.amount ?? 0 <= state.available {
        state.tickets.removeFirst()
        guard let waiter = state.waiters.removeValue(forKey: ticket) else { continue }
        state.available -= waiter.amount
        granted.append(waiter)
      }
    }
    for waiter in granted { waiter.continuation.resume() }
  }
}
