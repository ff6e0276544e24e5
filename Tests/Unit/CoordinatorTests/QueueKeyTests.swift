import Batch
import Clockwork
import Foundation
import HTTP
import JSON
import Loop
import Net
import Testing

@testable import Coordinator
@testable import Journals

@Suite("Idempotency keys of additions", .timeLimit(.minutes(5))) struct QueueKeyTests {
  /// A segment then has 62,500 bytes, and the budget 3,906 keys.
  private static let journalBytes = 1_000_000
  /// Two of these fill a segment.
  private static let large = #"[{"task":"echo","args":"\#(String(repeating: "x", count: 32_000))"}]"#
  private static let small = #"[{"task":"echo"}]"#

  private static func add(
    _ body: String, key: String, to path: String = "/queues/q/tasks", _ coordinator: TestCoordinator
  ) async throws -> TestCoordinator.Response {
    try await coordinator.send("POST", path, body: body, headers: ["Idempotency-Key": key])
  }

  private static func receipt(_ response: TestCoordinator.Response) throws -> String {
    try "\(response.json["batch"]?.string ?? "-") \(response.json["first_index"]?.int ?? -1)"
  }

  /// Acknowledges all results, until only the newest segment is left.
  private static func consume(_ coordinator: TestCoordinator) async throws {
    let queue = try #require(coordinator.service.queues["q"])
    try await coordinator.until {
      queue.unfinished.count == 1 && queue.unfinished[0].resultCount == queue.unfinished[0].total
    }
    let cursor = try #require(try await coordinator.get("/queues/q/results").json["cursor"]?.string)
    try await coordinator.expect(200, "POST", "/queues/q/ack", #"{"cursor":"\#(cursor)"}"#)
    try await coordinator.until { queue.chain.segments.count == 1 }
  }

  private static func advance(_ coordinator: TestCoordinator, by milliseconds: Int64) {
    coordinator.service.uptime.resume(at: coordinator.service.uptime.now + milliseconds)
  }

  /// Fills the budget with keys of the queue, as if they had just been added.
  private static func fill(_ name: String, _ coordinator: TestCoordinator) throws {
    let keys = coordinator.service.keys.additions
    let queue = try #require(coordinator.service.queues[name]).membership.queue
    while keys.makeSpace(for: .queue(queue)) {
      let hash = ScopedKey("filler \(keys.table.count)", owner: nil).hash(in: .queue(queue))
      keys.insert(KeyEntry(hash, fingerprint: 0, receipt: nil), in: .queue(queue), destination: queue)
    }
  }

  private static func pools(in directory: String) -> [String] {
    (try? FileManager.default.contentsOfDirectory(atPath: "\(directory)/pools")) ?? []
  }

  @Test("a crash at any write of a rotation or a deletion loses no key")
  func crashes() async throws {
    let directory = TemporaryDirectory()
    let recorder = CrashRecorder()
    defer {
      directory.remove()
      recorder.remove()
    }
    // Each receipt, with the number of crash states that precede it.
    let accepted = try await TestCoordinator.run(
      in: directory.path, journalBytes: Self.journalBytes, recorder: recorder
    ) { coordinator in
      try coordinator.node("n1")
      try await coordinator.expect(201, "PUT", "/queues/q", #"{"hold":true}"#)
      recorder.isRecording = true
      var accepted: [(receipt: String, after: Int)] = []
      for number in 0..<7 {
        let receipt = try Self.receipt(await Self.add(Self.large, key: "k\(number)", coordinator))
        accepted.append((receipt, recorder.directories.count))
        try await Self.consume(coordinator)
      }
      return accepted
    }
    #expect(Set(accepted.map { $0.receipt.prefix(36) }).count >= 4)
    for (state, path) in recorder.directories.enumerated() {
      try await TestCoordinator.run(in: path, journalBytes: Self.journalBytes) { coordinator in
        for (number, first) in accepted.enumerated() where first.after <= state + 1 {
          let repeated = try await Self.add(Self.large, key: "k\(number)", coordinator)
          #expect(try repeated.status == 200 && Self.receipt(repeated) == first.receipt, "k\(number) in state \(state)")
        }
      }
    }
  }

  @Test("a key log is no pool, lasts as long as its keys, and goes with its queue", arguments: [true, false])
  func deletion(drops: Bool) async throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    try await TestCoordinator.run(in: directory.path, journalBytes: Self.journalBytes) { coordinator in
      try coordinator.node("n1")
      try await coordinator.expect(201, "PUT", "/queues/q", #"{"hold":true}"#)
      for number in 0..<3 { _ = try await Self.add(Self.large, key: "k\(number)", coordinator) }
      try await Self.consume(coordinator)
      // The age in --keep is only an hour.
      Self.advance(coordinator, by: 86_000_000)
    }
    try await TestCoordinator.run(in: directory.path, journalBytes: Self.journalBytes) { coordinator in
      #expect(coordinator.service.uptime.now > 86_000_000)
      #expect(try await Self.add(Self.small, key: "k0", coordinator).status == 422)
      coordinator.service.retention.deleteExpired()
      #expect(try await Self.add(Self.large, key: "k0", coordinator).status == 200)
      #expect(try await coordinator.get("/pools").json["pools"]?.elements?.isEmpty == true)
      let log = try #require(Self.pools(in: directory.path).first)
      if drops {
        #expect(try await coordinator.send("DELETE", "/queues/q").status < 300)
        try await coordinator.expect(201, "PUT", "/queues/q")
      } else {
        Self.advance(coordinator, by: 500_000)
        coordinator.service.retention.deleteExpired()
      }
      try await coordinator.until { !Self.pools(in: directory.path).contains(log) }
      #expect(try await Self.add(Self.small, key: "k0", coordinator).status == 202)
    }
  }

  @Test("segments without a key log are scanned and logged, even if one is purged at once")
  func unloggedSegments() async throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    let receipts = try await TestCoordinator.run(in: directory.path, journalBytes: Self.journalBytes) { coordinator in
      try coordinator.node("n1")
      try await coordinator.expect(201, "PUT", "/queues/q")
      var receipts: [String] = []
      for number in 0..<7 {
        receipts.append(try Self.receipt(await Self.add(Self.large, key: "k\(number)", coordinator)))
      }
      _ = try await coordinator.done("/batches/\(receipts[0].prefix(36))")
      return receipts
    }
    try FileManager.default.removeItem(atPath: "\(directory.path)/pools")
    try await TestCoordinator.run(in: directory.path, journalBytes: Self.journalBytes) { coordinator in
      _ = try await coordinator.expect(204, "DELETE", "/batches/\(receipts[0].prefix(36))?purge=true")
    }
    try await TestCoordinator.run(in: directory.path, journalBytes: Self.journalBytes) { coordinator in
      for (number, receipt) in receipts.enumerated() {
        let repeated = try Self.receipt(await Self.add(Self.large, key: "k\(number)", coordinator))
        #expect(repeated == receipt)
      }
      #expect(coordinator.service.keys.additions.table.count == receipts.count)
    }
  }

  @Test("a segment without keys gets no log, and the next coordinator releases it without a scan")
  func keylessSegment() async throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    let first = try await TestCoordinator.run(in: directory.path, journalBytes: Self.journalBytes) { coordinator in
      try coordinator.node("n1")
      try await coordinator.expect(201, "PUT", "/queues/q")
      for _ in 0..<3 { try await coordinator.expect(202, "POST", "/queues/q/tasks", Self.large) }
      let first = try #require(coordinator.service.queues["q"]).membership.queue
      try await coordinator.until { !coordinator.service.retention.isPinned(first) }
      return first
    }
    #expect(Self.pools(in: directory.path).isEmpty)
    try await TestCoordinator.run(in: directory.path, journalBytes: Self.journalBytes) { coordinator in
      #expect(!coordinator.service.retention.isPinned(first))
    }
  }

  @Test("a loader that is stopped in the middle never reports the keys as loaded")
  func stoppedLoader() async throws {
    try await TestCoordinator.run { coordinator in
      try await coordinator.expect(201, "PUT", "/queues/q")
      _ = try await Self.add(Self.large, key: "k", coordinator)
      let service = coordinator.service
      let queue = try #require(service.queues["q"]).membership.queue
      let loader = KeyLoader(of: queue, service.keys.additions, service.registry, on: coordinator.loop)
      loader.select(logs: [], segments: [queue])
      var statuses: [Int?] = []
      loader.whenLoaded { statuses.append($0?.status) }
      loader.stop(because: QueueProblem.draining)
      // The reads of one log complete in order, and the scan needs two.
      for _ in 0..<2 { try await coordinator.expect(200, "GET", "/batches/\(queue.text)/tasks/0") }
      loader.whenLoaded { statuses.append($0?.status) }
      #expect(statuses == [503, 503] && !loader.isLoaded)
    }
  }

  @Test("an unreadable segment stops additions until it is purged")
  func unreadableSegment() async throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    let first = try await TestCoordinator.run(in: directory.path, journalBytes: Self.journalBytes) { coordinator in
      try coordinator.node("n1")
      try await coordinator.expect(201, "PUT", "/queues/q")
      for _ in 0..<3 { try await coordinator.expect(202, "POST", "/queues/q/tasks", Self.large) }
      let first = try #require(coordinator.service.queues["q"]).membership.queue
      _ = try await coordinator.done("/batches/\(first.text)")
      return first
    }
    try await TestCoordinator.run(in: directory.path, journalBytes: Self.journalBytes) { coordinator in
      let queue = try #require(coordinator.service.queues["q"])
      try await coordinator.until { queue.keys.loader.isLoaded }
      // The segment becomes unreadable between the recovery and the scan.
      try FileManager.default.removeItem(atPath: "\(directory.path)/batches/\(first.text)/ended")
      queue.keys.segmentAdded(first)
      queue.keys.start(queue.chain)
      #expect(try await Self.add(Self.small, key: "k", coordinator).status == 503)
      try await coordinator.expect(204, "DELETE", "/batches/\(first.text)?purge=true")
      #expect(try await Self.add(Self.small, key: "k", coordinator).status == 202)
    }
  }

  @Test("at the budget, only the busy queue's new keys are refused, and only for ten minutes")
  func budget() async throws {
    try await TestCoordinator.run(journalBytes: Self.journalBytes) { coordinator in
      for name in ["q", "quiet"] { try await coordinator.expect(201, "PUT", "/queues/\(name)") }
      let first = try Self.receipt(await Self.add(Self.small, key: "first", coordinator))
      try Self.fill("q", coordinator)
      let refusal = try await Self.add(Self.small, key: "new", coordinator)
      #expect(try refusal.status == 503 && refusal.json["type"]?.string == "urn:ignareo:problem:full")
      #expect(refusal.text.contains("raise --keep") && refusal.headers["Retry-After"] != nil)
      coordinator.service.problems.refresh(at: coordinator.loop.now)
      let problems = try await coordinator.get("/problems").json["problems"]?.elements ?? []
      #expect(problems.filter { $0["kind"]?.string == "queue_full" }.map { $0["cause"]?.string } == ["keys"])
      #expect(try Self.receipt(await Self.add(Self.small, key: "first", coordinator)) == first)
      try await coordinator.expect(202, "POST", "/queues/q/tasks", Self.small)
      let batch = try await coordinator.submit("[]", query: "?open=true")
      for path in ["/queues/quiet/tasks", "\(batch)/tasks", "/pools/p/items"] {
        for status in [202, 200] {
          #expect(try await Self.add(Self.small, key: "new", to: path, coordinator).status == status)
        }
      }
      Self.advance(coordinator, by: 600_000)
      #expect(try await Self.add(Self.small, key: "new", coordinator).status == 202)
    }
  }

  @Test("the keys of open batches and pools keep their age across a restart, and leave the table with them")
  func batchesAndPools() async throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    let batch = try await TestCoordinator.run(in: directory.path) { coordinator in
      let batch = try await coordinator.submit("[]", query: "?open=true")
      for path in ["\(batch)/tasks", "/pools/p/items"] {
        _ = try await Self.add(Self.small, key: "k", to: path, coordinator)
      }
      Self.advance(coordinator, by: 200_000_000)
      return batch
    }
    try await TestCoordinator.run(in: directory.path) { coordinator in
      let keys = coordinator.service.keys.additions
      let ids = [UUIDv7(batch.suffix(36)), coordinator.service.pools["p"]?.id].compactMap { $0 }
      #expect(ids.map { keys.table.oldestTime(in: .batchOrPool($0)) ?? .max < 600_000 } == [true, true])
      for path in ["\(batch)/tasks", "/pools/p/items"] {
        #expect(try await Self.add(Self.small, key: "k", to: path, coordinator).status == 200)
      }
      _ = try await coordinator.send("DELETE", batch)
      _ = try await coordinator.done(batch)
      try await coordinator.expect(204, "DELETE", "/pools/p")
      #expect(!keys.sweep() && keys.table.count == 0)
      #expect(try await Self.add(Self.small, key: "k", to: "\(batch)/tasks", coordinator).status == 200)
    }
  }

  @Test("a key that is not UTF-8 is refused", arguments: ["/queues/q/tasks", "/pools/p/items", "/batches"])
  func invalidKey(path: String) async throws {
    try await TestCoordinator.run { coordinator in
      try await coordinator.expect(201, "PUT", "/queues/q")
      let line = #"{"task":"echo"}"#
      for (bytes, status) in [([0x6b, 0xe9], 400), (Array("k\u{fffd}".utf8), 202)] as [([UInt8], Int)] {
        var headers = HTTPHeaders()
        headers.add("Idempotency-Key", bytes: bytes[...])
        let response = try await coordinator.send(
          "POST", path, body: line, type: "application/x-ndjson", headers: headers)
        #expect(response.status == status, "\(response.text)")
      }
    }
  }
}
