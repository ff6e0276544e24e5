internal import Net

/// Reservations in the node's memory budget for response bodies.
extension TaskContext {
  /// Waits until the memory budget allows the reservation to grow to `bytes`. The wait does not count toward the
  /// attempt's timeout.
  func reserve(_ bytes: Int, in reservation: BodyReservation) async throws {
    guard !reservation.tryResize(bytes) else { return }
    run.shared.setTimeoutPaused(true)
    defer { run.shared.setTimeoutPaused(false) }
    repeat { try await sleep(Limits.bodyBudgetPollInterval) } while !reservation.tryResize(bytes)
  }

  /// Reserves memory for a body that does not come from the HTTP client, such as a cached body. Returns nil if there is
  /// no budget, or if the body is so small that the client would not count it either.
  func reserveBody(_ bytes: Int) async throws -> BodyReservation? {
    guard bytes >= ClientLimits.budgetStepBytes, let budget = runner.client.configuration.bodyBudget else { return nil }
    let reservation = BodyReservation(of: budget)
    try await reserve(bytes, in: reservation)
    return reservation
  }
}
