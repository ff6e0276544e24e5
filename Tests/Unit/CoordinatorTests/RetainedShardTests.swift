import Clockwork
import HTTP
import Loop
import Messages
import Net
import Testing

@testable import Batch
@testable import Coordinator

/// Tests how a coordinator lists and acknowledges the shards that nodes retain.
@Suite(.timeLimit(.minutes(2))) struct RetainedShardTests {
  private func list(
    _ coordinator: TestCoordinator, _ node: FakeNode
  ) async -> Result<[RetainedShard], RetainedShard.ListError> {
    await withUnsafeContinuation { continuation in
      coordinator.service.transport.listShards(of: "n", at: node.authority) { continuation.resume(returning: $0) }
    }
  }

  @Test("a node lists the shards that it retains, and a malformed list or an unreachable node is an error")
  func list() async throws {
    try await TestCoordinator.run { coordinator in
      let node = try coordinator.node("n1")
      #expect(try await list(coordinator, node).get() == [])
      let id = "0197a000-0000-7000-8000-000000000000"
      let batch = "0197a000-0000-7000-8000-000000000001"
      let shard =
        #""id":"\#(id)","coordinator":"c1","epoch":7,"tasks":2,"ended":1,"indexes":[3,9],"attached":true"#
      node.held = #"{"shards":[{\#(shard),"batch":"\#(batch)"},{\#(shard)}]}"#
      let held = try await list(coordinator, node).get()
      #expect(held.map(\.id.text) == [id, id] && held.map(\.batch?.text) == [batch, nil])
      #expect(held[0].indexes == [3, 9] && held[0].finishedCount == 1 && held[0].epoch == 7 && held[0].isAttached)
      node.held = "[]"
      let malformed = await list(coordinator, node)
      #expect(throws: RetainedShard.ListError.self) { try malformed.get() }
      node.close()
      let unreachable = await list(coordinator, node)
      #expect(throws: RetainedShard.ListError.self) { try unreachable.get() }
    }
  }

  /// A fake node that records each request and passes it, with its 1-based number, to the test's closure.
  private final class ScriptedNode: HTTPHandler, @unchecked Sendable {
    // Guarded by: the loop's thread.
    private var server: HTTPServer!
    private let respond: (Int, HTTPExchange) -> Void
    private(set) var targets: [String] = []

    init(_ loop: EventLoop, _ respond: @escaping (Int, HTTPExchange) -> Void) throws {
      self.respond = respond
      server = try HTTPServer(loop: loop, address: SocketAddress(ip: "127.0.0.1", port: 0)!, handler: self)
    }

    var authority: Authority { Authority(host: "127.0.0.1", port: server.localAddress.port) }
    func close() { server.close() }

    func handle(_ exchange: HTTPExchange) {
      targets.append("\(exchange.request.method) \(exchange.request.target)")
      respond(targets.count, exchange)
    }
  }

  @Test("acknowledgements that no shard request carries are sent separately, in order, and dropped if sending fails")
  func acknowledgements() async throws {
    try await TestCoordinator.run { coordinator in
      let script = try ScriptedNode(coordinator.loop) { number, exchange in
        if number >= 3 { exchange.abort() } else { exchange.respond(.notFound("")) }
      }
      defer { script.close() }
      let acknowledgements = Acknowledgements(client: coordinator.client, maxDelay: .milliseconds(1))
      acknowledgements.sender = ShardSender(name: "c1", epoch: 7, token: 10)
      let ids = (0..<5).map { _ in WallClock.newIdentifier() }
      acknowledgements.add(ids, of: "n", at: script.authority)
      #expect(acknowledgements.takeIDs(for: "other") == [])
      try await coordinator.until { acknowledgements.isIdle }
      // The client may have retried an idempotent request, so duplicates are ignored.
      let expected = ids.prefix(3).map { "DELETE /shards/\($0.text)?coordinator=c1&epoch=7&term=a" }
      #expect(Set(script.targets) == Set(expected))
      #expect(Array(script.targets.prefix(3)) == expected)
      let many = (0..<2_000).map { _ in WallClock.newIdentifier() }
      let delayed = Acknowledgements(client: coordinator.client)
      delayed.add(many, of: "n", at: script.authority)
      let first = delayed.takeIDs(for: "n")
      #expect(first == Array(many[976..<1_040]))
      delayed.forget("n")
      #expect(delayed.takeIDs(for: "n") == [] && delayed.isIdle)
      delayed.close()
    }
  }
}
