import Batch
import Clockwork
import Glibc
import JSON
import Loop
import Net
import Testing

@testable import Coordinator
@testable import Journals

/// Tests what clients see while the journal cannot write any log, or can write one log but not another.
@Suite("Visibility of data that is not yet durable", .serialized)
struct DurableVisibilityTests {
  @Test("a result that is not yet durable is invisible: the task, the counts and the results show it as running")
  func unseen() async throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    try await TestCoordinator.run(in: directory.path) { coordinator in
      let path = try await coordinator.submit(#"[{"task":"echo","args":"seen"},{"task":"echo"}]"#)
      try Self.block("\(directory.path)\(path)/results.log")
      try coordinator.node("n1") { shard in
        shard.begin()
        for task in shard.tasks where task["index"]?.int == 0 { shard.complete(task) }
      }
      try await coordinator.until { coordinator.service.journal.engine.failure != nil }
      #expect(try await coordinator.get("\(path)/results").text.isEmpty)
      let task = try await coordinator.get("\(path)/tasks/0").json
      #expect(task["state"]?.string == "running" && task["result"] == nil)
      let batch = try await coordinator.get(path).json
      #expect(batch["ok"]?.int == 0 && batch["running"]?.int == 2 && batch["total"]?.int == 2)
      rmdir("\(directory.path)\(path)/results.log")
      _ = try await coordinator.wait(for: path) { $0["ok"]?.int == 1 }
      #expect(try await coordinator.get("\(path)/tasks/0").json["state"]?.string == "ok")
    }
  }

  @Test("a request whose tasks are durable succeeds even though another log cannot be written")
  func kept() async throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    try await TestCoordinator.run(in: directory.path) { coordinator in
      let open = try await coordinator.submit("[]", query: "?open=true")
      let other = try await coordinator.submit(#"[{"task":"echo"}]"#)
      try Self.block("\(directory.path)\(other)/results.log")
      let registry = coordinator.service.registry
      let first = try #require(registry.all.first { open.hasSuffix($0.id.text) })
      let second = try #require(registry.all.first { other.hasSuffix($0.id.text) })
      let spec = try TaskSpec(parsing: Array(#"{"task":"echo"}"#.utf8)[...])
      let outcomes = Outcomes()
      // Both writes go into one group commit.
      second.journal.append(.cancelled, commits: true)
      first.intake?.add(TaskOffer([spec])) { outcomes.take($0) }
      try await coordinator.until { !outcomes.problems.isEmpty && coordinator.journal.engine.failure != nil }
      #expect(outcomes.problems == [nil] && first.total == 1)
      rmdir("\(directory.path)\(other)/results.log")
    }
  }

  @Test("tasks rejected because the disk is full are removed from the log before the client gets the error")
  func taken() async throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    try await TestCoordinator.run(in: directory.path) { coordinator in
      let path = try await coordinator.submit("[]", query: "?open=true")
      let batch = try #require(coordinator.service.registry.all.first { path.hasSuffix($0.id.text) })
      let log = "\(directory.path)\(path)/tasks.log"
      let before = Self.size(log)
      let spec = try TaskSpec(parsing: Array(#"{"task":"echo"}"#.utf8)[...])
      let outcomes = Outcomes()
      batch.intake?.add(TaskOffer([spec])) { problem in
        outcomes.take(problem)
        outcomes.size = Self.size(log)
      }
      // The write is in progress, or is done but its completion has not been reported yet.
      try await coordinator.until { Self.size(log) > before }
      coordinator.journal.writer.refusePending(.full)
      try await coordinator.until { !outcomes.problems.isEmpty }
      if outcomes.problems == [507] { #expect(outcomes.size == before && batch.total == 0) }
    }
  }

  @Test("a second close request gets the same outcome as the first")
  func closings() async throws {
    try await TestCoordinator.run { coordinator in
      let pool = try coordinator.service.pools.open("p")
      try await PoolTests.addItems(coordinator, "p", ["1"])
      let ofPool = Outcomes()
      pool.intake.close { ofPool.take($0) }
      pool.intake.close { ofPool.take($0) }
      coordinator.journal.writer.refusePending(.full)
      try await coordinator.until { ofPool.problems.count == 2 }
      #expect(ofPool.problems[0] == ofPool.problems[1] && pool.intake.isClosed == (ofPool.problems[0] == nil))
      let path = try await coordinator.submit("[]", query: "?open=true")
      let batch = try #require(coordinator.service.registry.all.first { path.hasSuffix($0.id.text) })
      let ofBatch = Outcomes()
      batch.intake?.close { ofBatch.take($0) }
      batch.intake?.close { ofBatch.take($0) }
      coordinator.journal.writer.refusePending(.full)
      try await coordinator.until { ofBatch.problems.count == 2 }
      #expect(ofBatch.problems[0] == ofBatch.problems[1] && batch.isOpen == (ofBatch.problems[0] != nil))
    }
  }

  /// Guarded by: the loop's thread.
  private final class Outcomes: @unchecked Sendable {
    /// The HTTP status of each outcome's problem, or nil for a success.
    var problems: [Int?] = []
    var size = 0

    func take(_ problem: Problem?) { problems.append(problem?.status) }
  }

  /// Replaces the file with a directory, so that writes to the path fail.
  static func block(_ path: String) throws {
    unlink(path)
    try #require(mkdir(path, 0o700) == 0)
  }

  private static func size(_ path: String) -> Int {
    var status = stat()
    return stat(path, &status) == 0 ? Int(status.st_size) : 0
  }
}
