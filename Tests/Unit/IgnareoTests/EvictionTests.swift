import Clockwork
import HTTP
import JSON
import Loop
import Messages
import Net
import Testing

@testable import Ignareo

@Suite("Which tasks a node stops on its own", .timeLimit(.minutes(2)))
struct EvictionTests {
  /// A site that holds each request to `/hold` until `release`, and responds to all others.
  private final class Shop {
    private(set) var site: Website!
    private var held: [HTTPExchange] = []

    init(_ node: NodeBench) throws {
      site = try Website(node.loop) { [unowned self] _, exchange in
        if exchange.request.path == "/hold" { held.append(exchange) } else { exchange.respond(status: 200) }
      }
    }

    func awaitHeld(_ count: Int, _ node: NodeBench) async throws {
      while held.count < count { try await node.loop.sleep(for: .milliseconds(2)) }
    }

    func release() { for exchange in held where exchange.isOpen { exchange.respond(status: 200) } }

    /// - Parameter steps: `@` stands for the site's origin.
    func flow(_ index: Int, _ steps: String, fields: String = "") -> String {
      #"{"index":\#(index),\#(fields)"task":"flow","args":{"steps":[\#(steps.replacing("@", with: site.url("")))]}}"#
    }
  }

  private static let order = #"{"post":"@/orders"}"#
  private static let waiting = #"{"get":"@/hold"},\#(order)"#

  /// Sends flows that each wait for the site. The first two are restartable, and the others are not.
  private func start(_ shop: Shop, _ node: NodeBench, query: String = "") async throws -> Shard {
    let shard = Shard(
      node,
      [
        shop.flow(0, Self.waiting), shop.flow(1, #"{"post":"@/login","repeatable":true},\#(Self.waiting)"#),
        shop.flow(2, #"{"post":"@/login"},\#(Self.waiting)"#), shop.flow(3, #"{"post":"@/hold?key=k"}"#),
        shop.flow(4, #"{"for_each":[1],"as":"n","at_once":2,"do":[{"post":"@/cart"},{"get":"@/hold"}]}"#),
        shop.flow(5, #"{"get":"@/hold","repeatable":false}"#),
        shop.flow(6, Self.waiting, fields: #""repeatable":false,"#),
      ], query: "&batch=b&coordinator=c&epoch=1&term=1" + query)
    try await shop.awaitHeld(7, node)
    return shard
  }

  @Test("a drain hands back flows before their first write, and waits for the others and for direct tasks")
  func drain() async throws {
    try await withNode(loops: 2) { node async throws in
      let shop = try Shop(node)
      defer { shop.site.close() }
      let shard = try await start(shop, node)
      let direct = try await node.add(#"{"task":"http","args":{"url":"\#(shop.site.url("/hold"))"}}"#)
      _ = try await node.add(#"{"task":"echo","delay_s":600}"#)
      try await shop.awaitHeld(8, node)
      let drain = node.loop.spawn { await node.service.drain(.init(timeout: .zero, eviction: .restartable)) }
      try await eventually(node.loop, "the hand-back") { shard[0] != nil && shard[1] != nil }
      #expect([0, 1].allSatisfy { shard[$0]?["begun"]?.bool == false })
      try await eventually(node.loop, "the count") { node.service.taskDrain.wait?.tasks == 6 }
      let wait = try #require(DrainWait(try await node.ask("GET", "/status").json["drain_wait"]))
      #expect((3_500...3_602).contains(WallClock.now.duration(to: wait.until).inSeconds))
      shop.release()
      await drain.value
      try await eventually(node.loop, "the end") { shard.isComplete }
      #expect((2...6).allSatisfy { shard[$0]?["status"]?.string == "ok" })
      #expect(try await node.ask("GET", direct).json["status"]?.string == "ok" && node.pool.lostDirectTasks == 1)
      #expect(shop.site.requests.count { $0 == "POST /orders" } == 2)
    }
  }

  @Test("a direct task that has started keeps its attempts in a drain")
  func directRetries() async throws {
    try await withNode { node async throws in
      let site = try Website(node.loop) { site, exchange in
        exchange.respond(status: site.requests.count < 3 ? 502 : 200)
      }
      defer { site.close() }
      let task = try await node.add(#"{"task":"http","attempts":3,"args":{"url":"\#(site.url())"}}"#)
      try await eventually(node.loop, "its first attempt") { !site.requests.isEmpty }
      await node.service.drain(.init(timeout: .zero, eviction: .restartable))
      #expect(try await node.ask("GET", task).json["status"]?.string == "ok" && node.pool.lostDirectTasks == 0)
    }
  }

  @Test("an explicit drain timeout stops all tasks, and a flow names its last write")
  func drainTimeout() async throws {
    try await withNode { node async throws in
      let shop = try Shop(node)
      defer { shop.site.close() }
      let shard = try await start(shop, node)
      await node.service.drain(.init(drainTimeout: .zero))
      try await eventually(node.loop, "the end") { shard.isComplete }
      #expect((0...6).map { shard[$0]?["status"]?.string == "cancelled" } == (0...6).map { $0 > 1 })
      let writes = [
        "0 (POST \(shop.site.url("/login")))", "0 (POST \(shop.site.url("/hold")))",
        "0/do/0 (POST \(shop.site.url("/cart")))", "0 (GET \(shop.site.url("/hold")))",
      ]
      #expect((2...6).map { shard[$0]?["last_write"]?.string } == writes.map { "/args/steps/\($0)" } + [nil])
      #expect(!shop.site.requests.contains("POST /orders"))
    }
  }

  @Test(
    "after the grace period, non-restartable tasks continue only if the coordinator is gone", arguments: [true, false])
  func grace(isGone: Bool) async throws {
    try await withNode(shards: ShardRegistry.Bounds(grace: .milliseconds(500))) { node async throws in
      node.service.api.shards.watch.hasExited = { $0 == MemberProcessID(name: "m", started: 7) && isGone }
      let shop = try Shop(node)
      defer { shop.site.close() }
      let shard = try await start(shop, node, query: "&member=m&started=7")
      shard.transfer.cancel()
      try await eventually(node.loop, "the grace period") { node.pool.registry.running == (isGone ? 5 : 0) }
      shop.release()
      let again = Shard(again: shard.id, node, after: 0, epoch: 2)
      try await eventually(node.loop, "the end") { again.isComplete }
      #expect([0, 1].allSatisfy { again[$0]?["begun"]?.bool == false })
      #expect((2...6).allSatisfy { again[$0]?["status"]?.string == (isGone ? "ok" : "cancelled") })
    }
  }

  @Test("an extension ends after the task's timeout, also if the task's own clock is paused")
  func extensionEnds() async throws {
    try await withNode(shards: ShardRegistry.Bounds(grace: .milliseconds(500))) { node async throws in
      node.service.api.shards.watch.hasExited = { _ in true }
      let shop = try Shop(node)
      defer { shop.site.close() }
      let steps = #"{"wait_until":"2100-01-01T00:00:00Z"},\#(Self.order)"#
      let shard = Shard(
        node, [shop.flow(0, steps, fields: #""timeout_s":0.5,"repeatable":false,"#)],
        query: "&coordinator=c&epoch=1&term=1&member=m&started=7")
      try await eventually(node.loop, "it runs") { shard.status == 200 && node.pool.registry.running == 1 }
      let start = MonotonicClock.now
      shard.transfer.cancel()
      try await eventually(node.loop, "it stops") { node.pool.isIdle }
      #expect(MonotonicClock.now - start > .milliseconds(900))
    }
  }

  @Test("a repeatable task with a step that is declared a write is refused before any request")
  func contradiction() async throws {
    try await withNode { node async throws in
      let shop = try Shop(node)
      defer { shop.site.close() }
      let shard = Shard(node, [shop.flow(0, #"{"get":"@/buy","repeatable":false}"#, fields: #""repeatable":true,"#)])
      try await eventually(node.loop, "the end") { shard.isComplete }
      #expect(shard[0]?["error"]?["pointer"]?.string == "/args/steps/0/repeatable" && shop.site.requests.isEmpty)
    }
  }
}
