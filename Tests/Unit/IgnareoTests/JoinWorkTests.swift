import Loop
import Testing

@testable import Ignareo

/// A wait that counts how often `isOver` is read.
private final class CountingWait: AnyTaskWait {
  var isEnded = false
  var readCount = 0

  override var isOver: Bool {
    readCount += 1
    return isEnded
  }
}

/// An object that counts its live instances in a shared `Counter`.
private final class CountedValue: Sendable {
  private let counter: Counter
  init(_ counter: Counter) {
    self.counter = counter
    counter.value += 1
  }
  deinit { counter.value -= 1 }

  final class Counter: @unchecked Sendable {
    // Guarded by: the one loop of the test.
    var value = 0
  }
}

/// Measures the cost of waiting for tasks in enqueued jobs, steps and retained objects, never in elapsed time.
@Suite("The cost of waiting for tasks", .timeLimit(.minutes(2)))
struct JoinWorkTests {
  /// Returns the number of jobs enqueued on the event loop while `body` runs, and expects none of them to come from
  /// another thread.
  private static func enqueues(
    _ context: TaskContext, _ body: () async throws -> Void
  ) async throws -> Int {
    let before = context.runner.loop.enqueueCounts
    try await body()
    let after = context.runner.loop.enqueueCounts
    #expect(after.crossThread == before.crossThread)
    return after.all - before.all
  }

  private static func parked(_ count: Int, in context: TaskContext) async throws -> [TaskHandle<Void>] {
    let parked = CountedValue.Counter()
    let handles = (0..<count).map { _ in
      context.spawn { child in
        parked.value += 1
        try await child.sleep(.seconds(3600))
      }
    }
    while parked.value < count { try await context.sleep(.milliseconds(1)) }
    return handles
  }

  @Test("resuming a wait costs one enqueue, and yielding a task that has already finished costs none")
  func enqueues() async throws {
    try await TaskContext.run { context in
      let loop = context.runner.loop
      let handles = try await Self.parked(100, in: context)
      let waited = try await Self.enqueues(context) { () async throws in
        var next = 0
        loop.execute { handles[0].cancel() }
        for try await ended in context.joinAsCompleted(handles) {
          #expect(ended.index == next)
          next += 1
          let following = next
          if next < handles.count { loop.execute { handles[following].cancel() } }
        }
      }
      // Each task costs two enqueues: one to resume the cancelled task and one to resume the waiter.
      #expect(waited == 2 * handles.count)
      let taken = try await Self.enqueues(context) { () async throws in
        for try await _ in context.joinAsCompleted(handles) {}
      }
      #expect(taken == 0)
    }
  }

  @Test("many tasks that finish together resume their waiter only once")
  func together() async throws {
    try await TaskContext.run { context in
      let handles = try await Self.parked(100, in: context)
      let enqueues = try await Self.enqueues(context) { () async throws in
        context.runner.loop.execute { for handle in handles { handle.cancel() } }
        var count = 0
        for try await _ in context.joinAsCompleted(handles) { count += 1 }
        #expect(count == 100)
      }
      // Each cancelled task costs one enqueue. The first to finish enqueues the waiter, which runs after the last.
      #expect(enqueues == handles.count + 1)
    }
  }

  @Test("joinFirst costs one enqueue, and so does awaiting a task, with or without a timeout")
  func single() async throws {
    try await TaskContext.run { context in
      let loop = context.runner.loop
      let handles = try await Self.parked(2, in: context)
      let first = try await Self.enqueues(context) { () async throws in
        loop.execute { handles[1].cancel() }
        #expect(try await context.joinFirst(handles).index == 1)
      }
      #expect(first == 2)
      let limited = try await Self.enqueues(context) { () async throws in
        for number in 0..<100 {
          _ = try await context.withTimeout(.seconds(60)) { _ in number }
        }
      }
      let spawned = try await Self.enqueues(context) { () async throws in
        for number in 0..<100 { _ = try await context.spawn { _ in number }.value }
      }
      // Each task costs two enqueues: one to start the task and one to resume the waiter.
      #expect(spawned == 2 * 100 && limited == 2 * 100)
      let tried = try await Self.enqueues(context) { () async throws in
        for number in 0..<100 { #expect(try await context.retry(Retry(tries: 3)) { number } == number) }
      }
      #expect(tried == 0)
    }
  }

  @Test("joinAsCompleted handles a hundred thousand tasks with a linear number of enqueues")
  func many() async throws {
    let count = 100_000
    try await TaskContext.run { context in
      let loop = context.runner.loop
      let handles = (0..<count).map { number in
        context.spawn { child in
          // Half of the tasks finish later than the others, and out of order.
          if number % 2 == 0 { try await child.sleep(.microseconds(number * 37 % 1000)) }
          return number
        }
      }
      let before = loop.enqueueCounts.all
      var seen = [Bool](repeating: false, count: count)
      for try await ended in context.joinAsCompleted(handles) {
        #expect(!seen[ended.index])
        #expect(try ended.value == ended.index)
        seen[ended.index] = true
      }
      #expect(!seen.contains(false))
      // Starting a task costs one enqueue, waking it costs one (half of the tasks sleep), and yielding it costs at most
      // one.
      #expect(loop.enqueueCounts.all - before <= 3 * count)
    }
  }

  @Test("adding a wait checks an amortized constant number of existing waits")
  func adding() {
    for areOver in [true, false] {
      let waits = TaskWaits()
      let counting = CountingWait()
      counting.isEnded = areOver
      for tag in 0..<100_000 { waits.add(counting, tag: tag) }
      #expect(counting.readCount <= 2 * 100_000)
      #expect(areOver ? waits.waits.count <= 16 : waits.waits.count == 100_000)
    }
  }

  @Test("a task that outlives many waits retains only a few of them")
  func outlivesMany() async throws {
    try await TaskContext.run { context in
      let long = try await Self.parked(1, in: context)[0]
      for _ in 0..<1000 {
        let short = context.spawn { _ in }
        #expect(try await context.joinFirst([long, short]).index == 1)
      }
      #expect(try #require(long.task.waits).waits.count <= 16)
    }
  }

  @Test("a yielded value is freed when the consumer releases it, and leaving the loop early frees the remaining values")
  func freed() async throws {
    let liveValues = CountedValue.Counter()
    try await TaskContext.run { context in
      let forever = try await Self.parked(1, in: context)[0]
      let stopped = context.spawn { _ in
        try await forever.value
        return CountedValue(liveValues)
      }
      func parcels(_ count: Int) -> [TaskHandle<CountedValue>] {
        (0..<count).map { _ in context.spawn { _ in CountedValue(liveValues) } } + [stopped]
      }
      var taken = 0
      for try await ended in context.joinAsCompleted(parcels(100)) {
        _ = try ended.value
        taken += 1
        // The caller keeps no reference to the array of handles, so the values consumed earlier have been freed.
        #expect(liveValues.value <= 101 - taken)
        if taken == 100 { break }
      }
      for try await _ in context.joinAsCompleted(parcels(100)) { break }
      #expect(liveValues.value == 0)
      // The task that is still running retains only the entries of waits that have ended.
      #expect(try #require(stopped.task.waits).waits.allSatisfy { $0.wait.isOver })
    }
  }
}
