import Batch
import Clockwork
import Contract
import Gossip
import HTTP
import JSON
import Loop
import Net
import Testing

@testable import Coordinator
@testable import Journals

/// A coordinator and fake nodes that find each other by real gossip.
@Suite(.timeLimit(.minutes(2))) struct ClusterViewTests {
  private static func options(_ role: MemberRole, _ name: String, join: Authority?) -> MembershipOptions {
    var options = MembershipOptions()
    options.name = name
    options.profile = .local
    options.join = join.map { [$0] } ?? []
    return options
  }

  /// Runs a test body with a coordinator and two nodes, `n1` and `n2`. The body gets `n2` and its membership.
  private static func run(
    behaving: @escaping @Sendable (FakeShard) -> Void = { $0.completeAll() },
    _ body: @escaping @Sendable (CoordinatorTestClient, _ node: FakeNode, Membership) async throws -> Void
  ) async throws {
    let loop = try EventLoop.start(name: "cluster")
    defer { loop.stop() }
    try await loop.spawn { () async throws -> Void in
      let journal = Journal(try MemoryEngine(on: loop))
      let service = CoordinatorService(loop: loop, journal: journal, log: .silent, keep: .standard)
      let http = try service.listen(SocketAddress(ip: "127.0.0.1", port: 0)!)
      let own = try await Membership.start(
        options(.coordinator, "c1", join: nil), role: .coordinator, http: http, gossip: .loopback(port: 0), on: loop,
        log: .silent)
      let view = ClusterView(service: service, membership: own)
      service.serve(
        view.apiEnvironment, term: .transient(identity: "c1", now: WallClock.now, token: 1), raiseEpoch: { $1(nil) })
      let seed = Authority(host: "127.0.0.1", port: own.address.port)
      var nodes: [(FakeNode, Membership)] = []
      for (name, types) in [("n1", ["echo", "http"]), ("n2", ["echo", "order"])] {
        let node = try FakeNode(loop, name: name, capacity: 10, types: types, behaving)
        let address = SocketAddress(ip: "127.0.0.1", port: node.authority.port)!
        let member = try await Membership.start(
          options(.node, name, join: seed), role: .node, http: address, gossip: .loopback(port: 0), on: loop,
          log: .silent)
        nodes.append((node, member))
      }
      let client = CoordinatorTestClient(loop, http)
      var failure: (any Error)?
      do { try await body(client, nodes[1].0, nodes[1].1) } catch { failure = error }
      view.close()
      client.client.close()
      await service.close()
      for (node, member) in nodes {
        node.close()
        member.close()
      }
      own.close()
      await loop.yield()
      if let failure { throw failure }
    }.value
  }

  @Test("nodes discovered by gossip get tasks, and the API reports the cluster's task types and status")
  func findsNodes() async throws {
    try await Self.run { client, _, _ in
      try await client.wait("/task-types") { $0["task_types"]?.elements?.count == 3 }
      let types = try await client.get("/task-types")["task_types"]?.elements ?? []
      #expect(types.map { $0["name"]?.string } == ["echo", "http", "order"])
      #expect(types[0]["nodes"]?.elements?.compactMap(\.string) == ["n1", "n2"])
      #expect(types[2]["summary"]?.string == "does order")
      let nodes = try await client.get("/nodes")
      #expect(nodes["cluster"]?["alive"]?.int == 2 && nodes["cluster"]?["capacity"]?.int == 20)
      #expect(nodes["nodes"]?.elements?.compactMap { $0["name"]?.string } == ["c1", "n1", "n2"])
      #expect(try await client.get("/nodes/n2")["state"]?.string == "alive")
      let status = try await client.get("/status")
      #expect(status["role"]?.string == "coordinator" && status["nodes"]?["alive"]?.int == 2)
      let batch = try await client.submit(#"{"tasks":[{"task":"order"},{"task":"http"}]}"#)
      let done = try await client.wait(batch) { $0["state"]?.string == "done" }
      #expect(done["nodes"]?["n1"]?.int == 1 && done["nodes"]?["n2"]?.int == 1)
      let metrics = try await client.text("/metrics")
      for sample in [
        #"ignareo_results_total{status="ok"} 2"#, #"ignareo_batch_tasks_waiting{reason="limit"} 0"#,
        "ignareo_dispatch_duration_seconds_count 2", #"ignareo_loop_lag_peak_seconds_count{loop="0"} "#,
      ] { #expect(metrics.contains("\n\(sample)"), "\(sample)") }
    }
  }

  @Test("a draining node gets no new tasks, and a node that leaves is removed at once")
  func drainsAndLeaves() async throws {
    try await Self.run { client, _, member in
      try await client.wait("/task-types") { $0["task_types"]?.elements?.count == 3 }
      member.updateMeta { $0.isDraining = true }
      try await client.wait("/nodes/n2") { $0["draining"]?.bool == true }
      let batch = try await client.submit(#"{"tasks":[{"task":"order"}]}"#)
      let waiting = try await client.wait(batch) { $0["waiting_for"]?.string == "node_suspect" }
      #expect(waiting["queued"]?.int == 1)
      await member.leave()
      try await client.wait(batch) { $0["waiting_for"]?.string == "task_type" }
    }
  }

  @Test("a node that leaves while a shard is running may finish the shard, and its results count")
  func leavesWithResults() async throws {
    try await Self.run(behaving: { $0.begin() }) { client, node, member in
      try await client.wait("/task-types") { $0["task_types"]?.elements?.count == 3 }
      let batch = try await client.submit(#"{"tasks":[{"task":"order"}]}"#)
      try await client.wait(batch) { $0["running"]?.int == 1 }
      await member.leave()
      try await client.wait("/nodes/n2") { $0["state"]?.string == "left" }
      #expect(try await client.get(batch)["running"]?.int == 1)
      for shard in node.shards { shard.completeAll() }
      let done = try await client.wait(batch) { $0["state"]?.string == "done" }
      #expect(done["ok"]?.int == 1 && done["retried"]?.int == 0 && done["nodes"]?["n2"]?.int == 1)
    }
  }
}

/// An HTTP client for a coordinator's API.
final class CoordinatorTestClient: @unchecked Sendable {
  // Guarded by: the loop's thread.
  let client: HTTPClient
  private let loop: EventLoop
  private let address: SocketAddress

  init(_ loop: EventLoop, _ address: SocketAddress) {
    self.loop = loop
    self.address = address
    client = HTTPClient(loop: loop)
  }

  /// Returns the response body as JSON, and checks that the response conforms to `/openapi.json`.
  func get(_ path: String, sourceLocation: SourceLocation = #_sourceLocation) async throws -> JSONValue {
    let response = try await client.fetch(HTTPClientRequest("http://\(address)\(path)"))
    let violations = DescribedAPI.coordinator.faults(of: response, to: "GET", path)
    #expect(violations == [], "\(path)", sourceLocation: sourceLocation)
    return try JSONValue.parse(response.body)
  }

  func text(_ path: String) async throws -> String {
    String(decoding: try await client.fetch(HTTPClientRequest("http://\(address)\(path)")).body, as: UTF8.self)
  }

  /// - Returns: the batch's path.
  func submit(_ body: String) async throws -> String {
    let request = HTTPClientRequest(
      "http://\(address)/batches", method: "POST", headers: ["Content-Type": "application/json"],
      body: .bytes(Array(body.utf8)))
    return try #require(try await client.fetch(request).headers["Location"])
  }

  @discardableResult
  func wait(_ path: String, until condition: (JSONValue) -> Bool) async throws -> JSONValue {
    for _ in 0..<3_000 {
      let value = try await get(path)
      if condition(value) { return value }
      try await loop.sleep(for: .milliseconds(5))
    }
    throw ConditionTimeout(text: "\(try await get(path))")
  }
}
