import Glibc
import HTTP
import JSON
import Loop
import Net
import Testing

@testable import Ignareo

@Suite("A node's status endpoints", .timeLimit(.minutes(2)))
struct NodeStateTests {
  @Test("task types are listed with their arguments' schemas")
  func taskTypes() async throws {
    try await withNode { node async throws in
      let response = try await node.ask("/task-types")
      let types = try #require(response.json["task_types"]?.elements)
      #expect(types.map { $0["name"]?.string } == ["echo", "fail", "flow", "http", "sleep"])
      #expect(types[3].at(pointer: "/arguments/properties/url/type")?.string == "string")
      #expect(types.allSatisfy { $0["summary"]?.string?.isEmpty == false })
    }
  }

  @Test("a node whose event loop stalls immediately reports that it is slow, so that gossip can spread the state")
  func slowness() async throws {
    try await withNode { node async throws in
      let reportedSlow = await withUnsafeContinuation { (continuation: UnsafeContinuation<Bool, Never>) in
        node.service.onSlownessChange = { isSlow in
          node.service.onSlownessChange = nil
          continuation.resume(returning: isSlow)
        }
        node.loop.execute { usleep(800_000) }
      }
      #expect(reportedSlow)
      #expect(try await node.ask("/status").json["slow"]?.bool == true)
    }
  }

  @Test("the status reports task counts, event loops and memory")
  func status() async throws {
    try await withNode(loops: 2, capacity: 1) { node async throws in
      for _ in 0..<2 { _ = try await node.add(#"{"task":"sleep","args":{"seconds":60}}"#) }
      let status = try await node.ask("/status").json
      #expect(status["name"]?.string == "bench")
      #expect(status["role"]?.string == "node")
      #expect(status["capacity"]?.int == 1)
      #expect(status["running"]?.int == 1)
      #expect(status["queued"]?.int == 1)
      #expect(status["slow"]?.bool == false)
      #expect(status["draining"]?.bool == false)
      #expect(status["connections"]?.int ?? 0 >= 1)
      #expect(status["rss_bytes"]?.int ?? 0 > 1 << 20)
      #expect(status["loops"]?.elements?.count == 2)
      #expect(status["task_types"]?.elements?.count == 5)
    }
  }

  @Test("finished tasks are counted by outcome and as a rate")
  func rate() async throws {
    try await withNode { node async throws in
      _ = try await node.ask("POST", "/tasks?wait=9", #"[{"task":"echo"},{"task":"echo"},{"task":"fail"}]"#)
      let status = try await node.ask("/status").json
      #expect(status["done"]?.int == 2)
      #expect(status["failed"]?.int == 1)
      try await eventually(node.loop, "a second has passed") { node.service.load.ratePerSecond > 0 }
    }
  }

  @Test("a starting node is alive but not ready")
  func starting() async throws {
    try await withNode(serves: false) { node async throws in
      #expect(try await node.ask("/healthz").status == 200)
      #expect(try await node.ask("/readyz").status == 503)
      #expect(try await node.ask("POST", "/tasks", #"{"task":"echo"}"#).status == 503)
    }
  }

  @Test("a draining node is alive but not ready, rejects new tasks and finishes its current ones")
  func draining() async throws {
    try await withNode { node async throws in
      #expect(try await node.ask("/readyz").status == 200)
      let task = try await node.add(#"{"task":"sleep","args":{"seconds":0.1}}"#)
      let drained = node.loop.spawn { await node.service.drain() }
      try await eventually(node.loop, "the drain begins") { node.pool.isDraining }
      let ready = try await node.ask("/readyz")
      #expect(ready.status == 503)
      #expect(ready.headers["retry-after"] != nil)
      #expect(try await node.ask("/healthz").status == 200)
      #expect(try await node.ask("POST", "/tasks", #"{"task":"echo"}"#).status == 503)
      let shard = "/shards?messages=19&id=0197a000-0000-7000-8000-000000000000"
      #expect(try await node.ask("POST", shard, "", type: "application/x-ndjson").status == 503)
      #expect(try await node.ask("/status").json["draining"]?.bool == true)
      await drained.value
      #expect(try await node.ask(task).json["state"]?.string == "ok")
    }
  }

  @Test("POST /drain requests a drain")
  func drainRequest() async throws {
    try await withNode { node async throws in
      #expect(try await node.ask("POST", "/drain").status == 202)
      #expect(node.drainRequests == 1)
    }
  }

  @Test("the member name in a /nodes path is percent-decoded")
  func nodes() async throws {
    try await withNode { node async throws in
      #expect(try await node.ask("/nodes").json["nodes"] != nil)
      #expect(try await node.ask("/nodes/host%3A7946%2Fx").json["name"]?.string == "host:7946/x")
    }
  }

  @Test("HEAD is handled like GET, without a body")
  func head() async throws {
    try await withNode { node async throws in
      for path in ["/tasks", "/status", "/healthz"] {
        let response = try await node.ask("HEAD", path)
        #expect(response.status == 200)
      }
    }
  }
}

extension NodeBench {
  fileprivate func ask(_ path: String) async throws -> Response { try await ask("GET", path) }
}
