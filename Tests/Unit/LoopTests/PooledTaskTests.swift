import Synchronization
import Testing

@testable import Loop

/// Guarded by: the loop's thread.
private final class Piece: PooledJob, @unchecked Sendable {
  private let body: @Sendable (Piece, isolated LoopIsolation) async -> Void
  private(set) var carrier: PooledTask?
  private(set) var wasCancelled = false

  init(_ body: @escaping @Sendable (Piece, isolated LoopIsolation) async -> Void) { self.body = body }

  func willRun(on carrier: PooledTask) { self.carrier = carrier }

  func run(_ isolation: isolated LoopIsolation) async {
    await body(self, isolation)
    wasCancelled = Task.isCancelled
  }

  func didRun() { carrier = nil }
}

/// The state that the test's jobs record. Guarded by: the loop's thread.
private final class Notes: @unchecked Sendable {
  var order: [Int] = []
  var carriers: Set<PooledTask> = []
  var waiting: [UnsafeContinuation<Void, Never>] = []
  var count = 0
}

@Suite("Pooled Swift tasks") struct PooledTaskTests {
  private func on(_ body: @escaping @Sendable (EventLoop) async throws -> Void) async throws {
    let loop = try EventLoop.start(name: "carriers")
    defer { loop.stop() }
    try await loop.spawn { try await body(loop) }.value
  }

  @Test("jobs that do not suspend share one Swift task and start in submission order")
  func shared() async throws {
    try await on { loop in
      let notes = Notes()
      for number in 0..<1000 {
        loop.swiftTaskPool.start(
          Piece { piece, _ in
            notes.order.append(number)
            notes.carriers.insert(piece.carrier!)
          })
      }
      while notes.order.count < 1000 { await loop.yield() }
      #expect(notes.order == Array(0..<1000))
      // The per-iteration limit makes the task go idle, and the next iteration reuses it.
      #expect(notes.carriers.count == 1)
    }
  }

  @Test("each suspended job has its own Swift task, which is reused afterwards")
  func suspended() async throws {
    try await on { loop in
      let notes = Notes()
      func start(_ count: Int) {
        for _ in 0..<count {
          loop.swiftTaskPool.start(
            Piece { piece, _ in
              notes.carriers.insert(piece.carrier!)
              await withUnsafeContinuation { notes.waiting.append($0) }
            })
        }
      }
      for _ in 0..<3 {
        start(10)
        while notes.waiting.count < 10 { await loop.yield() }
        for continuation in notes.waiting { continuation.resume() }
        notes.waiting = []
        for _ in 0..<20 { await loop.yield() }
      }
      #expect(notes.carriers.count == 10)
    }
  }

  @Test("a canceled Swift task is not reused, so the next job does not start canceled")
  func cancelled() async throws {
    try await on { loop in
      let notes = Notes()
      let first = Piece { piece, _ in
        piece.carrier?.cancel()
        notes.count += 1
      }
      let second = Piece { _, _ in notes.count += 1 }
      loop.swiftTaskPool.start(first)
      loop.swiftTaskPool.start(second)
      while notes.count < 2 { await loop.yield() }
      await loop.yield()
      #expect(first.wasCancelled && !second.wasCancelled)
    }
  }

  @Test("jobs submitted in bulk from a timer are spread over iterations, so they do not starve the loop")
  func turns() async throws {
    try await on { loop in
      let notes = Notes()
      var largest = 0
      var before = 0
      loop.schedule(at: loop.now) {
        for _ in 0..<5000 { loop.swiftTaskPool.start(Piece { _, _ in notes.count += 1 }) }
      }
      while notes.count < 5000 {
        await loop.yield()
        largest = max(largest, notes.count - before)
        before = notes.count
      }
      #expect(largest <= 2 * LoopLimits.maxJobStartsPerIteration)
    }
  }
}
