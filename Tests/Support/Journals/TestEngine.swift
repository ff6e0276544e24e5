import Batch
import Loop

@testable import Coordinator

/// Counts how often a callback has run.
///
/// Guarded by: the loop's thread.
final class Notifications: @unchecked Sendable {
  var count = 0
}

/// The error thrown when a test times out waiting for a condition.
struct ConditionTimeout: Error { let text: String }

/// Wraps the callback API of a journal storage engine in async functions for tests.
///
/// Guarded by: the loop's thread.
final class TestEngine: @unchecked Sendable {
  let engine: any JournalEngine
  let loop: EventLoop

  init(_ engine: any JournalEngine, _ loop: EventLoop) {
    self.engine = engine
    self.loop = loop
  }

  func makeDurable(_ log: LogID) async {
    await withUnsafeContinuation { continuation in engine.makeDurable(log) { continuation.resume() } }
  }

  func read(_ log: LogID, from offset: Int, count: Int) async -> [UInt8]? {
    await withUnsafeContinuation { continuation in
      engine.read(log, from: offset, count: count) { continuation.resume(returning: $0) }
    }
  }

  /// Polls until the condition holds, and throws after about 10 seconds.
  func until(_ condition: () -> Bool) async throws {
    for _ in 0..<2_000 {
      if condition() { return }
      try await loop.sleep(for: .milliseconds(5))
    }
    throw ConditionTimeout(text: "a condition")
  }

  func close() async {
    await withUnsafeContinuation { continuation in engine.close { continuation.resume() } }
  }
}
