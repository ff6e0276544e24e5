import Clockwork
import JSON
import Loop
import Testing

@testable import Ignareo

@Suite("The pool", .timeLimit(.minutes(2)))
struct PoolTests {
  @Test("a task runs and its result is retained")
  func runs() async throws {
    try await withPool { pool in
      let record = try pool.add(#"{"task":"echo","args":{"a":[1,2]}}"#)
      #expect(record.category == .running)
      #expect(try await pool.end(of: record).value?.text == #"{"a":[1,2]}"#)
      #expect(pool[record.id] === record)
      #expect(pool.registry[.ok].count == 1)
    }
  }

  @Test("the pool runs tasks up to its capacity, queues the same number, and rejects any more")
  func capacity() async throws {
    try await withPool(capacity: 3) { pool in
      let records = try (0..<6).map { _ in try pool.add(#"{"task":"sleep","args":{"seconds":60}}"#) }
      #expect(pool.registry.running == 3)
      #expect(pool.registry.queued == 3)
      #expect(throws: PoolRefusal.full(capacity: 3, available: 0, tasks: 1)) { try pool.add(#"{"task":"echo"}"#) }
      pool.cancel(records[0])
      #expect(try await pool.end(of: records[0]).isCancelled)
      #expect(records[3].category == .running)
      #expect(pool.registry.queued == 2)
      _ = try pool.add(#"{"task":"echo"}"#)
    }
  }

  @Test("each task is assigned to the event loop with the fewest tasks")
  func spread() async throws {
    var types = TaskTypes()
    let notebook = MessageRecorder()
    types.register("where", repeatable: true, summary: "says on which loop it runs") { (_: Int, context) in
      await notebook.note(context.runner.loop.name)
      try await context.sleep(.seconds(60))
      return context.runner.loop.name
    }
    try await withPool(loops: 3, capacity: 9, types: types) { pool in
      let records = try (0..<9).map { _ in try pool.add(#"{"task":"where","args":1}"#) }
      for _ in 0..<5000 where await notebook.lines.count < 9 { try await pool.loop.sleep(for: .milliseconds(2)) }
      let tasksPerLoop = Dictionary(grouping: await notebook.lines) { $0 }.mapValues(\.count)
      #expect(tasksPerLoop == ["pool-test-0": 3, "pool-test-1": 3, "pool-test-2": 3])
      for record in records { pool.cancel(record) }
      for record in records { #expect(try await pool.end(of: record).isCancelled) }
    }
  }

  @Test("an attempt that takes too long ends with the code timeout")
  func timeout() async throws {
    try await withPool { pool in
      let failure = try await pool.run(#"{"task":"sleep","args":{"seconds":60},"timeout_s":0.02}"#).failure
      #expect(failure?.code == .timeout)
      #expect(failure?.isRetryable == true)
    }
  }

  @Test("a failing task is retried until it succeeds or runs out of attempts")
  func attempts() async throws {
    try await withPool { pool in
      let record = try pool.add(#"{"task":"fail","args":{"times":2},"attempts":3}"#)
      #expect(try await pool.end(of: record).value?.text == #"{"attempt":3}"#)
      #expect(record.attemptsBegun == 3)
      let alwaysFailing = try pool.add(#"{"task":"fail","args":{"code":"assertion"},"attempts":2}"#)
      #expect(try await pool.end(of: alwaysFailing).failure?.code == .assertion)
      #expect(alwaysFailing.attemptsBegun == 2)
    }
  }

  @Test("a task that may have had a side effect is retried only if it is repeatable")
  func repeatable() async throws {
    try await withPool { pool in
      let once = try pool.add(
        #"{"task":"sleep","args":{"seconds":9},"timeout_s":0.01,"attempts":3,"repeatable":false}"#)
      #expect(try await pool.end(of: once).failure?.code == .timeout)
      #expect(once.attemptsBegun == 1)
      let harmless = try pool.add(#"{"task":"fail","args":{"code":"dns"},"attempts":2,"repeatable":false}"#)
      _ = try await pool.end(of: harmless)
      #expect(harmless.attemptsBegun == 2)
    }
  }

  @Test("a task that waits for its next attempt can be cancelled")
  func cancelInBackoff() async throws {
    try await withPool { pool in
      // The third backoff can last almost a second. The task is cancelled during one of the backoffs.
      let record = try pool.add(#"{"task":"fail","attempts":1000}"#)
      try await eventually(pool.loop, "a pause between attempts") { record.category == .backingOff }
      pool.cancel(record)
      #expect(try await pool.end(of: record).isCancelled)
      #expect(pool.registry.queued == 0)
    }
  }

  @Test("a task that ignores cancellation releases its slot only when it finishes")
  func ignoresCancellation() async throws {
    var types = TaskTypes()
    let gate = Gate()
    let notebook = MessageRecorder()
    types.register("stubborn", repeatable: true, summary: "cannot be stopped") { (number: Int, _) in
      await notebook.note("\(number) runs")
      await gate.wait()
      return 1
    }
    try await withPool(capacity: 1, types: types, cleanupTimeout: .milliseconds(20)) { pool in
      let record = try pool.add(#"{"task":"stubborn","args":1}"#)
      while await notebook.lines.isEmpty { try await pool.loop.sleep(for: .milliseconds(2)) }
      pool.cancel(record)
      #expect(try await pool.end(of: record).isCancelled)
      let next = try pool.add(#"{"task":"stubborn","args":2}"#)
      #expect(next.category == .queued)
      await gate.open()
      #expect(try await pool.end(of: next).value?.int == 1)
    }
  }

  @Test("a draining pool rejects new tasks and becomes idle when all tasks have finished")
  func drain() async throws {
    try await withPool { pool in
      let record = try pool.add(#"{"task":"sleep","args":{"seconds":0.02}}"#)
      await withUnsafeContinuation { (idle: UnsafeContinuation<Void, Never>) in
        pool.drain { idle.resume() }
        #expect(throws: PoolRefusal.draining) { try pool.add(#"{"task":"echo"}"#) }
      }
      #expect(record.hasEnded)
    }
  }

  @Test("a drain completes when the last waiting task is cancelled")
  func cancelWhileDraining() async throws {
    try await withPool { pool in
      let record = try pool.add(#"{"task":"fail","attempts":1000}"#)
      try await eventually(pool.loop, "a pause between attempts") { record.category == .backingOff }
      nonisolated(unsafe) var isIdle = false
      pool.drain { isIdle = true }
      #expect(!isIdle)
      pool.cancel(record)
      #expect(isIdle)
    }
  }

  @Test("a task that is cancelled before its event loop picks it up never begins")
  func cancelBeforeBegin() async throws {
    try await withPool(capacity: 1_000) { pool in
      let draft = try CheckedTask(try JSONValue.parse(#"{"task":"sleep","args":{"seconds":60}}"#), types: pool.types)
      let records = pool.register(Array(repeating: draft, count: 1_000))
      for record in records { pool.cancel(record) }
      for record in records {
        #expect(try await pool.end(of: record).isCancelled)
        #expect(record.firstStart == nil)
      }
      #expect(try await pool.run(#"{"task":"echo","args":1}"#).value?.int == 1)
    }
  }

  @Test("an attempt's duration covers only its body, and waiting for a busy loop counts as queue time")
  func duration() async throws {
    try await withPool(capacity: 2_000) { pool in
      let draft = try CheckedTask(try JSONValue.parse(#"{"task":"echo","args":1}"#), types: pool.types)
      let start = MonotonicClock.now
      let records = pool.register(Array(repeating: draft, count: 2_000))
      try await eventually(pool.loop, "all have ended") { records.allSatisfy(\.hasEnded) }
      let elapsed = MonotonicClock.now - start
      let results = records.compactMap { if case .ended(let result) = $0.state { result } else { nil } }
      // A loop runs one task body at a time, so the durations cannot add up to more than the elapsed time.
      #expect(results.map(\.duration).reduce(.zero, +) <= elapsed)
    }
  }

  @Test("an event loop with many tasks to start runs other work in between")
  func slices() async throws {
    var types = TaskTypes()
    nonisolated(unsafe) var begun = 0
    types.register("count", repeatable: true, summary: "counts itself") { (_: AnyJSON, _) in
      begun += 1
      return 1
    }
    try await withPool(capacity: 5_000, types: types) { pool in
      let draft = try CheckedTask(try JSONValue.parse(#"{"task":"count"}"#), types: pool.types)
      let records = pool.register(Array(repeating: draft, count: 5_000))
      var largest = 0
      var before = 0
      while records.contains(where: { !$0.hasEnded }) {
        await pool.loop.yield()
        largest = max(largest, begun - before)
        before = begun
      }
      #expect(begun == 5_000)
      #expect(largest <= 2 * LoopLimits.maxJobStartsPerIteration)
    }
  }

  @Test("a value that is too large for a result line fails its task, and a long error message is truncated")
  func largeResults() async throws {
    var types = TaskTypes()
    let large = JSONValue(trusted: [UInt8](repeating: UInt8(ascii: "1"), count: Limits.maxValueBytes + 1)[...])
    types.add(
      TaskType(name: "large", summary: "gives much", schema: .null) { _ throws(TaskFailure) in
        PreparedTask(isRepeatable: true) { _ in large }
      })
    types.register("wordy", repeatable: true, summary: "fails with many words") { (_: AnyJSON, _) -> Int in
      throw TaskFailure(.assertion, String(repeating: "é", count: 1 << 20))
    }
    try await withPool(types: types) { pool in
      let failure = try await pool.run(#"{"task":"large"}"#).failure
      #expect(failure?.code == .tooLarge && failure?.isRetryable == false)
      let words = try await pool.run(#"{"task":"wordy"}"#).failure
      #expect(words?.code == .assertion)
      #expect(words?.message.utf8.count ?? .max <= Limits.maxErrorMessageBytes + 8)
    }
  }

  @Test("only the most recently finished tasks are retained")
  func forgets() async throws {
    try await withPool(capacity: 60_000) { pool in
      let first = try pool.add(#"{"task":"echo"}"#)
      _ = try await pool.end(of: first)
      let draft = try CheckedTask(try JSONValue.parse(#"{"task":"echo","args":1}"#), types: pool.types)
      for _ in 0..<2 {
        let records = pool.register(Array(repeating: draft, count: 50_000))
        try await eventually(pool.loop, "all have ended") { records.allSatisfy(\.hasEnded) }
      }
      #expect(pool.registry.retained == Limits.maxRetainedTasks)
      #expect(pool[first.id] == nil)
    }
  }
}

/// Suspends callers of `wait()` until `open()` is called, even if they are cancelled.
actor Gate {
  private var isOpen = false
  private var waiting: [CheckedContinuation<Void, Never>] = []

  func wait() async {
    if !isOpen { await withCheckedContinuation { waiting.append($0) } }
  }

  func open() {
    isOpen = true
    for continuation in waiting { continuation.resume() }
    waiting = []
  }
}
