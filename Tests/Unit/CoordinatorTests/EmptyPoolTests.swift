import HTTP
import JSON
import Testing

@testable import Coordinator

/// Tests pools whose producer has no items to add.
@Suite(.timeLimit(.minutes(1))) struct EmptyPoolTests {
  private static let ndjson = "application/x-ndjson"

  @Test("adding zero items still creates the pool, and a batch that takes from it ends when the pool is closed")
  func closed() async throws {
    try await TestCoordinator.run { coordinator in
      for (body, type) in [("", Self.ndjson), ("[]", "application/json"), ("\u{feff}", Self.ndjson)] {
        let added = try await coordinator.send("POST", "/pools/a/items", body: body, type: type)
        #expect(try added.status == 202 && added.json["items"]?.int == 0, "\(added.text)")
      }
      #expect(try await coordinator.send("POST", "/pools/a/close").status == 200)
      let batch = try await coordinator.send(
        "POST", "/batches", body: #"{"template":{"task":"echo","args":"{{a}}"},"take":["a"]}"#)
      let path = try #require(batch.headers["Location"], "\(batch.text)")
      #expect(try await coordinator.done(path)["total"]?.int == 0)
    }
  }

  @Test("a request without items does not fix the pool's reuse mode")
  func use() async throws {
    try await TestCoordinator.run { coordinator in
      for (body, query) in [("", ""), ("1", "?reuse=5")] {
        let added = try await coordinator.send("POST", "/pools/a/items\(query)", body: body, type: Self.ndjson)
        #expect(added.status == 202, "\(added.text)")
      }
    }
  }
}
