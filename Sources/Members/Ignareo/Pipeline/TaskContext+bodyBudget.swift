internal import Net

extension TaskContext {
  /// Waits until the node's memory budget for bodies lets the share hold so many bytes. The wait does not count toward
  /// the attempt's timeout.
  func reserve(_ bytes: Int, in share: BodyReservation) async throws {
    guard !share.tryResize(bytes) else { return }
    run.shared.noteHeld(true)
    defer { run.shared.noteHeld(false) }
    repeat { try await sleep(Limits.roomLook) } while !share.tryResize(bytes)
  }

  /// The same for a body that does not come from the client. Nil if the client would not count it either.
  func reserveBody(_ bytes: Int) async throws -> BodyReservation? {
    guard bytes >= ClientLimits.budgetStepBytes, let budget = runner.client.configuration.bodyBudget else { return nil }
    let share = BodyReservation(of: budget)
    try await reserve(bytes, in: share)
    return share
  }
}
