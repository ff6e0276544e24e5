import Clockwork
import HTTP
import JSON
import Loop
import Net
import Testing

@testable import Ignareo

@Suite("Retention of shards on a node", .timeLimit(.minutes(2)))
struct ShardRetentionTests {
  /// A result large enough to fill one chunk of a shard's retained lines by itself.
  private static let value = AnyJSON(.string(String(repeating: "x", count: Limits.shardChunkBytes)))

  private static let largeTypes: TaskTypes = {
    var types = TaskTypes.builtIn
    types.register("large", repeatable: true, summary: "gives much") { (_: AnyJSON, _) in value }
    return types
  }()

  private func large(_ count: Int) -> [String] { (0..<count).map { #"{"index":\#($0),"task":"large"}"# } }

  /// Sends a shard and reads its response to the end.
  private func ended(_ node: NodeBench, _ tasks: [String] = [#"{"index":0,"task":"echo"}"#]) async throws -> Shard {
    let shard = Shard(node, tasks)
    try await eventually(node.loop, "the end") { shard.end != nil }
    #expect(shard.isComplete)
    return shard
  }

  private func heldIDs(_ node: NodeBench) async throws -> [String] {
    try await node.ask("GET", "/shards").json["shards"]?.elements?.compactMap { $0["id"]?.string } ?? []
  }

  @Test("a shard and its results are freed when the coordinator's next shard lists it as done")
  func done() async throws {
    try await withNode { node async throws in
      let shards = [try await ended(node), try await ended(node), try await ended(node)]
      #expect(try await heldIDs(node).sorted() == shards.map(\.id).sorted())
      #expect(try await node.metrics()["ignareo_shards_held_bytes"] ?? 0 > 0)
      // The node ignores `done` from another coordinator, and ignores unknown shard IDs.
      let stranger = Shard(node, [], query: "&coordinator=d&done=\(shards[0].id)")
      try await eventually(node.loop, "the end") { stranger.end != nil }
      #expect(try await heldIDs(node).count == 3)
      let unknownID = "0197a000-0000-7000-8000-000000000000"
      let done = "&done=\(shards[0].id),\(unknownID)&done=\(shards[1].id)"
      let next = Shard(node, [], query: "&coordinator=c&epoch=1&term=1" + done)
      try await eventually(node.loop, "the end") { next.end != nil }
      #expect(next.status == 200)
      #expect(try await heldIDs(node) == [shards[2].id])
      let last = "/shards?messages=19&id=\(unknownID)&coordinator=c&epoch=0&term=0&done=\(shards[2].id)"
      #expect(try await node.ask("POST", last, "", type: "application/x-ndjson").status == 409)
      #expect(try await heldIDs(node) == [shards[2].id])
      #expect(try await node.ask("DELETE", "/shards/\(shards[2].id)").json["cancelled"]?.int == 0)
      #expect(try await heldIDs(node).isEmpty)
      #expect(try await node.metrics()["ignareo_shards_held_bytes"] == 0)
    }
  }

  @Test(
    "listing a running shard as done does not remove it, and cancelling a finished shard's tasks does not either")
  func notDone() async throws {
    let gate = TaskGate()
    try await withNode(types: gate.types) { node async throws in
      let shard = Shard(node, [#"{"index":0,"task":"gated"}"#])
      try await eventually(node.loop, "it runs") { shard.status == 200 }
      let next = Shard(node, [], query: "&coordinator=c&epoch=1&term=1&done=\(shard.id)")
      try await eventually(node.loop, "the end") { next.end != nil }
      #expect(try await heldIDs(node) == [shard.id])
      gate.open()
      try await eventually(node.loop, "the end") { shard.isComplete }
      for query in ["?keep=true", "?index=0", "?index=0&keep=false"] {
        #expect(try await node.ask("DELETE", "/shards/\(shard.id)\(query)").json["cancelled"]?.int == 0)
      }
      #expect(try await heldIDs(node) == [shard.id])
    }
  }

  @Test("an acknowledgment from the shard's own coordinator frees the retained lines")
  func receipt() async throws {
    try await withNode(types: Self.largeTypes) { node async throws in
      let shard = try await ended(node, [#"{"index":9,"task":"missing"}"#] + large(4))
      let before = try #require(try await node.metrics()["ignareo_shards_held_bytes"])
      for (query, status) in [
        ("d&epoch=1&term=1", 204), ("c&epoch=0&term=0", 409), ("c&epoch=1&term=1&durable=\(shard.id).-1", 400),
      ] {
        #expect(try await node.ask("PATCH", "/shards?durable=\(shard.id).4&coordinator=\(query)").status == status)
      }
      #expect(try await node.metrics()["ignareo_shards_held_bytes"] == before)
      #expect(try await node.ask("PATCH", "/shards?durable=\(shard.id).4&coordinator=c&epoch=1&term=1").status == 204)
      #expect(try await node.metrics()["ignareo_shards_held_bytes"] ?? before < before / 3)
      // A restarted coordinator gets the unacknowledged lines, and does not wait for the task that was handed back.
      let kept = try await node.ask("GET", "/shards").json["shards"]?.elements?.first
      #expect(kept?["indexes"]?.text == "[0,1,2,3]" && kept?["ended"]?.int == 4)
      let resumed = Shard(again: shard.id, node, after: 0)
      try await eventually(node.loop, "the end") { resumed.end != nil }
      #expect(resumed.isComplete && resumed.start == 4 && resumed.indexes.count == 1)
    }
  }

  @Test("a full result window reopens on an acknowledgment, on an acknowledgment timeout, or when its shard is freed")
  func window() {
    let window = ResultWindow(limit: 100)
    var share: ResultWindow.Share? = ResultWindow.Share(of: window)
    let openings: [() -> Void] = [
      { share?.release(through: 2) }, { share?.releaseOverdue(at: .zero + Limits.receiptTimeout) }, { share = nil },
    ]
    for open in openings {
      share?.add(line: 2, bytes: 101, at: .zero)
      share?.release(through: 1)
      share?.releaseOverdue(at: .zero)
      #expect(window.isFull)
      open()
      #expect(!window.isFull)
    }
  }

  @Test("a shard is rejected if the node already has one with the same ID")
  func twice() async throws {
    try await withNode { node async throws in
      let shard = try await ended(node)
      let path = "/shards?messages=19&id=\(shard.id)&coordinator=c&epoch=1&term=1"
      #expect(try await node.ask("POST", path, "", type: "application/x-ndjson").status == 409)
    }
  }

  @Test("a finished shard that its coordinator never requests again expires")
  func old() async throws {
    try await withNode(shards: ShardRegistry.Bounds(retention: .milliseconds(20))) { node async throws in
      let shard = try await ended(node)
      while try await heldIDs(node).contains(shard.id) { try await node.loop.sleep(for: .milliseconds(2)) }
      #expect(try await node.ask("GET", "/shards/\(shard.id)?coordinator=c&epoch=1&term=1").status == 404)
    }
  }

  @Test("over the size limit, the shards that finished first are evicted first, but never the newest")
  func tooMuch() async throws {
    try await withNode(types: Self.largeTypes, shards: ShardRegistry.Bounds(maxActiveBytes: 5 << 16)) {
      node async throws in
      let old = try await ended(node, large(2))
      let middle = try await ended(node, large(2))
      #expect(try await heldIDs(node).count == 2)
      // Reading the oldest shard again moves it to the end of the eviction order.
      let again = Shard(again: old.id, node, after: 0)
      try await eventually(node.loop, "the end") { again.end != nil }
      #expect(again.isComplete && again.indexes.count == 2)
      let new = try await ended(node, large(2))
      #expect(try await heldIDs(node).sorted() == [old.id, new.id].sorted())
      #expect(!(try await heldIDs(node)).contains(middle.id))
      // A single shard's results can exceed the limit. While the shard runs, its oldest results are dropped once sent.
      let huge = try await ended(node, large(40))
      #expect(huge.indexes.count == 40)
      #expect(try await heldIDs(node) == [huge.id])
      let resumed = Shard(again: huge.id, node, after: 0)
      try await eventually(node.loop, "the end") { resumed.end != nil }
      let start = try #require(resumed.start)
      #expect(resumed.isComplete && resumed.indexes.count == 40 - start && resumed.indexes.count < 20)
      #expect(try await node.metrics()["ignareo_shards_held_bytes"] ?? .infinity < Double(20 << 16))
    }
  }

  @Test("beyond the memory budget, results of repeatable tasks are evicted before older ones of other tasks")
  func evictionOrder() async throws {
    try await withNode(types: Self.largeTypes, shards: ShardRegistry.Bounds(maxIdleBytes: 5 << 16)) {
      node async throws in
      let once = (0..<2).map { #"{"index":\#($0),"task":"large","repeatable":false}"# }
      let oldest = try await ended(node, once)
      _ = try await ended(node, large(2))
      let second = try await ended(node, once)
      #expect(try await heldIDs(node).sorted() == [oldest.id, second.id].sorted())
      _ = try await ended(node, large(2))
      #expect(try await heldIDs(node).sorted() == [oldest.id, second.id].sorted())
      let third = try await ended(node, once)
      #expect(try await heldIDs(node).sorted() == [second.id, third.id].sorted())
    }
  }

  @Test("a detached shard with a large backlog of results starts no more tasks until a coordinator reattaches")
  func backlog() async throws {
    let gate = TaskGate()
    var types = gate.types
    types.register("large", repeatable: true, summary: "gives much") { (_: AnyJSON, context) in
      while !gate.hasOpened { try await context.sleep(.milliseconds(2)) }
      return Self.value
    }
    try await withNode(capacity: 12, types: types, shards: ShardRegistry.Bounds(maxBacklogBytes: 1 << 18)) {
      node async throws in
      let shard = Shard(node, large(24))
      try await eventually(node.loop, "it runs") { shard.status == 200 && node.pool.registry.running == 12 }
      shard.transfer.cancel()
      while try await node.metrics()["ignareo_shards_detached"] != 1 {
        try await node.loop.sleep(for: .milliseconds(2))
      }
      gate.open()
      try await eventually(node.loop, "tasks are held back") {
        node.pool.registry[.heldBack].count > 0 && node.pool.registry.running == 0
      }
      #expect(node.pool.meter.done >= 12 && node.pool.meter.done + node.pool.registry[.heldBack].count == 24)
      let again = Shard(again: shard.id, node, after: 0)
      try await eventually(node.loop, "the end") { again.end != nil }
      #expect(again.isComplete && again.start == nil && again.indexes.sorted() == Array(0..<24))
      #expect(node.pool.meter.done == 24)
    }
  }

  @Test("a drain waits for a disconnected coordinator to reattach and read the results that it missed")
  func drain() async throws {
    let gate = TaskGate()
    try await withNode(types: gate.types) { node async throws in
      let shard = Shard(node, [#"{"index":0,"task":"gated"}"#])
      try await eventually(node.loop, "it runs") { shard.status == 200 }
      shard.transfer.cancel()
      while try await node.metrics()["ignareo_shards_detached"] != 1 {
        try await node.loop.sleep(for: .milliseconds(2))
      }
      nonisolated(unsafe) var hasDrained = false
      let drain = node.loop.spawn {
        await node.service.drain()
        hasDrained = true
      }
      gate.open()
      try await eventually(node.loop, "it has ended") { node.pool.meter.done == 1 }
      // A drain that did not wait would be over by now.
      for _ in 0..<20 { try await node.loop.sleep(for: .milliseconds(5)) }
      #expect(!hasDrained)
      let again = Shard(again: shard.id, node, after: 0)
      try await eventually(node.loop, "the end") { again.end != nil }
      #expect(again.isComplete && again.indexes == [0])
      await drain.value
    }
  }

  @Test("a drain waits for a disconnected coordinator no longer than the grace period")
  func drainAlone() async throws {
    let gate = TaskGate()
    let bounds = ShardRegistry.Bounds(grace: .milliseconds(20))
    try await withNode(types: gate.types, shards: bounds) { node async throws in
      let shard = Shard(node, [#"{"index":0,"task":"gated"}"#])
      try await eventually(node.loop, "it runs") { shard.status == 200 }
      shard.transfer.cancel()
      await node.service.drain()
      #expect(node.pool.registry.running == 0)
    }
  }
}

@Suite("Retained result lines")
struct KeptLinesTests {
  private func lines(_ numbers: ClosedRange<Int>) -> ArraySlice<UInt8> {
    ArraySlice(numbers.map { "\($0)\n" }.joined().utf8)
  }

  /// Returns all retained lines after line `number`.
  private func all(_ kept: RetainedLines, after number: Int) -> String {
    var text = ""
    var number = number
    while let next = kept.next(after: number) {
      text += String(decoding: Array(next.parts.joined()), as: UTF8.self)
      number = next.last
    }
    return text
  }

  @Test("the lines after any given line can be read until they are released, however they were chunked")
  func linesAfter() {
    var kept = RetainedLines()
    #expect(kept.next(after: 0) == nil && kept.lastDiscardedLine == 0)
    for piece in [1...1, 2...4, 5...5, 6...9] {
      kept.append([lines(piece).prefix(1), lines(piece).dropFirst()], count: piece.count)
    }
    for number in 0..<9 { #expect(all(kept, after: number).utf8.elementsEqual(lines(number + 1...9))) }
    #expect(kept.next(after: 9) == nil && kept.count == 9)
    kept.discard(through: 4, downTo: .max)
    #expect(kept.lastDiscardedLine == 0)
    kept.discard(through: 3, downTo: 0)
    #expect(kept.lastDiscardedLine == 1 && all(kept, after: 1).utf8.elementsEqual(lines(2...9)))
    let weight = kept.footprint
    kept.discard(through: 5, downTo: 0)
    #expect(
      kept.lastDiscardedLine == 5 && kept.footprint < weight && all(kept, after: 7).utf8.elementsEqual(lines(8...9)))
    kept.discard(through: 9, downTo: 0)
    #expect(kept.lastDiscardedLine == 9 && kept.footprint == 0 && kept.count == 9)
    kept.append([lines(10...10)], count: 1)
    #expect(all(kept, after: 9) == "10\n")
  }
}
