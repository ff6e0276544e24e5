import Clockwork
import HTTP
import JSON
import Loop
import Net
import Testing

@testable import Ignareo

/// An attempt begins only when it has every resource that it needs, including a connection. These tests use a server
/// that withholds its responses to tie up all of a node's connections to that server.
@Suite("When an attempt begins", .timeLimit(.minutes(2)))
struct AttemptStartTests {
  /// A node's maximum number of concurrent connections to one host.
  private static let connections = 256

  private final class HeldExchanges: @unchecked Sendable {
    // Guarded by: the loop of the test.
    var exchanges: [HTTPExchange] = []
  }

  private func shard(of count: Int, _ node: NodeBench, _ site: Website, query: String = "") -> Shard {
    Shard(
      node,
      (0..<count).map {
        #"{"index":\#($0),"key":"k","task":"http","args":{"url":"\#(site.url("/\($0)"))","method":"POST"}}"#
      }, query: "&batch=b&coordinator=c&epoch=1&term=1\(query)")
  }

  /// Sends a shard that occupies all of a node's connections to a server that withholds its responses. The shard has
  /// `waiting` more tasks than there are connections.
  private func withFullSite(
    waiting: Int, capacity: Int, _ body: @escaping @Sendable (NodeBench, HeldExchanges, Shard) async throws -> Void
  ) async throws {
    try await withNode(capacity: capacity) { node async throws in
      let held = HeldExchanges()
      let site = try Website(node.loop) { _, exchange in held.exchanges.append(exchange) }
      defer { site.close() }
      let shard = shard(of: Self.connections + waiting, node, site)
      try await eventually(node.loop, "all connections are taken") { held.exchanges.count == Self.connections }
      try await body(node, held, shard)
    }
  }

  @Test("time spent waiting for a connection does not count as part of the attempt")
  func connection() async throws {
    try await withFullSite(waiting: 1, capacity: 1000) { node, held, shard async throws in
      try await node.loop.sleep(for: .milliseconds(30))
      for exchange in held.exchanges { exchange.respond(status: 200) }
      try await eventually(node.loop, "the last one is asked") { held.exchanges.count > Self.connections }
      held.exchanges[Self.connections].respond(status: 200)
      try await eventually(node.loop, "all have ended") { shard.isComplete }
      // The last attempt began when a connection became free, not when the event loop first picked it up.
      #expect(shard.lines.compactMap { $0["held_ms"]?.double }.max() ?? 0 >= 30)
    }
  }

  @Test("the node itself hands back tasks that have not begun by the shard's deadline", arguments: [0, 20])
  func deadline(milliseconds: Int) async throws {
    try await withNode(capacity: 1000) { node async throws in
      let held = HeldExchanges()
      let site = try Website(node.loop) { _, exchange in held.exchanges.append(exchange) }
      defer { site.close() }
      let shard = shard(of: Self.connections + 4, node, site, query: "&begin_within_ms=\(milliseconds)")
      try await eventually(node.loop, "each was sent or came back") {
        shard.lines.count { $0["begun"]?.bool == false } + held.exchanges.count == Self.connections + 4
      }
      #expect(held.exchanges.count <= (milliseconds == 0 ? 0 : Self.connections))
    }
  }

  @Test("tasks that are cancelled together do not start on the connections that the cancellation frees")
  func cancelledTogether() async throws {
    try await withFullSite(waiting: 40, capacity: 1000) { node, held, shard async throws in
      let host = held.exchanges[0].request.headers["Host"] ?? ""
      let sibling = Shard(node, [#"{"index":999,"task":"http","args":{"url":"http://\#(host)/"}}"#])
      try await eventually(node.loop, "it is taken") { sibling.status == 200 }
      _ = try await node.ask("DELETE", "/shards/\(shard.id)?keep=true")
      try await eventually(node.loop, "all have ended") { shard.isComplete && sibling.isComplete }
      #expect(sibling.lines.contains { $0["begun"]?.bool == false })
      #expect(shard.lines.count { $0["effect"]?.bool == true } == Self.connections)
    }
  }

  @Test("after a Retry-After, waiting tasks with the same key are delayed and other tasks get the connection")
  func retryAfter() async throws {
    try await withFullSite(waiting: 1, capacity: 1000) { node, held, _ async throws in
      let refused = node.loop.now
      let host = held.exchanges[0].request.headers["Host"] ?? ""
      for exchange in held.exchanges { exchange.respond(status: 429, headers: ["Retry-After": "1"]) }
      let other = Shard(node, [#"{"index":0,"key":"other","task":"http","args":{"url":"http://\#(host)/other"}}"#])
      try await eventually(node.loop, "both are asked") { held.exchanges.count == Self.connections + 2 }
      #expect(other.status == 200 && held.exchanges.contains { $0.request.path == "/other" })
      #expect(node.loop.now - refused > .milliseconds(900))
    }
  }

  @Test("a draining node immediately hands back tasks that have not begun, and finishes the others")
  func drain() async throws {
    try await withNode(capacity: Self.connections + 2) { node async throws in
      let held = HeldExchanges()
      let site = try Website(node.loop) { _, exchange in held.exchanges.append(exchange) }
      defer { site.close() }
      // Two tasks wait for a connection, and two more wait for a slot in the node's pool.
      let shard = shard(of: Self.connections + 4, node, site)
      try await eventually(node.loop, "all connections are taken") { held.exchanges.count == Self.connections }
      node.pool.drain {}
      try await eventually(node.loop, "four come back") { shard.indexes.count == 4 }
      // The stream also has a load report every second. Only result lines have an index.
      for line in shard.lines where line["index"] != nil {
        #expect(line["begun"]?.bool == false && line["error"]?["code"]?.string == "rejected")
        #expect(line["error"]?["effect"]?.bool == false)
      }
      for exchange in held.exchanges { exchange.respond(status: 200) }
      try await eventually(node.loop, "the others end") { shard.isComplete }
      #expect(shard.lines.count { $0["status"]?.string == "ok" } == Self.connections)
    }
  }

  @Test("a node hands back the tasks that a coordinator recalls, unless they have begun")
  func handBack() async throws {
    try await withFullSite(waiting: 4, capacity: Self.connections + 2) { node, held, shard async throws in
      // Of the three recalled tasks, one is running, one waits for a connection, and one waits for a slot in the pool.
      let last = Self.connections + 3
      let wanted = "index=0&index=\(Self.connections)&index=\(last)"
      let response = try await node.ask("DELETE", "/shards/\(shard.id)?keep=true&unbegun=true&\(wanted)")
      #expect(response.json["cancelled"]?.int == 3)
      try await eventually(node.loop, "two come back") { shard.lines.count { $0["begun"]?.bool == false } == 2 }
      #expect(Set(shard.indexes) == [Self.connections, last])
      for exchange in held.exchanges { exchange.respond(status: 200) }
      try await eventually(node.loop, "the two that wait are asked") { held.exchanges.count == Self.connections + 2 }
      for exchange in held.exchanges.suffix(2) { exchange.respond(status: 200) }
      try await eventually(node.loop, "the others end") { shard.isComplete }
      #expect(shard.lines.count { $0["status"]?.string == "ok" } == Self.connections + 2)
      #expect(try await node.ask("DELETE", "/shards/\(shard.id)?unbegun=2").status == 400)
    }
  }

  @Test("a node reports which tasks wait for a connection, if the coordinator's message version supports that")
  func held() async throws {
    try await withNode(capacity: 1000) { node async throws in
      let held = HeldExchanges()
      let site = try Website(node.loop) { _, exchange in held.exchanges.append(exchange) }
      defer { site.close() }
      let first = shard(of: 1, node, site)
      let count = Self.connections + 2
      let tasks = (0..<count).map { index in
        let url = site.url("/\(index)")
        return #"{"index":\#(index),"attempt":1,"task":"http","args":{"url":"\#(url)"}}"#
      }
      let shard = Shard(node, tasks, query: "&batch=b&coordinator=c&epoch=1&term=1")
      func reportedIndexes() -> [Int]? { shard.lines.last { $0["held"] != nil }?["held"]?.elements?.compactMap(\.int) }
      try await eventually(node.loop, "three wait, and it is told") { reportedIndexes()?.count == 3 }
      for exchange in held.exchanges { exchange.respond(status: 200) }
      held.exchanges = []
      try await eventually(node.loop, "none waits") { reportedIndexes() == [] }
      for exchange in held.exchanges { exchange.respond(status: 200) }
      try await eventually(node.loop, "all have ended") { shard.isComplete && first.isComplete }
    }
  }
}
