internal import Clockwork
internal import Loop

/// Limits how much CPU-heavy work tasks do in one turn (iteration) of an event loop. Once the turn's budget is spent,
/// further work waits for the next turn.
///
/// Without this limit, many responses that arrive together could block the loop for so long that the node stops
/// responding and the cluster declares it dead.
///
/// Guarded by: the loop's thread.
final class ComputeBudget: @unchecked Sendable {
  private let loop: EventLoop
  /// The loop's cached time, which identifies the turn that `spent` refers to.
  private var turn = Instant.zero
  private var spent = Duration.zero

  init(_ loop: EventLoop) { self.loop = loop }

  /// Whether the budget of the current turn is used up.
  var isExhausted: Bool { turn == loop.now && spent >= Limits.flowTimeSlice }

  /// Runs `body` and charges its duration to the current turn.
  func compute<Result>(_ body: () -> Result) -> Result {
    loop.assertCurrent()
    if turn != loop.now {
      turn = loop.now
      spent = .zero
    }
    let begin = MonotonicClock.now
    defer { spent += MonotonicClock.now - begin }
    return body()
  }
}

extension TaskContext {
  /// Runs a long computation on the event loop's background thread, or inline if that thread could not be started.
  func offLoop<Value: Sendable>(_ work: @escaping @Sendable () throws -> Value) async throws -> Value {
    guard let thread = runner.backgroundThread else { return try work() }
    return try await thread.perform(on: runner.loop, work)
  }

  /// Waits for a later turn of the event loop if the current turn's budget is used up.
  func yieldIfTurnIsSpent() async throws {
    while runner.computeBudget.isExhausted { try await sleep(.zero) }
  }
}
