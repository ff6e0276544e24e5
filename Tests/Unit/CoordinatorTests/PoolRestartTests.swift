import Batch
import Clockwork
import Glibc
import HTTP
import JSON
import Loop
import Net
import Testing

@testable import Coordinator
@testable import Journals

/// Tests pools across coordinator restarts: an item is never used twice and never lost.
@Suite(.timeLimit(.minutes(2))) struct PoolRestartTests {
  @Test("pools, idempotency keys and batches survive a restart, and each item is used once")
  func restart() async throws {
    let key: HTTPHeaders = ["Idempotency-Key": "k"]
    try await RestartTests.run(
      { coordinator, _ in
        try await PoolTests.addItems(coordinator, "p", (0..<30).map(String.init), headers: key)
        try await PoolTests.addItems(coordinator, "q", [#""a""#, #""b""#], query: "?reuse=2")
        // The node completes ten tasks and leaves all others running.
        let left = Countdown(10)
        try coordinator.node("n1", capacity: 20) { shard in
          shard.begin()
          for task in shard.tasks where left.take() { shard.complete(task) }
        }
        let path = try await PoolTests.take(coordinator, ["p", "q"], args: #"["{{p}}","{{q}}"]"#)
        _ = try await coordinator.wait(for: "/pools/p") { $0["used"]?.int == 10 }
        return path
      },
      { coordinator, path in
        let again = try await coordinator.send(
          "POST", "/pools/p/items", body: (0..<30).map(String.init).joined(separator: "\n"), type: PoolTests.ndjson,
          headers: key)
        #expect(again.status == 200, "\(again.text)")
        let before = try await PoolTests.pool(coordinator, "p")
        #expect(before["items"]?.int == 30 && before["used"]?.int == 10, "\(before)")
        let lent = try await PoolTests.pool(coordinator, "q")
        #expect(lent["leased"]?.int == before["leased"]?.int && lent["reuse"]?.int == 2, "\(lent)")
        #expect(try await coordinator.send("POST", "/pools/p/items", body: "[30,31]").status == 202)
        #expect(try await coordinator.send("POST", "/pools/p/close").status == 200)
        return path
      },
      { coordinator, path in
        #expect(try await PoolTests.pool(coordinator, "p")["state"]?.string == "closed")
        try coordinator.node("n2")
        let done = try await coordinator.done(path)
        #expect(done["ok"]?.int == 32 && done["total"]?.int == 32, "\(done)")
        let numbers = try await PoolTests.values(coordinator, path).compactMap { $0.elements?.first?.int }
        #expect(numbers.sorted() == Array(0..<32))
        let pool = try await PoolTests.pool(coordinator, "p")
        #expect(pool["used"]?.int == 32 && pool["free"]?.int == 0, "\(pool)")
        return path
      })
  }

  @Test("items that a batch used stay used after the batch is deleted, even across a restart")
  func retention() async throws {
    try await RestartTests.run(
      { coordinator, _ in
        try coordinator.node("n1")
        try await PoolTests.addItems(coordinator, "p", (0..<20).map(String.init))
        let path = try await PoolTests.take(coordinator, ["p"], args: #""{{p}}""#)
        _ = try await coordinator.wait(for: path) { $0["ok"]?.int == 20 }
        // Closing the batch stops it from taking more items, although its pool is still open.
        #expect(try await coordinator.send("POST", "\(path)/close").status == 200)
        _ = try await coordinator.done(path)
        #expect(try await coordinator.send("DELETE", "\(path)?purge=true").status == 204)
        return path
      },
      { coordinator, path in
        #expect(try await coordinator.get(path).status == 404)
        let pool = try await PoolTests.pool(coordinator, "p")
        #expect(pool["used"]?.int == 20 && pool["free"]?.int == 0, "\(pool)")
        return path
      })
  }

  @Test("item uses that a crash loses from the pool's log are recovered from the batch's log")
  func lostUses() async throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    let path = try await TestCoordinator.run(in: directory.path) { coordinator in
      coordinator.service.pools.itemBackoff = .milliseconds(1)
      try coordinator.node("n1") { shard in
        for task in shard.tasks {
          if task["args"]?.int == 3 {
            shard.fail(task, #"{"code":"connect","message":"refused","effect":false}"#)
          } else {
            shard.complete(task)
          }
        }
        shard.end()
      }
      try await PoolTests.addItems(coordinator, "p", (0..<10).map(String.init))
      let path = try await PoolTests.take(coordinator, ["p"], args: #""{{p}}""#)
      _ = try await coordinator.wait(for: "/pools/p") { $0["used"]?.int == 9 && $0["failed"]?.int == 1 }
      return path
    }
    try Self.empty("uses.log", in: directory)
    try await TestCoordinator.run(in: directory.path) { coordinator in
      let pool = try await PoolTests.pool(coordinator, "p")
      #expect(pool["used"]?.int == 9 && pool["failed"]?.int == 1 && pool["free"]?.int == 0, "\(pool)")
      _ = try await coordinator.send("POST", "/pools/p/close")
      _ = try await coordinator.done(path)
      #expect(try await coordinator.send("DELETE", "\(path)?purge=true").status == 204)
    }
    try await TestCoordinator.run(in: directory.path) { coordinator in
      let pool = try await PoolTests.pool(coordinator, "p")
      #expect(pool["used"]?.int == 9 && pool["failed"]?.int == 1 && pool["free"]?.int == 0, "\(pool)")
    }
  }

  @Test("returned items are free after a restart, but items of tasks that may have been sent are not returned")
  func returned() async throws {
    try await RestartTests.run(
      { coordinator, _ in
        try await PoolTests.addItems(coordinator, "p", (0..<4).map(String.init))
        let path = try await PoolTests.take(coordinator, ["p"], args: #""{{p}}""#, more: #","repeatable":false"#)
        _ = try await coordinator.wait(for: path) { $0["queued"]?.int == 4 }
        _ = try await coordinator.send("DELETE", path)
        _ = try await coordinator.done(path)
        let next = try await PoolTests.take(coordinator, ["p"], args: #""{{p}}""#)
        _ = try await coordinator.wait(for: next) { $0["queued"]?.int == 4 }
        return next
      },
      { coordinator, path in
        let before = try await PoolTests.pool(coordinator, "p")
        #expect(before["leased"]?.int == 4 && before["returned"]?.int == 4, "\(before)")
        // The new coordinator cannot know whether the previous one sent these tasks.
        _ = try await coordinator.send("DELETE", path)
        _ = try await coordinator.done(path)
        let after = try await coordinator.wait(for: "/pools/p") { $0["leased"]?.int == 0 }
        #expect(after["used"]?.int == 4 && after["free"]?.int == 0, "\(after)")
        return path
      })
  }

  @Test("a batch whose pool is unreadable ends with the tasks that it has, and a new pool can reuse the name")
  func unreadable() async throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    let path = try await TestCoordinator.run(in: directory.path) { coordinator in
      try await PoolTests.addItems(coordinator, "p", ["1", "2"])
      let path = try await PoolTests.take(coordinator, ["p"], args: #""{{p}}""#)
      _ = try await coordinator.wait(for: path) { $0["queued"]?.int == 2 }
      return path
    }
    try Self.empty("items.log", in: directory)
    try await TestCoordinator.run(in: directory.path) { coordinator in
      try coordinator.node("n1")
      let done = try await coordinator.done(path)
      #expect(done["ok"]?.int == 2, "\(done)")
      #expect(try await coordinator.get("/pools/p").status == 404)
      try await PoolTests.addItems(coordinator, "p", ["1"])
      #expect(try await PoolTests.pool(coordinator, "p")["free"]?.int == 1)
      #expect(try Directory.names(in: "\(directory.path)/pools").count == 2, "what is left of the old one stays")
    }
  }

  @Test("items are not used twice when the record of their taking is corrupt, even if it is the last record")
  func lostTake() async throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    let path = try await TestCoordinator.run(in: directory.path) { coordinator in
      try await PoolTests.addItems(coordinator, "p", (0..<10).map(String.init))
      let path = try await PoolTests.take(coordinator, ["p"], args: #""{{p}}""#)
      _ = try await coordinator.wait(for: path) { $0["queued"]?.int == 10 }
      return path
    }
    let id = try #require(UUIDv7(String(path.dropFirst("/batches/".count))))
    let log = LogID(id, .tasks)
    var offsets: [Int] = []
    let logs = JournalDirectory(path: directory.path)
    _ = try logs.scan(log) { offset, payload in
      if case .taken? = JournalRecord(payload) { offsets.append(offset) }
      return true
    }
    let file = open(logs.path(of: log), O_RDWR)
    defer { close(file) }
    for offset in offsets {
      var byte: UInt8 = 0
      #expect(pread(file, &byte, 1, off_t(offset + 15)) == 1)
      byte ^= 1
      #expect(pwrite(file, &byte, 1, off_t(offset + 15)) == 1)
    }
    #expect(!offsets.isEmpty)
    try await TestCoordinator.run(in: directory.path) { coordinator in
      let pool = try await PoolTests.pool(coordinator, "p")
      #expect(pool["used"]?.int == 10 && pool["leased"]?.int == 0, "\(pool)")
    }
  }

  @Test("a task that cannot be built from its items ends once, even if its result was lost in a crash")
  func refused() async throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    let path = try await TestCoordinator.run(in: directory.path) { coordinator in
      try await PoolTests.addItems(coordinator, "p", ["1", #"{"x":2}"#])
      let path = try await PoolTests.take(coordinator, ["p"], args: #""{{p.x}}""#)
      _ = try await coordinator.wait(for: path) { $0["error"]?.int == 1 && $0["queued"]?.int == 1 }
      return path
    }
    let log = "\(directory.path)\(path)/results.log"
    #expect(truncate(log, 0) == 0)
    try await TestCoordinator.run(in: directory.path) { coordinator in
      let node = try coordinator.node("n1")
      _ = try await coordinator.send("POST", "/pools/p/close")
      let done = try await coordinator.done(path)
      #expect(done["error"]?.int == 1 && done["ok"]?.int == 1, "\(done)")
      #expect(node.begun == [1])
      let lines = try await coordinator.get("\(path)/results?order=index").lines
      #expect(lines.first?["error"]?["code"]?.string == "bad_arguments", "\(lines)")
    }
  }

  @Test("on a full disk, pending items are rejected and rolled back, along with the pool's reuse mode")
  func fullDisk() async throws {
    try await RestartTests.run(
      { coordinator, _ in
        let registry = coordinator.service.pools
        let pool = try registry.open("p")
        let outcomes = Outcomes()
        let items = (0..<3).map { Array(String($0).utf8)[...] }
        pool.intake.add(ItemOffer(items, .lent(2), from: nil)) { outcomes.statuses.append($0?.status) }
        pool.intake.close { outcomes.statuses.append($0?.status) }
        coordinator.journal.writer.refusePending(.full)
        try await coordinator.until { outcomes.statuses.count == 2 }
        #expect(outcomes.statuses == [507, 507] && !pool.intake.isClosed && pool.use == .undecided)
        try await PoolTests.addItems(coordinator, "p", ["7"])
        return ""
      },
      { coordinator, _ in
        let pool = try await PoolTests.pool(coordinator, "p")
        #expect(pool["items"]?.int == 1 && pool["reuse"] == nil && pool["damaged"] == nil, "\(pool)")
        try coordinator.node("n1")
        let path = try await PoolTests.take(coordinator, ["p"], args: #""{{p}}""#)
        _ = try await coordinator.send("POST", "/pools/p/close")
        _ = try await coordinator.done(path)
        #expect(try await PoolTests.values(coordinator, path).map(\.int) == [7])
        return path
      })
  }

  @Test("on a full disk, tasks that are not yet durable are created again later from the same items")
  func fullDiskForTasks() async throws {
    try await TestCoordinator.run { coordinator in
      let path = try await PoolTests.take(coordinator, ["p"], args: #""{{p}}""#)
      try await PoolTests.addItems(coordinator, "p", (0..<5).map(String.init))
      // Task creation has either begun or begins during this loop. In both cases its writes are rolled back.
      for _ in 0..<20 {
        coordinator.journal.writer.refusePending(.full)
        await coordinator.loop.yield()
      }
      _ = try await coordinator.wait(for: path) { $0["total"]?.int == 5 }
      try coordinator.node("n1")
      #expect(try await coordinator.send("POST", "/pools/p/close").status == 200)
      #expect(try await coordinator.done(path)["ok"]?.int == 5)
      #expect(try await PoolTests.values(coordinator, path).compactMap(\.int).sorted() == Array(0..<5))
    }
  }

  @Test("a closed and used-up pool expires like an ended batch, but a pool that is open or has items never does")
  func expiry() async throws {
    try await TestCoordinator.run { coordinator in
      try coordinator.node("n1")
      for name in ["open", "closed", "lent", "done"] {
        try await PoolTests.addItems(coordinator, name, ["1"], query: name == "lent" ? "?reuse=1" : "")
      }
      for name in ["closed", "lent", "done"] { _ = try await coordinator.send("POST", "/pools/\(name)/close") }
      let path = try await PoolTests.take(coordinator, ["done", "lent"], args: #""{{done}}""#)
      _ = try await coordinator.done(path)
      let registry = coordinator.service.pools
      registry.dropOld(at: 0)
      #expect(registry["done"] != nil, "not before it has been so for long enough")
      registry.dropOld(at: 3_700_000)
      #expect(
        registry["done"] == nil && registry["open"] != nil && registry["closed"] != nil && registry["lent"] != nil)
    }
  }

  @Test("a deleted pool stays deleted after a restart")
  func deleted() async throws {
    try await RestartTests.run(
      { coordinator, _ in
        try await PoolTests.addItems(coordinator, "p", ["1"])
        #expect(try await coordinator.send("DELETE", "/pools/p").status == 204)
        try await PoolTests.addItems(coordinator, "q", ["1"])
        return ""
      },
      { coordinator, _ in
        let gone = try await coordinator.get("/pools/p")
        let other = try await PoolTests.pool(coordinator, "q")
        #expect(gone.status == 404 && other["free"]?.int == 1)
        return ""
      })
  }

  /// Truncates the named log of the only pool to zero bytes.
  private static func empty(_ log: String, in directory: TemporaryDirectory) throws {
    let pools = "\(directory.path)/pools"
    for name in try Directory.names(in: pools) { #expect(truncate("\(pools)/\(name)/\(log)", 0) == 0) }
  }
}

/// Guarded by: the loop's thread.
private final class Outcomes: @unchecked Sendable {
  var statuses: [Int?] = []
}

/// A counter whose `take` succeeds a fixed number of times. Guarded by: the loop's thread.
final class Countdown: @unchecked Sendable {
  private var count: Int

  init(_ count: Int) { self.count = count }

  func take() -> Bool {
    count -= 1
    return count >= 0
  }
}
