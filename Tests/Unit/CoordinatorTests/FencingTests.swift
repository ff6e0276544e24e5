import Batch
import Clockwork
import Glibc
import HTTP
import JSON
import Loop
import Messages
import Testing

@testable import Coordinator
@testable import Journals

@Suite(.timeLimit(.minutes(2))) struct FencingTests {
  /// Task 0 is repeatable, task 1 has the default of its task type, and the others are not repeatable.
  private static func mixed(_ count: Int) -> String {
    let others = String(repeating: #",{"task":"echo","repeatable":false}"#, count: count - 2)
    return #"[{"task":"echo"},{"task":"worker"}\#(others)]"#
  }

  /// Puts a data directory in the state that `ignareo restore` leaves, with one batch that has not started.
  private static func restore(_ tasks: String, in directory: String, query: String = "") async throws -> String {
    let path = try await TestCoordinator.run(in: directory) { try await $0.submit(tasks, query: query) }
    close(open("\(directory)/restored", O_WRONLY | O_CREAT, 0o600))
    return path
  }

  @Test("a restored batch stays paused across restarts, and resuming it sends only repeatable tasks")
  func restored() async throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    let path = try await Self.restore(Self.mixed(12_000), in: directory.path)
    for resumes in [false, true] {
      try await TestCoordinator.run(in: directory.path) { coordinator in
        let batch = try await coordinator.get(path).json
        #expect(batch["paused"]?.bool == true && batch["in_doubt"]?.string == "restored")
        #expect(batch["stop_reason"]?.string?.contains("--resend") == true)
        try await coordinator.until { access("\(directory.path)/restored", F_OK) != 0 }
        guard resumes else { return }
        let resumed = try await coordinator.send("PATCH", path, body: #"{"paused":false}"#).json
        #expect(resumed["in_doubt"] == nil && resumed["stop_reason"] == nil)
      }
    }
    // No node supported the type of task 1, so the decision not to resend that task must also survive a restart.
    try await TestCoordinator.run(in: directory.path) { coordinator in
      let node = try coordinator.node("n1")
      let done = try await coordinator.done(path)
      #expect(done["ok"]?.int == 1 && done["unknown"]?.int == 11_999 && node.begun == [0], "\(done)")
    }
  }

  @Test("with resend, a restored batch sends all its tasks")
  func resend() async throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    let path = try await Self.restore(Self.mixed(4), in: directory.path)
    try await TestCoordinator.run(in: directory.path) { coordinator in
      let node = try coordinator.node("n1")
      #expect(try await coordinator.done(coordinator.submit(Self.mixed(3)))["ok"]?.int == 3 && node.begun.count == 3)
      #expect(try await coordinator.send("PATCH", path, body: #"{"resend":true}"#).status == 400)
      #expect(try await coordinator.send("PATCH", path, body: #"{"paused":false,"resend":true}"#).status == 200)
      #expect(try await coordinator.done(path)["ok"]?.int == 4)
    }
  }

  @Test("tasks added to a restored batch, and tasks in a retry of that batch, are sent normally")
  func laterTasks() async throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    let path = try await Self.restore(Self.mixed(3), in: directory.path, query: "?open=true")
    try await TestCoordinator.run(in: directory.path) { coordinator in
      let node = try coordinator.node("n1")
      _ = try await coordinator.send("POST", "\(path)/tasks", body: #"{"tasks":[{"task":"worker"}]}"#)
      _ = try await coordinator.send("PATCH", path, body: #"{"paused":false}"#)
      _ = try await coordinator.send("POST", "\(path)/close")
      #expect(try await coordinator.done(path)["unknown"]?.int == 2 && node.begun.sorted() == [0, 3])
      let retry = try await coordinator.send("POST", "\(path)/retry?status=unknown")
      #expect(try await coordinator.done(#require(retry.headers["Location"], "\(retry.text)"))["ok"]?.int == 2)
    }
  }

  @Test("a coordinator is deposed when a node rejects an epoch that it had accepted: it is read-only and not ready")
  func deposed() async throws {
    try await TestCoordinator.run { coordinator in
      let node = try coordinator.node("n1") { $0.begin() }
      node.attachRefusal = 409
      let path = try await coordinator.submit(Self.mixed(3))
      try await coordinator.until { node.begun.count == 3 }
      node.holder = ClaimHolder(epoch: 9_999_999_999_999, token: 1)
      node.shards[0].complete(node.shards[0].tasks[0])
      try await coordinator.until { coordinator.service.registry.all.contains { $0.journal.resultCount == 1 } }
      #expect(coordinator.service.callbacks.mayCall)
      for shard in node.shards { shard.cut() }
      try await coordinator.until { coordinator.service.fencing.isFenced }
      for (method, target) in [("GET", "/readyz"), ("POST", "/batches"), ("DELETE", path), ("POST", "/pools/p/close")] {
        let response = try await coordinator.send(method, target)
        #expect(response.status == 503 && response.text.contains("urn:ignareo:problem:deposed"), "\(method) \(target)")
      }
      // The outcome of the tasks is left to the successor.
      let batch = try await coordinator.get(path).json
      #expect(batch["unknown"]?.int == 0 && batch["state"]?.string == "running")
      #expect(Set(node.epochs).count == 1 && !coordinator.service.callbacks.mayCall)
      #expect(coordinator.service.dispatcher.busyBatches == 0)
    }
  }

  @Test("the stored epoch increases on each start even if the clock lags, and a corrupt file does not block a start")
  func termFile() throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    let file = TermFile(directory: directory.path)
    let ahead = JournalTerm(identity: "c", after: nil, now: Timestamp(milliseconds: 9_000_000_000_000), token: 1)
    try AtomicFile.write(Array(ahead.text.utf8), to: "\(directory.path)/term")
    let next = try file.advance(identity: "c")
    #expect(try next.epoch == ahead.epoch + 1 && next.previousTerms.map(\.token) == [1] && file.load() == next)
    try AtomicFile.write([0xff, 0], to: "\(directory.path)/term")
    #expect(try file.advance(identity: "c").previousTerms.isEmpty)
    #expect(try TermFile(directory: "\(directory.path)/missing").advance(identity: "c").isUnsaved)
  }
}
