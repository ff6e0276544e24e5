import Clockwork
import Loop
import Testing

@testable import Ignareo

@Suite("Sharing an event loop among CPU-bound tasks", .timeLimit(.minutes(1)))
struct ComputeBudgetTests {
  @Test("each long computation runs in its own event loop iteration")
  func turns() async throws {
    let turns = try await TaskContext.run { context in
      let computing = context.runner.computeBudget
      let tasks = (0..<5).map { _ in
        context.spawn { context in
          while computing.isExhausted { try await context.sleep(.zero) }
          return computing.compute {
            let end = MonotonicClock.now + Limits.flowTimeSlice
            while MonotonicClock.now < end {}
            return context.runner.loop.now
          }
        }
      }
      return try await context.join(tasks)
    }
    #expect(Set(turns).count == turns.count)
  }

  @Test("a short computation does not exhaust the CPU budget of the event loop iteration")
  func quick() async throws {
    #expect(
      try await TaskContext.run { context in
        context.runner.computeBudget.compute {}
        return !context.runner.computeBudget.isExhausted
      })
  }
}
