import HTTP
import JSON
import Testing

@testable import Coordinator

/// Tests pools whose producer has no items to add.
@Suite(.timeLimit(.minutes(1))) struct EmptyPoolTests {
  private static let ndjson = "application/x-ndjson"

  @Test("a source without items begins its pool, too: a batch that takes from it ends when it is closed")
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

  @Test("a call without items does not say how the pool's are used")
  func use() async throws {
    try await TestCoordinator.run { coordinator in
      for (body, query) in [("", ""), ("1", "?reuse=5")] {
        let added = try await coordinator.send("POST", "/pools/a/items\(query)", body: body, type: Self.ndjson)
        #expect(added.status == 202, "\(added.text)")
      }
    }
  }
}
