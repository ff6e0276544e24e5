import HTTP
import JSON
import Loop
import Messages
import Net
import Swim
import Synchronization
import Testing

@testable import Gossip

@Suite("Load board and nodes view", .timeLimit(.minutes(2))) struct NodesEndpointTests {
  /// A stub that responds to load polls like a node, and counts them.
  private final class Responses: Sendable {
    let count = Atomic<Int>(0)

    func ask(on loop: EventLoop) -> LoadPoller.FetchStatus {
      { [self] _, authority, _, then in
        let load = MemberLoad(capacity: 100, running: count.wrappingAdd(1, ordering: .relaxed).newValue)
        loop.schedule(after: .zero) { then(authority.port == 55568 ? .load(load) : .failure(reason: "refused")) }
      }
    }
  }

  private final class API: HTTPHandler, @unchecked Sendable {
    // Guarded by: the loop's thread, on which the server calls it.
    let view: NodesEndpoint
    init(_ view: NodesEndpoint) { self.view = view }

    func handle(_ exchange: HTTPExchange) {
      let segments = exchange.request.pathSegments
      if segments.count == 2 { view.respond(to: exchange, name: segments[1]) } else { view.respond(to: exchange) }
    }
  }

  @Test("in follow mode, a node is polled repeatedly after it joins, and its load is dropped when it leaves")
  func follow() async throws {
    let coordinator = try await Party.start("c", role: .coordinator)
    let responses = Responses()
    let board = await coordinator.on {
      LoadPoller(membership: $0, mode: .continuous, fetchStatus: responses.ask(on: $0.loop))
    }
    let node = try await Party.start("n", join: [coordinator.gossip])
    try await coordinator.waits("n was asked twice") { _ in
      responses.count.load(ordering: .relaxed) >= 2 && board.loads["n"]?.capacity == 100
    }
    await node.leave()
    try await coordinator.waits("the load of n is forgotten") { _ in board.loads["n"] == nil }
    await coordinator.on { _ in board.close() }
    await coordinator.kill()
  }

  @Test("in on-demand mode, concurrent refreshes share one poll, and an immediate repeat causes none")
  func onDemand() async throws {
    let first = try await Party.start("a")
    let second = try await Party.start("b", join: [first.gossip])
    try await first.sees("a", "b")
    let responses = Responses()
    let board = await first.on { LoadPoller(membership: $0, mode: .onDemand, fetchStatus: responses.ask(on: $0.loop)) }
    let seen = Lock(0)
    await first.loop.spawn {
      for _ in 0..<10 {
        board.refresh {
          seen.withLock { $0 += 1 }
          // An immediate second refresh must not start another poll.
          board.refresh { seen.withLock { $0 += 1 } }
        }
      }
    }.value
    try await first.waits("all are answered") { _ in seen.withLock { $0 } == 20 }
    #expect(responses.count.load(ordering: .relaxed) == 1)
    await first.on { _ in board.close() }
    await first.kill()
    await second.kill()
  }

  @Test("a refresh completes without waiting for a node that does not respond")
  func silence() async throws {
    let first = try await Party.start("a")
    let second = try await Party.start("b", join: [first.gossip])
    try await first.sees("a", "b")
    let board = await first.on { membership in
      LoadPoller(membership: membership, mode: .onDemand) { _, _, _, then in
        membership.loop.schedule(after: .seconds(20)) { then(.failure(reason: "too late")) }
      }
    }
    let isResponded = Lock(false)
    await first.on { _ in board.refresh { isResponded.withLock { $0 = true } } }
    try await first.waits("the page is answered", within: .seconds(10)) { _ in isResponded.withLock { $0 } }
    await first.on { _ in board.close() }
    await first.kill()
    await second.kill()
  }

  private final class StatusAPI: HTTPHandler, Sendable {
    func handle(_ exchange: HTTPExchange) {
      guard exchange.request.path == "/status" else { return exchange.respond(.notFound(exchange.request.path)) }
      exchange.respond(json: Array(#"{"capacity":5,"running":3,"messages":19,"task_types":["echo"]}"#.utf8))
    }
  }

  @Test("the load board polls a node's load over HTTP, and reports a node that stops responding")
  func client() async throws {
    let first = try await Party.start("a")
    let server = try await first.loop.spawn { [loop = first.loop] in
      try HTTPServer(loop: loop, address: SocketAddress(ip: "127.0.0.1", port: 0)!, handler: StatusAPI())
    }.value
    let http = await first.on { _ in server.localAddress }
    let reasons = Lock<[String]>([])
    let (board, client) = await first.on { membership in
      let client = HTTPClient(loop: membership.loop)
      let board = LoadPoller(
        membership: membership, client: client, requestBuilder: MemberRequestBuilder(), mode: .continuous)
      board.onPollFailure = { member, _, reason in reasons.withLock { $0.append("\(member.name): \(reason)") } }
      return (board, client)
    }
    let second = try await Party.start("b", join: [first.gossip], http: http)
    try await first.waits("the load of b") { _ in
      board.loads["b"] == MemberLoad(capacity: 5, running: 3, taskTypes: ["echo"])
    }
    await first.on { _ in server.close() }
    try await first.waits("the silence of b") { _ in reasons.withLock { $0.contains { $0.hasPrefix("b: ") } } }
    await first.on { _ in
      board.close()
      client.close()
    }
    await first.kill()
    await second.kill()
  }

  @Test("/nodes serves JSON, HTML for browsers and a single node by name, with 404 and 400 for bad requests")
  func http() async throws {
    let first = try await Party.start("a")
    let second = try await Party.start("b", join: [first.gossip])
    try await first.sees("a", "b")
    let responses = Responses()
    let own = Array(#"{"capacity":7,"running":1,"messages":19}"#.utf8)
    let server = try await first.loop.spawn { [membership = first.membership, loop = first.loop] in
      let board = LoadPoller(membership: membership, mode: .onDemand, fetchStatus: responses.ask(on: loop))
      let api = API(NodesEndpoint(membership: membership, poller: board) { own })
      return try HTTPServer(loop: loop, address: SocketAddress(ip: "127.0.0.1", port: 0)!, handler: api)
    }.value
    let address = await first.on { _ in server.localAddress }
    func get(_ target: String, accept: String = "*/*") async throws -> String {
      let client = try await Stranger.connect(to: address)
      let request = "GET \(target) HTTP/1.1\r\nHost: a\r\nAccept: \(accept)\r\nConnection: close\r\n\r\n"
      await client.write(Array(request.utf8))
      await client.waitForEnd()
      defer { client.stop() }
      return await client.text()
    }
    let all = try await get("/nodes")
    #expect(all.contains("application/json") && all.contains(#""capacity":107,"running":2}"#), "\(all)")
    #expect(try await get("/nodes?role=coordinator").contains(#""nodes":[]"#))
    #expect(try await get("/nodes/b").contains(#""name":"b","role":"node","state":"alive""#))
    let missing = try await get("/nodes/zzz")
    #expect(missing.hasPrefix("HTTP/1.1 404 ") && missing.contains("No member is named 'zzz'"))
    let problem = try await get("/nodes?state=alife")
    #expect(problem.hasPrefix("HTTP/1.1 400 ") && problem.contains("'alife' is not one of alive, suspect, dead, left"))
    let page = try await get("/nodes", accept: "text/html,application/xhtml+xml;q=0.9,*/*;q=0.8")
    #expect(page.contains("Content-Type: text/html; charset=utf-8") && page.contains("<td>b</td>"))
    await first.on { _ in server.close() }
    await first.kill()
    await second.kill()
  }
}
