import Glibc
import Loop
import Testing

@testable import Ignareo

private struct SoldOut: Error {}

/// Spawns tasks that finish one after another. `order` lists their indexes in the order in which they finish, and each
/// task returns its own index.
private func chain(_ order: [Int], in context: TaskContext) -> [TaskHandle<Int>] {
  var handles = [TaskHandle<Int>?](repeating: nil, count: order.count)
  for (position, index) in order.enumerated() {
    let before = position == 0 ? nil : handles[order[position - 1]]
    handles[index] = context.spawn { _ in
      _ = try await before?.value
      return index
    }
  }
  return handles.compactMap { $0 }
}

/// Spawns a task that runs until it is cancelled.
private func parked(in context: TaskContext) -> TaskHandle<Int> {
  context.spawn { child in
    try await child.sleep(.seconds(3600))
    return -1
  }
}

extension TaskHandle {
  fileprivate var isAwaited: Bool { task.waits?.waits.contains { !$0.wait.isOver } ?? false }
}

@Suite("Waiting for tasks", .timeLimit(.minutes(2)))
struct JoinTests {
  @Test("repeated calls of TaskContext.run reuse the same thread")
  func again() async throws {
    func run() async throws -> UInt { try await TaskContext.run { _ in UInt(pthread_self()) } }
    let first = try await run()
    for _ in 0..<3 { #expect(try await run() == first) }
  }

  @Test("joinFirst returns the index, handle and value of the first task to finish, and the others keep running")
  func first() async throws {
    try await TaskContext.run { context in
      let handles = [parked(in: context)] + chain([1, 0], in: context)
      let first = try await context.joinFirst(handles)
      #expect(first.index == 2 && first.handle == handles[2])
      #expect(try first.value == 1)
      #expect(try await context.join(Array(handles.dropFirst())) == [0, 1])
      handles[0].cancel()
      await #expect(throws: CancellationError.self) { try await handles[0].value }
    }
  }

  @Test("joinFirst also returns a task that failed, with its error")
  func firstFails() async throws {
    try await TaskContext.run { context in
      let handles = [parked(in: context), context.spawn { _ in throw SoldOut() }]
      let first = try await context.joinFirst(handles)
      #expect(first.index == 1)
      #expect(throws: SoldOut.self) { try first.value }
      #expect(throws: SoldOut.self) { try first.result.get() }
    }
  }

  @Test("joinFirst returns the earliest finished task in the list without suspending")
  func firstHasEnded() async throws {
    try await TaskContext.run { context in
      let ended = chain([2, 1, 0], in: context)
      _ = try await context.join(ended)
      let handles = [parked(in: context)] + ended
      let before = context.runner.loop.enqueueCounts.all
      #expect(try await context.joinFirst(handles).index == 1)
      #expect(context.runner.loop.enqueueCounts.all == before)
      #expect(handles[0].task.waits == nil)
    }
  }

  @Test("joinFirstSuccess skips tasks that failed")
  func firstSuccess() async throws {
    try await TaskContext.run { context in
      let failing: TaskHandle<Int> = context.spawn { _ in throw SoldOut() }
      let late: TaskHandle<Int> = context.spawn { _ in
        _ = try? await failing.value
        return 7
      }
      let handles = [parked(in: context), failing, late]
      let first = try await context.joinFirstSuccess(handles)
      #expect(first.index == 2)
      #expect(try first.value == 7)
    }
  }

  @Test("if no task succeeds, the error counts the tasks and is retryable if any of their errors is")
  func noSuccess() async throws {
    try await TaskContext.run { context in
      let first: TaskHandle<Int> = context.spawn { _ in throw TaskFailure(.dns, "no such shop") }
      let cancelled = parked(in: context)
      cancelled.cancel()
      let last: TaskHandle<Int> = context.spawn { _ in
        _ = (try? await first.value, try? await cancelled.value)
        throw TaskFailure(.assertion, "sold out")
      }
      let failure = await #expect(throws: TaskFailure.self) {
        try await context.joinFirstSuccess([last, first, cancelled])
      }
      #expect(failure?.code == .assertion && failure?.isRetryable == true && failure?.mayHaveTakenEffect == true)
      #expect(
        failure?.message == "none of 3 tasks succeeded: 1 of them were cancelled; the last failure was sold out")
      await #expect(throws: TaskFailure(.dns, "no such shop")) { try await context.joinFirstSuccess([first]) }
      await #expect(throws: CancellationError.self) { try await context.joinFirstSuccess([cancelled, cancelled]) }
    }
  }

  @Test("waiting for the first task of an empty list fails instead of hanging")
  func none() async throws {
    try await TaskContext.run { context in
      let handles: [TaskHandle<Int>] = []
      #expect(try await context.join(handles) == [])
      for try await _ in context.joinAsCompleted(handles) { Issue.record("there is nothing") }
      let first = await #expect(throws: TaskFailure.self) { try await context.joinFirst(handles) }
      #expect(first?.code == .internal && first?.isRetryable == false)
      await #expect(throws: try #require(first)) { try await context.joinFirstSuccess(handles) }
    }
  }

  @Test("joinAsCompleted yields each task once in completion order, including failed tasks")
  func asCompleted() async throws {
    try await TaskContext.run { context in
      let order = [3, 1, 4, 0, 2]
      let handles = chain(order, in: context)
      let failing: TaskHandle<Int> = context.spawn { _ in
        _ = try await handles[2].value
        throw SoldOut()
      }
      var indexes: [Int] = []
      var failures = 0
      for try await ended in context.joinAsCompleted(handles + [failing]) {
        indexes.append(ended.index)
        do { #expect(try ended.value == ended.index) } catch { failures += 1 }
      }
      #expect(indexes == order + [5] && failures == 1)
      // Tasks that had already finished are yielded in list order.
      var again: [Int] = []
      for try await ended in context.joinAsCompleted(handles + [handles[0]]) { again.append(ended.index) }
      #expect(again == [0, 1, 2, 3, 4, 5])
    }
  }

  @Test("tasks that finish while the body of the for loop is suspended are yielded in completion order")
  func asCompletedMeanwhile() async throws {
    try await TaskContext.run { context in
      let order = [1, 2, 0]
      let handles = chain(order, in: context)
      var indexes: [Int] = []
      for try await ended in context.joinAsCompleted(handles) {
        indexes.append(ended.index)
        _ = try await context.join(handles)
      }
      #expect(indexes == order)
    }
  }

  @Test("a wait ends immediately when its task or its Swift task group is cancelled")
  func cancel() async throws {
    try await TaskContext.run { context in
      let forever = parked(in: context)
      let waits: [@Sendable (TaskContext) async throws -> Void] = [
        { _ = try await $0.joinFirst([forever]) }, { _ = try await $0.joinFirstSuccess([forever]) },
        { for try await _ in $0.joinAsCompleted([forever, forever]) {} },
      ]
      for wait in waits {
        let waiting = context.spawn { child in try await wait(child) }
        while !forever.isAwaited { try await context.sleep(.milliseconds(1)) }
        waiting.cancel()
        await #expect(throws: CancellationError.self) { try await waiting.value }
        // This time the wait runs in a plain Swift task group, and only the group is cancelled.
        let alone = await withTaskGroup(of: Bool.self) { group in
          group.addTask {
            do { try await wait(context) } catch { return error is CancellationError }; return false
          }
          group.cancelAll()
          return await group.next()
        }
        #expect(alone == true)
        #expect(!forever.isAwaited)
      }
    }
  }

  @Test("tasks on another event loop are joined like tasks on the same loop")
  func otherLoop() async throws {
    try await TaskContext.run { there in
      let handles = chain([1, 0], in: there)
      let forever = parked(in: there)
      try await TaskContext.run { here in
        let own = here.spawn { _ in try await handles[0].value + 10 }
        var values: [Int] = []
        for try await ended in here.joinAsCompleted(handles + [own]) { values.append(try ended.value) }
        #expect(values.sorted() == [0, 1, 10])
        #expect(try await here.joinFirst([forever, handles[1]]).value == 1)
        #expect(try await here.joinFirstSuccess([forever, handles[0]]).value == 0)
      }
      forever.cancel()
    }
  }

  @Test("a cancelled task gets no more elements from joinAsCompleted, even if some are ready")
  func cancelledBetweenElements() async throws {
    let seen = Lock(0)
    try await TaskContext.run { context in
      let handles = chain([0, 1, 2], in: context)
      _ = try await context.join(handles)
      let looping = context.spawn { child in
        for try await _ in child.joinAsCompleted(handles) {
          seen.withLock { $0 += 1 }
          child.run.cancel(.requested)
        }
      }
      await #expect(throws: CancellationError.self) { try await looping.value }
    }
    #expect(seen.withLock { $0 } == 1)
  }
}
