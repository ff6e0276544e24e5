import Clockwork
import Contract
import HTTP
import JSON
import Loop
import Net
import Testing

@testable import Ignareo

/// A POST to a node's `/tasks` or `/shards` whose NDJSON body the test writes incrementally.
final class OpenStream: @unchecked Sendable {
  // Guarded by: the loop's thread.
  let upload = HTTPUpload()
  private let node: NodeBench
  private(set) var status: Int?
  private(set) var body: [UInt8] = []
  private(set) var isOver = false
  private(set) var transfer: HTTPTransfer!

  /// - Parameter url: the base URL of another server to send the request to, or nil for the node itself.
  init(_ node: NodeBench, _ target: String = "/tasks", at url: String? = nil) {
    self.node = node
    var request = HTTPClientRequest((url ?? node.url) + target, method: "POST", body: .upload(upload))
    request.headers.add("Content-Type", "application/x-ndjson")
    request.timeout = .seconds(90)
    transfer = node.client.start(
      request, onHead: { [self] in status = $0.status }, onBody: { [self] in body += $0 },
      onEnd: { [self] _ in isOver = true })
  }

  func say(_ lines: String...) { upload.write(Array(lines.map { $0 + "\n" }.joined().utf8)) }

  /// Waits for the complete response body. If the response arrives before the request body has ended, the transfer may
  /// still be running, so this method cancels it.
  func response(sourceLocation: SourceLocation = #_sourceLocation) async throws -> JSONValue {
    try await eventually(node.loop, "the answer", sourceLocation: sourceLocation) {
      isOver || status != nil && (try? JSONValue.parse(body)) != nil
    }
    defer { transfer.cancel() }
    if status ?? 0 >= 400 {
      #expect(node.described.faults(of: body, as: "Problem") == [], sourceLocation: sourceLocation)
    }
    return try JSONValue.parse(body)
  }
}

@Suite("Streams of tasks", .timeLimit(.minutes(2)))
struct TaskStreamTests {
  private static let sleep = #"{"task":"sleep","args":{"seconds":600}}"#

  @Test("each task is registered as its line arrives, even if the stream pauses between lines")
  func asTheyCome() async throws {
    try await withNode { node async throws in
      let stream = OpenStream(node)
      stream.say(#"{"task":"echo","args":1}"#)
      try await eventually(node.loop, "the first one has run") { node.pool.registry[.ok].count == 1 }
      stream.upload.write(Array(#"{"task":"echo","#.utf8))
      for _ in 0..<50 { await node.loop.yield() }
      #expect(stream.status == nil && node.pool.registry.retained == 1)
      stream.upload.write(Array(#""args":2}"#.utf8))
      stream.upload.finish()
      let response = try await stream.response()
      #expect(stream.status == 202 && response["registered"] == nil)
      let hrefs = try #require(response["tasks"]?.elements?.compactMap { $0["href"]?.string })
      #expect(hrefs.count == 2)
      for (index, href) in hrefs.enumerated() {
        #expect(try await node.ask("GET", href + "?wait=30").json["value"]?.int == index + 1)
      }
    }
  }

  @Test("a stream that exceeds the node's capacity is slowed by TCP backpressure, and all its tasks eventually run")
  func exceedsCapacity() async throws {
    let gate = TaskGate()
    try await withNode(capacity: 2, types: gate.types) { node async throws in
      let stream = OpenStream(node, "/tasks")
      let (count, padding) = (80, String(repeating: "x", count: 500_000))
      for _ in 0..<count { stream.say("{\"task\":\"gated\",\"args\":\"\(padding)\"}") }
      stream.upload.finish()
      try await eventually(node.loop, "the node is full") { node.pool.hasCapacityWaiters }
      for _ in 0..<100 { await node.loop.yield() }
      #expect(stream.upload.isCongested && stream.status == nil)
      #expect(node.pool.registry.running == 2 && node.pool.registry.queued == 2)
      #expect(try await node.ask("POST", "/tasks", #"{"task":"echo"}"#).status == 503)
      gate.open()
      let response = try await stream.response()
      #expect(stream.status == 202 && response["tasks"]?.elements?.count == count)
      try await eventually(node.loop, "all have run") { node.pool.registry[.ok].count == count }
    }
  }

  @Test("a last line that must wait for capacity is still registered, and the wait for results starts afterward")
  func lastLine() async throws {
    let gate = TaskGate()
    try await withNode(capacity: 1, types: gate.types) { node async throws in
      let stream = OpenStream(node, "/tasks?wait=60")
      for number in 0..<3 { stream.say("{\"task\":\"gated\",\"id\":\"\(number)\"}") }
      stream.upload.finish()
      try await eventually(node.loop, "the last one waits") { node.pool.hasCapacityWaiters }
      gate.open()
      let tasks = try #require(try await stream.response()["tasks"]?.elements)
      #expect(stream.status == 200)
      #expect(tasks.map { $0["submitted_id"]?.string } == ["0", "1", "2"])
      #expect(tasks.allSatisfy { $0["value"]?.bool == true })
    }
  }

  @Test("an invalid line ends the stream at once, and the response lists the earlier tasks, which stay registered")
  func badLine() async throws {
    try await withNode { node async throws in
      let stream = OpenStream(node, "/tasks?wait=60")
      stream.say(Self.sleep)
      try await eventually(node.loop, "it runs") { node.pool.registry.running == 1 }
      stream.say(Self.sleep, #"{"task":"nope"}"#, #"{"task":"echo"}"#, "{")
      let response = try await stream.response()
      #expect(stream.status == 400)
      #expect(response["line"]?.int == 3 && response["pointer"]?.string == "/task")
      #expect(response["errors"]?.elements?.compactMap { $0["line"]?.int } == [3, 5])
      #expect(response["registered"]?.int == 2)
      #expect(node.pool.registry.running == 2 && node.pool.registry.retained == 0)
      for task in try #require(response["tasks"]?.elements) {
        let href = try #require(task["href"]?.string)
        #expect(try await node.ask("DELETE", href).json["state"]?.string == "cancelled")
      }
    }
  }

  @Test("a draining node ends idle and blocked streams, and reports how many tasks each has registered")
  func drain() async throws {
    try await withNode(capacity: 1) { node async throws in
      let resting = OpenStream(node)
      let waiting = OpenStream(node)
      resting.say(Self.sleep)
      try await eventually(node.loop, "it runs") { node.pool.registry.running == 1 }
      waiting.say(Self.sleep, Self.sleep)
      try await eventually(node.loop, "one waits for room") { node.pool.hasCapacityWaiters }
      let drain = node.loop.spawn { await node.service.drain() }
      for stream in [resting, waiting] {
        let response = try await stream.response()
        #expect(stream.status == 503 && response["type"]?.string == "urn:ignareo:problem:draining")
        #expect(response["registered"]?.int == 1)
      }
      node.pool.cancelAll()
      await drain.value
    }
  }

  @Test("a client that disconnects while waiting for capacity stops waiting, and its registered tasks remain")
  func senderLeaves() async throws {
    try await withNode(capacity: 1) { node async throws in
      for ends in [false, true] {
        let stream = OpenStream(node)
        for _ in 0..<3 { stream.say(Self.sleep) }
        if ends { stream.upload.finish() }
        try await eventually(node.loop, "it waits for room") { node.pool.hasCapacityWaiters }
        stream.transfer.cancel()
        try await eventually(node.loop, "nobody waits") { !node.pool.hasCapacityWaiters }
        #expect(node.pool.registry.running == 1 && node.pool.registry.queued == 1)
        node.pool.cancelAll()
        try await eventually(node.loop, "they are cancelled") { node.pool.registry.running == 0 }
      }
    }
  }

  @Test("the response to a very long stream lists only the tasks still retained, and gives the total count")
  func outlastsRetention() async throws {
    try await withNode(capacity: 5_000) { node async throws in
      let stream = OpenStream(node)
      let many = Array(repeating: #"{"task":"echo"}"#, count: Limits.identifiersBeforeSweep).joined(separator: "\n")
      stream.say(many)
      try await eventually(node.loop, "they have run") { node.pool.registry.retained == Limits.identifiersBeforeSweep }
      node.pool.evictOldResults(MonotonicClock.now + Limits.taskRetention + .seconds(1))
      #expect(node.pool.registry.retained == 0)
      stream.say(#"{"task":"echo","args":"last"}"#)
      stream.upload.finish()
      let response = try await stream.response()
      #expect(stream.status == 202 && response["registered"]?.int == Limits.identifiersBeforeSweep + 1)
      #expect(response["tasks"]?.elements?.count == 1)
      let last = try #require(response.at(pointer: "/tasks/0/href")?.string)
      #expect(try await node.ask("GET", last + "?wait=30").json["value"]?.string == "last")
    }
  }

  @Test("a stream over the concurrent stream limit is rejected with 503 until another stream ends")
  func tooMany() async throws {
    try await withNode { node async throws in
      let endpoints = TaskEndpoints(pool: node.pool, valueBudget: WaitingValues(), streamLimit: 1)
      let site = try Website(node.loop) { endpoints.post($1) }
      defer { site.close() }
      let url = "http://\(site.authority)"
      let first = OpenStream(node, at: url)
      first.say(Self.sleep)
      try await eventually(node.loop, "it is registered") { node.pool.registry.running == 1 }
      let second = OpenStream(node, at: url)
      second.say(Self.sleep)
      #expect(try await second.response()["type"]?.string == "urn:ignareo:problem:too_many_streams")
      first.upload.finish()
      #expect(try await first.response()["tasks"]?.elements?.count == 1)
      let third = OpenStream(node, at: url)
      third.say(Self.sleep)
      try await eventually(node.loop, "it is taken") { node.pool.registry.running == 2 }
      third.transfer.cancel()
    }
  }

  @Test("waiting streams receive free capacity in FIFO order")
  func order() async throws {
    try await withNode(capacity: 1) { node async throws in
      func task(_ name: String) -> String { #"{"task":"sleep","args":{"seconds":600},"id":"\#(name)"}"# }
      var streams: [(name: String, stream: OpenStream)] = []
      for (count, name) in ["a", "b"].enumerated() {
        streams.append((name, OpenStream(node)))
        streams[count].stream.say(task(name + "1"))
        try await eventually(node.loop, "it is registered") { node.pool.newest(9).count == count + 1 }
      }
      for (count, (name, stream)) in streams.enumerated() {
        stream.say(task(name + "2"))
        try await eventually(node.loop, "it waits") { node.pool.admission.waiters.count == count + 1 }
      }
      for count in 1...2 {
        node.pool.cancel(try #require(node.pool.newest(9).last { !$0.hasEnded }))
        try await eventually(node.loop, "one goes on") { node.pool.admission.waiters.count == 2 - count }
      }
      #expect(node.pool.newest(9).reversed().compactMap(\.name) == ["a1", "b1", "a2", "b2"])
      for (_, stream) in streams { stream.transfer.cancel() }
    }
  }
}

@Suite("Capacity reservations while tasks are being read", .timeLimit(.minutes(2)))
struct ReservationTests {
  private static func line(_ index: Int) -> String {
    #"{"index":\#(index),"attempt":1,"task":"sleep","args":{"seconds":600}}"#
  }

  @Test("a shard reserves capacity while it is being read, and releases the capacity if its sender disconnects")
  func shards() async throws {
    try await withNode(capacity: 2) { node async throws in
      func shard(_ number: Int) -> OpenStream {
        OpenStream(node, "/shards?messages=19&id=0197a000-0000-7000-8000-00000000000\(number)")
      }
      let first = shard(1)
      first.say(Self.line(0), Self.line(1), Self.line(2))
      try await eventually(node.loop, "room is kept") { node.pool.admission.reservedTasks == 3 }
      #expect(node.pool.admission.reservedBytes > 150 && node.pool.registry.running == 0)
      let second = shard(2)
      second.say(Self.line(0), Self.line(1))
      try await eventually(node.loop, "it is refused") { second.status == 503 && !second.body.isEmpty }
      #expect(try JSONValue.parse(second.body)["type"]?.string == "urn:ignareo:problem:full")
      #expect(node.pool.admission.reservedTasks == 3)
      second.transfer.cancel()
      first.transfer.cancel()
      try await eventually(node.loop, "the room is back") { node.pool.admission.reservedTasks == 0 }
      #expect(node.pool.admission.reservedBytes == 0)
      let third = shard(3)
      for index in 0..<4 { third.say(Self.line(index)) }
      third.upload.finish()
      try await eventually(node.loop, "it is taken") { third.status == 200 }
      #expect(node.pool.registry.running + node.pool.registry.queued == 4 && node.pool.admission.reservedTasks == 0)
      third.transfer.cancel()
    }
  }

  @Test("even an idle node accepts no more task bytes at once than its limit")
  func idleNode() async throws {
    try await withPool(capacity: 10_000) { pool in
      #expect(throws: PoolRefusal.overMemoryBudget(bytes: 0)) {
        try pool.checkCapacity(tasks: 600, bytes: Limits.maxArgumentBytes + 1)
      }
      try pool.checkCapacity(tasks: 512, bytes: Limits.maxArgumentBytes)
      let reservation = Reservation(pool)
      try reservation.grow(tasks: 1, bytes: Limits.maxArgumentBytes - 10)
      #expect(throws: PoolRefusal.self) { try pool.checkCapacity(tasks: 1, bytes: 11) }
      #expect(throws: PoolRefusal.self) { try reservation.grow(tasks: 2, bytes: Limits.maxArgumentBytes + 1) }
      try reservation.grow(tasks: 2, bytes: Limits.maxArgumentBytes)
      reservation.release()
      try pool.checkCapacity(tasks: 20_000, bytes: Limits.maxArgumentBytes)
    }
  }
}
