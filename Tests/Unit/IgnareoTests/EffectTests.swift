import JSON
import Loop
import Net
import Testing

@testable import Ignareo

/// A custom task that is not repeatable is never retried, whatever its error. A repeatable one reports the effects that
/// the node has seen, since a coordinator may not count it as repeatable.
@Suite("Side effects of a task before it fails", .timeLimit(.minutes(2)))
struct EffectTests {
  /// Runs a task that calls `body` and then fails with a connection error. Returns the number of attempts started (at
  /// most 2) and the final failure.
  private func attempts(
    repeatable: Bool = false, _ body: @escaping @Sendable (Session, TaskContext) async throws -> Void
  ) async throws -> (begun: Int, failure: TaskFailure?) {
    var types = TaskTypes.builtIn
    types.register("order", repeatable: repeatable, summary: "orders, and fails") { (_: AnyJSON, context) -> Int in
      try await body(context.session(), context)
      throw TaskFailure(.connect, "nobody listens")
    }
    nonisolated(unsafe) var result: (Int, TaskFailure?) = (0, nil)
    try await withPool(types: types) { pool in
      let record = try pool.add(#"{"task":"order","attempts":2}"#)
      let outcome = try await pool.end(of: record)
      result = (record.attemptsBegun, outcome.failure)
    }
    return result
  }

  private func withShop(_ body: @escaping @Sendable (String) async throws -> Void) async throws {
    let loop = try EventLoop.start(name: "shop")
    defer { loop.stop() }
    try await loop.spawn {
      let site = try Website(loop) { _, exchange in exchange.respond(status: 201) }
      defer { site.close() }
      try await body(site.url())
    }.value
  }

  private func reportsEffect(_ body: @escaping @Sendable (Session, TaskContext) async throws -> Void) async throws
    -> Bool?
  {
    let (begun, failure) = try await attempts(repeatable: true, body)
    #expect(begun == 2)
    return failure?.mayHaveTakenEffect
  }

  @Test("a task that is not repeatable is not retried, whichever request it sent", arguments: [false, true])
  func notRepeatable(writes: Bool) async throws {
    try await withShop { url async throws in
      let once = try await attempts { session, _ in _ = try await writes ? session.post(url) : session.get(url) }
      #expect(once.begun == 1)
      #expect(once.failure?.code == .connect && once.failure?.mayHaveTakenEffect == true)
    }
  }

  @Test("a write is an effect, also that of a child task, although a later request could not connect")
  func placed() async throws {
    try await withShop { url async throws in
      let direct = try await reportsEffect { session, _ in _ = try await session.post(url) }
      let inside = try await reportsEffect { session, context in
        try await context.spawn { _ in _ = try await session.put(url) }.value
      }
      let byName = try await reportsEffect { _, context in
        _ = try await context.spawn("http", ["url": url, "method": "POST"]).value
      }
      #expect([direct, inside, byName] == [true, true, true])
    }
  }

  @Test("a GET is no effect")
  func onlyRead() async throws {
    try await withShop { url async throws in
      let direct = try await reportsEffect { session, _ in _ = try await session.get(url) }
      let byName = try await reportsEffect { _, context in _ = try await context.spawn("http", ["url": url]).value }
      #expect([direct, byName] == [false, false])
    }
  }

  @Test("a POST that was certainly never sent is no effect")
  func neverLeft() async throws {
    // Nothing listens on port 1.
    let refused = try await reportsEffect { session, _ in _ = try await session.post("http://127.0.0.1:1/") }
    #expect(refused == false)
  }
}
