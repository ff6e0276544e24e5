import Clockwork
import JSON
import Testing

@testable import Ignareo

@Suite(.timeLimit(.minutes(1))) struct ClaimTests {
  private let batch = "0197a000-0000-7000-8000-000000000001"
  private let first = "coordinator=c&epoch=5&term=a"

  @Test("a node reports a coordinator's journal progress and obeys only the process that claimed the node last")
  func claim() async throws {
    try await withNode { node async throws in
      let shard = Shard(node, [#"{"index":0,"task":"echo"}"#], query: "&\(first)&batch=\(batch)&durable_bytes=70")
      try await eventually(node.loop, "it ends") { shard.isComplete }
      #expect(try await node.ask("GET", "/claims?coordinator=c").json["durable_bytes"]?[batch]?.int == 70)
      #expect(try await node.ask("PATCH", "/shards?\(first)&durable_bytes=\(batch).90").status == 204)
      let record = try await node.ask("GET", "/claims?coordinator=c&probe=true").json
      #expect(record["durable_bytes"]?[batch]?.int == 90 && record["term"]?.string == "a")
      #expect(record["active"]?.bool == false)
      let revision = try #require(record["revision"]?.int)
      #expect(try await node.ask("POST", "/claims?coordinator=c&epoch=6&term=b&revision=\(revision)").status == 204)
      #expect(try await node.ask("DELETE", "/shards/\(shard.id)?\(first)").status == 409)
      #expect(try await node.ask("GET", "/shards?coordinator=c").json["shards"]?.elements?.count == 1)
    }
  }

  @Test(
    "bad parameters are refused",
    arguments: ["GET /claims?probe=1", "POST /claims?term=xyz", "PATCH /shards?durable_bytes=7"])
  func badInput(_ request: String) async throws {
    let words = request.split(separator: " ").map(String.init)
    try await withNode { node async throws in #expect(try await node.ask(words[0], words[1]).status == 400) }
  }
}
