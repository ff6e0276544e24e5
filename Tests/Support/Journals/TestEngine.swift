import Batch
import Loop

@testable import Coordinator

/// Guarded by: the loop's thread.
final class Told: @unchecked Sendable {
  var count = 0
}

/// A condition that did not come true in time.
struct Missed: Error { let text: String }

/// An engine as a test's story uses it.
///
/// Guarded by: the loop's thread.
final class TestEngine: @unchecked Sendable {
  let engine: any JournalEngine
  let loop: EventLoop

  init(_ engine: any JournalEngine, _ loop: EventLoop) { (self.engine, self.loop) = (engine, loop) }

  func makeDurable(_ log: LogID) async {
    await withUnsafeContinuation { continuation in engine.makeDurable(log) { continuation.resume() } }
  }

  func read(_ log: LogID, from offset: Int, count: Int) async -> [UInt8]? {
    await withUnsafeContinuation { continuation in
      engine.read(log, from: offset, count: count) { continuation.resume(returning: $0) }
    }
  }

  func until(_ isThere: () -> Bool) async throws {
    for _ in 0..<2_000 {
      if isThere() { return }
      try await loop.sleep(for: .milliseconds(5))
    }
    throw Missed(text: "a condition")
  }

  func close() async {
    await withUnsafeContinuation { continuation in engine.close { continuation.resume() } }
  }
}
