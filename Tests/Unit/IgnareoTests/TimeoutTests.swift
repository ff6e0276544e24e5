import JSON
import Loop
import Testing

@testable import Ignareo

private struct SoldOut: Error {}

@Suite("Time limits inside a task", .timeLimit(.minutes(2)))
struct TimeoutTests {
  @Test("an operation that finishes in time returns its value or throws its error")
  func inTime() async throws {
    try await TaskContext.run { context in
      let value = try await context.withTimeout(.seconds(3600)) { child in
        try await child.sleep(.milliseconds(1))
        return 7
      }
      #expect(value == 7)
      await #expect(throws: SoldOut.self) {
        try await context.withTimeout(.seconds(3600)) { _ in throw SoldOut() }
      }
    }
  }

  @Test("an operation that times out is cancelled with its children, and the error states the limit")
  func tooLong() async throws {
    let notebook = MessageRecorder()
    try await TaskContext.run { context in
      let failure = await #expect(throws: TaskFailure.self) {
        try await context.withTimeout(.milliseconds(20)) { child in
          child.spawn { grandchild in
            do { try await grandchild.sleep(.seconds(3600)) } catch { await notebook.note("grandchild") }
          }
          do { try await child.sleep(.seconds(3600)) } catch {
            await notebook.note("\(type(of: error))")
            throw error
          }
        }
      }
      #expect(failure == TaskFailure(.timeout, "the limit of 0.02 s expired before the function returned"))
      #expect(await Set(notebook.lines) == ["CancellationError", "grandchild"])
      // The task that set the limit is not cancelled.
      try await context.sleep(.milliseconds(1))
    }
  }

  @Test("a value or a more specific timeout error that arrives after the limit is passed on to the caller")
  func lateValue() async throws {
    try await TaskContext.run { context in
      let order = try await context.withTimeout(.milliseconds(5)) { child in
        try? await child.sleep(.seconds(3600))
        return "order 7 was placed"
      }
      #expect(order == "order 7 was placed")
      let exact = TaskFailure(.timeout, "the shop has not answered", mayHaveTakenEffect: false)
      await #expect(throws: exact) {
        try await context.withTimeout(.milliseconds(5)) { child in
          do { try await child.sleep(.seconds(3600)) } catch { throw exact }
        }
      }
    }
  }

  @Test("an error thrown before the limit is preserved, even if the cleanup outlasts the limit")
  func failureBefore() async throws {
    try await TaskContext.run { context in
      _ = await #expect(throws: SoldOut.self) {
        try await context.withTimeout(.milliseconds(10)) { child in
          child.spawn { grandchild in
            try? await grandchild.sleep(.seconds(3600))
            // A cancelled task cannot sleep, so the sleep runs in a separate, unstructured task.
            try? await child.runner.loop.spawn { try await child.runner.loop.sleep(for: .milliseconds(30)) }.value
          }
          throw SoldOut()
        }
      }
    }
  }

  @Test("the earliest of nested limits applies and is the one reported", arguments: [true, false])
  func nested(isInnerFirst: Bool) async throws {
    let short = Duration.milliseconds(20)
    let long = Duration.seconds(3600)
    try await TaskContext.run { context in
      let failure = await #expect(throws: TaskFailure.self) {
        try await context.withTimeout(isInnerFirst ? long : short) { outer in
          do {
            try await outer.withTimeout(isInnerFirst ? short : long) { inner in
              #expect(inner.timeLeft <= short && inner.timeLeft > .zero)
              try await inner.sleep(.seconds(3600))
            }
          } catch {
            #expect((error is CancellationError) != isInnerFirst)
            throw error
          }
        }
      }
      #expect(failure?.message.contains("0.02 s") == true)
    }
  }

  @Test("timeLeft reflects the nearest enclosing limit, including in child tasks")
  func timeLeft() async throws {
    try await TaskContext.run { context in
      #expect(context.timeLeft > .seconds(1_000_000))
      let left = try await context.withTimeout(.seconds(100)) { outer in
        #expect(outer.timeLeft > .seconds(50))
        return try await outer.withTimeout(.seconds(10)) { inner in
          try await inner.spawn { child in (inner.timeLeft, child.timeLeft, outer.timeLeft) }.value
        }
      }
      #expect(left.0 <= .seconds(10) && left.1 <= .seconds(10) && left.2 > .seconds(10))
    }
  }

  @Test("the attempt's own timeout is reported as such inside a longer limit")
  func attempt() async throws {
    let failure = try await outcome(timeout: "0.02") { context in
      try await context.withTimeout(.seconds(3600)) { child in
        #expect(child.timeLeft <= .milliseconds(20))
        try await child.sleep(.seconds(3600))
        return 1
      }
    }.failure
    #expect(failure == TaskFailure(.timeout, "the attempt took longer than its timeout_s of 0.02"))
  }

  @Test("a zero or negative limit fails without starting the operation", arguments: [Duration.zero, .seconds(-1)])
  func nothing(_ limit: Duration) async throws {
    try await TaskContext.run { context in
      let failure = await #expect(throws: TaskFailure.self) {
        try await context.withTimeout(limit) { _ in Issue.record("it runs") }
      }
      #expect(failure?.code == .timeout && failure?.mayHaveTakenEffect == false)
    }
  }

  @Test("cancelling the caller cancels the operation inside withTimeout, and the operation cleans up first")
  func cancel() async throws {
    let notebook = MessageRecorder()
    try await TaskContext.run { context in
      let waiting = context.spawn { outer in
        do {
          try await outer.withTimeout(.seconds(3600)) { inner in
            do { try await inner.sleep(.seconds(3600)) } catch {
              await notebook.note("inner")
              throw error
            }
          }
        } catch {
          await notebook.note("outer")
          throw error
        }
      }
      try await context.sleep(.milliseconds(1))
      waiting.cancel()
      await #expect(throws: CancellationError.self) { try await waiting.value }
      while await notebook.lines.count < 2 { try await context.sleep(.milliseconds(1)) }
      #expect(await notebook.lines == ["inner", "outer"])
      // The same holds for a child task in the user's own task group.
      let alone = await withTaskGroup(of: Bool.self) { group in
        group.addTask {
          do { try await context.withTimeout(.seconds(3600)) { try await $0.sleep(.seconds(3600)) } } catch {
            return error is CancellationError
          }
          return false
        }
        group.cancelAll()
        return await group.next()
      }
      #expect(alone == true)
    }
  }
}
