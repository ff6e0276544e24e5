import Batch
import Clockwork
import JSON
import Loop
import Messages
import Testing

@testable import Coordinator

/// Tests that the in-memory shortcuts for delivering results return the same data as the journal.
@Suite(.timeLimit(.minutes(2))) struct ResultPathTests {
  private static func line(_ index: Int, _ text: String) -> String {
    #"{"index":\#(index),"status":"ok","value":"\#(text)","started_ms":0.1,"duration_ms":1.5}"#
  }

  private static func tasks(_ count: Int) -> String {
    "[" + (0..<count).map { #"{"task":"echo","id":"t\#($0)"}"# }.joined(separator: ",") + "]"
  }

  @Test("a node gets a receipt for large results while their shard runs, and only once they are visible")
  func receipt() async throws {
    try await TestCoordinator.run { coordinator in
      let node = try coordinator.node("n1") { shard in
        shard.write(Self.line(0, "short"))
        shard.begin()
        shard.write(Self.line(1, String(repeating: "x", count: ShardReceipt.intervalBytes)))
      }
      var receipts: [String] = []
      node.onReceipt = {
        receipts += $0
        #expect(coordinator.service.registry.all.map(\.resultCount) == [2])
      }
      _ = try await coordinator.submit(Self.tasks(3))
      try await coordinator.until { !receipts.isEmpty }
      #expect(receipts == ["\(node.shards[0].id).2"])
    }
  }

  @Test("a malformed page fails its task alone; a follower and the summary agree with the journal")
  func follower() async throws {
    try await TestCoordinator.run { coordinator in
      let page = String(repeating: #"<a href=\"é\">\n"#, count: 8_000)
      let node = try coordinator.node("n1") { $0.begin() }
      let path = try await coordinator.submit(Self.tasks(4))
      let following = coordinator.service.loop.spawn { try await coordinator.get("\(path)/results?follow=true").text }
      try await coordinator.until { coordinator.service.keeper.openStreamCount == 1 && node.begun.count == 4 }
      for (index, text) in [(3, page), (0, "short"), (1, page + #"\x"# + page), (2, page)] {
        node.shards[0].write(Self.line(index, text))
      }
      node.shards[0].end()
      let followed = try await following.value
      let stored = try await coordinator.get("\(path)/results")
      #expect(followed.utf8.elementsEqual(stored.body))
      let lines = try stored.lines
      #expect(lines.map { $0["id"]?.string } == ["t3", "t0", "t1", "t2"])
      #expect(lines.map { $0["status"]?.string } == ["ok", "ok", "error", "ok"])
      let incremental = try await coordinator.get("\(path)/summary").json
      for batch in coordinator.service.registry.all { batch.summary = ResultSummary(by: []) }
      #expect(try await coordinator.get("\(path)/summary").json == incremental)
    }
  }

  @Test("the cache of recent results is bounded, and never skips over a missing result")
  func recent() {
    let batch = WallClock.newIdentifier()
    let other = WallClock.newIdentifier()
    var recent = RecentResults(maxBytes: 100)
    for (seqs, bytes) in [(1...2, 40), (3...5, 40), (6...6, 101), (7...8, 40)] {
      recent.add(seqs.map { ResultLine(seq: $0, status: .ok, bytes: [0x0a]) }, bytes: bytes, of: batch)
    }
    let found = (0...8).map { recent.lines(of: batch, after: $0, upTo: 2)?.map(\.seq) }
    #expect(found == [nil, nil, [3, 4], [4, 5], [5], nil, [7, 8], [8], nil])
    #expect(recent.lines(of: other, after: 2, upTo: 2) == nil)
    recent.forget(batch, through: 7)
    #expect([4, 7].map { recent.lines(of: batch, after: $0, upTo: 2)?.map(\.seq) } == [nil, [8]])
  }
}
