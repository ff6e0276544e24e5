import HTTP
import JSON
import Loop
import Messages
import Net
import Testing

@testable import Ignareo

@Suite(.timeLimit(.minutes(1))) struct StartReportTests {
  private let query = "&batch=b&coordinator=c&epoch=1&term=1"

  private func task(_ index: Int, _ fields: String = "") -> String {
    #"{"index":\#(index),"task":"sleep","args":{"seconds":50}\#(fields)}"#
  }

  private func wait(for held: [HeldTask], in shard: Shard, _ node: NodeBench) async throws {
    while true {
      let line = shard.lines.last { $0["held"] != nil }
      if case .held(held)? = line.flatMap({ ShardLine($0.bytes) }) { return }
      try await node.loop.sleep(for: .milliseconds(2))
    }
  }

  private func poll(_ message: LeaseMessage, _ node: NodeBench) async throws -> LeaseMessage {
    let request = HTTPClientRequest(
      node.url + "/leases?coordinator=c&epoch=1&term=1", method: "POST", headers: ["Content-Type": "application/json"],
      body: .bytes(message.bytes))
    return try #require(LeaseMessage(try await node.client.fetch(request).body))
  }

  @Test func shardIsAcknowledgedEvenIfNothingIsHeld() async throws {
    try await withNode { node in try await wait(for: [], in: Shard(node, [task(0)], query: query), node) }
  }

  @Test func limitedTasksWaitForALeaseAndStartByPriority() async throws {
    try await withNode { node in
      let limit = #","repeatable":false,"key":"k","limit":{"concurrency":1}"#
      let shard = Shard(node, [task(0, limit), task(1, limit + #","priority":5"#), task(2)], query: query)
      try await wait(for: [0, 1].map { HeldTask(index: $0, reason: .limit) }, in: shard, node)
      var message = LeaseMessage(session: 5)
      let response = try await poll(message, node)
      #expect(response.reports == [.want(TaskKey("k".utf8), interval: .zero), .synced])
      message.nodeTimestamp = response.nodeTimestamp
      message.orders = [.grant(TaskKey("k".utf8), elsewhere: SlotUsage(), debt: [])]
      _ = try await poll(message, node)
      try await wait(for: [HeldTask(index: 0, reason: .limit)], in: shard, node)
      message.session = 6
      #expect(try await poll(message, node).session == 0)
    }
  }

  @Test func changeThatOvertakesAShardWins() async throws {
    try await withNode { node in
      var message = LeaseMessage(session: 5)
      message.overrides = [BatchOverride(batch: "b", revision: 2, limits: ["k": TaskLimit(concurrency: 1)])]
      _ = try await poll(message, node)
      let older = #"{"override":"b","revision":1,"limits":{"k":null}}"#
      let shard = Shard(node, [older, task(0, #","key":"k""#)], query: query)
      try await wait(for: [HeldTask(index: 0, reason: .limit)], in: shard, node)
    }
  }
}
