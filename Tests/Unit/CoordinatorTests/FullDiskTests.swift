import Batch
import Glibc
import HTTP
import JSON
import Loop
import Testing

@testable import Coordinator
@testable import Journals

@Suite(.serialized, .timeLimit(.minutes(2))) struct FullDiskTests {
  @Test(
    "a full disk rejects new batches, pauses the running one, shows only durable results, and loses nothing",
    .enabled(if: SmallDisk.refusal == nil, "\(SmallDisk.refusal ?? "")"))
  func full() async throws {
    let disk = try SmallDisk()
    defer { disk.remove() }
    let path = try await TestCoordinator.run(in: disk.path) { coordinator in
      let node = try coordinator.node("n1", capacity: 10) { $0.begin() }
      let task = #"{"task":"echo","args":"\#(String(repeating: "x", count: 1_000))"}"#
      let path = try await coordinator.submit("[\(Array(repeating: task, count: 40).joined(separator: ","))]")
      try await coordinator.until { node.begun.count == 10 }

      disk.fill()
      let refused = try await coordinator.send("POST", "/batches", body: "{\"tasks\":[\(task)]}")
      #expect(refused.status == 507 && refused.headers["Retry-After"] != nil, "\(refused.text)")
      let first = node.shards
      for shard in first { shard.completeAll() }
      try await coordinator.until { coordinator.service.dispatcher.taskTotals.running == 0 }
      let paused = try await coordinator.get(path).json
      #expect(paused["detail"]?.string?.contains("disk") == true && paused["state"]?.string == "running", "\(paused)")
      // The journal retries the write repeatedly during this wait.
      try await coordinator.loop.sleep(for: JournalLimits.retryInterval * 2)
      #expect(node.begun.count == 10, "something was sent though its result could not be kept")
      #expect(try await coordinator.get("\(path)/results").body.isEmpty, "a result was shown that is not kept")

      disk.empty()
      var completed = first.count
      try await coordinator.until {
        for shard in node.shards[completed...] { shard.completeAll() }
        completed = node.shards.count
        return node.begun.count == 40
      }
      let done = try await coordinator.done(path)
      #expect(done["ok"]?.int == 40 && done["retried"]?.int == 0, "\(done)")
      let results = try await coordinator.get("\(path)/results").lines
      #expect(results.compactMap { $0["seq"]?.int } == Array(1...40))
      #expect(Set(results.compactMap { $0["index"]?.int }) == Set(0..<40))
      _ = try await coordinator.submit("[\(task)]")
      return path
    }
    try await TestCoordinator.run(in: disk.path) { coordinator in
      let document = try await coordinator.get(path).json
      #expect(document["ok"]?.int == 40 && document["damaged"] == nil, "\(document)")
      #expect(try await coordinator.get("/batches").json["batches"]?.elements?.count == 2)
    }
  }

  @Test(
    "on a full disk, an acknowledged segment is deleted at once, and dead letters that cannot be copied are counted",
    .enabled(if: SmallDisk.refusal == nil, "\(SmallDisk.refusal ?? "")"))
  func acknowledgement() async throws {
    let disk = try SmallDisk()
    defer { disk.remove() }
    let journalBytes = 1_000_000
    try await TestCoordinator.run(in: disk.path, journalBytes: journalBytes) { coordinator in
      try coordinator.node("n1") { shard in
        for task in shard.tasks { shard.fail(task, #"{"code":"dns","message":"no such host","retryable":false}"#) }
        shard.end()
      }
      #expect(try await coordinator.send("PUT", "/queues/q", body: #"{"hold":true}"#).status == 201)
      for bytes in [journalBytes / 16, journalBytes / 16, 1] {
        let task = #"[{"task":"echo","args":"\#(String(repeating: "x", count: bytes))"}]"#
        #expect(try await coordinator.send("POST", "/queues/q/tasks", body: task).status == 202)
      }
      _ = try await coordinator.wait(for: "/queues/q") { queue in
        queue["error"]?.int == 3 && queue["segments"]?.elements?.count { $0["state"]?.string == "done" } == 2
      }
      var page = try await coordinator.get("/queues/q/results").json
      while page["results"]?.elements?.isEmpty == false {
        page = try await coordinator.get("/queues/q/results?after=\(page["cursor"]?.string ?? "")").json
      }

      disk.fill()
      let cursor = try #require(page["cursor"]?.string)
      #expect(try await coordinator.send("POST", "/queues/q/ack", body: #"{"cursor":"\#(cursor)"}"#).status == 200)
      let queue = try await coordinator.wait(for: "/queues/q") { $0["segments"]?.elements?.count == 2 }
      #expect(queue["dead_letters_dropped"]?.int == 1 && queue["dead_letters"]?.int == 2, "\(queue)")
      disk.empty()
    }
  }

  @Test(
    "a queue that cannot rotate on a full disk rejects the addition, and accepts it once after space is freed",
    .enabled(if: SmallDisk.refusal == nil, "\(SmallDisk.refusal ?? "")"))
  func rotation() async throws {
    let disk = try SmallDisk()
    defer { disk.remove() }
    @Sendable func add(to coordinator: TestCoordinator) async throws -> TestCoordinator.Response {
      try await coordinator.send(
        "POST", "/queues/q/tasks", body: #"[{"task":"echo"}]"#, headers: ["Idempotency-Key": "k"])
    }
    let journalBytes = 1_000_000
    try await TestCoordinator.run(in: disk.path, journalBytes: journalBytes) { coordinator in
      #expect(try await coordinator.send("PUT", "/queues/q", body: "{}").status == 201)
      let large = #"[{"task":"echo","args":"\#(String(repeating: "x", count: journalBytes / 16))"}]"#
      #expect(try await coordinator.send("POST", "/queues/q/tasks", body: large).status == 202)

      disk.fill()
      let refused = try await add(to: coordinator)
      #expect(refused.status == 507 && refused.headers["Retry-After"] != nil, "\(refused.text)")
      #expect(try await coordinator.get("/queues/q").json["segments"]?.elements?.count == 1)

      disk.empty()
      try await coordinator.until { coordinator.service.journal.engine.failure == nil }
      #expect(try await add(to: coordinator).status == 202)
    }
    try await TestCoordinator.run(in: disk.path, journalBytes: journalBytes) { coordinator in
      #expect(try await add(to: coordinator).status == 200)
      let queue = try await coordinator.get("/queues/q").json
      #expect(queue["segments"]?.elements?.map { $0["total"]?.int } == [1, 1] && queue["paused"] == nil, "\(queue)")
      #expect(try await coordinator.get("/batches").json["batches"]?.elements?.count == 2)
    }
  }
}

/// A file system that a test can fill. It is slightly larger than the space that the journal always leaves free.
private struct SmallDisk {
  private let mountPoint = TemporaryDirectory()
  private static let filler = "filler"

  var path: String { "\(mountPoint.path)/data" }

  /// The reason why a small disk cannot be mounted here, or nil if it can.
  static let refusal: String? = {
    guard geteuid() == 0 else { return "mounting a small disk needs root" }
    do throws(Failure) {
      try SmallDisk().remove()
      return nil
    } catch {
      return "a small disk cannot be mounted here: errno \(error.errno)"
    }
  }()

  struct Failure: Error { let errno: Int32 }

  init() throws(Failure) {
    guard mount("tmpfs", mountPoint.path, "tmpfs", 0, "size=\(JournalLimits.minFreeDiskBytes + (8 << 20))") == 0 else {
      let reason = errno
      mountPoint.remove()
      throw Failure(errno: reason)
    }
  }

  func remove() {
    umount2(mountPoint.path, Int32(MNT_DETACH))
    mountPoint.remove()
  }

  /// Uses up all free space.
  func fill() {
    let file = open("\(mountPoint.path)/\(Self.filler)", O_WRONLY | O_CREAT | O_CLOEXEC, 0o600)
    defer { close(file) }
    let bytes = [UInt8](repeating: 0, count: 64 << 10)
    while write(file, bytes, bytes.count) > 0 {}  // The last write may be partial, so no byte stays free.
  }

  func empty() { unlink("\(mountPoint.path)/\(Self.filler)") }
}
