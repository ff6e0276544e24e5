import Clockwork
import JSON
import Messages
import Testing

@testable import Batch

/// Tests how the journal machine stores child tasks, which are tasks that a result adds to its batch.
@Suite struct GrowthTests {
  private let bench = JournalBench()
  private let batch = JournalBench.id(1)

  private func accept(_ names: [String], isOpen: Bool = false) {
    var manifest = BatchManifest(id: batch, createdAt: JournalBench.time)
    manifest.isOpen = isOpen
    bench.feed(.submit(bench.submission(manifest, names), bench.request()))
    bench.commit(.tasks)
    _ = bench.takeEvents()
  }

  private static func child(_ name: String, once: Bool = true, quota: Int? = nil) -> ChildTask {
    ChildTask(.parentPatch(.object { $0.member("args", name) }), once: once ? OnceKey(name.utf8) : nil, quota: quota)
  }

  /// Returns a child task that is subject to a per-site quota. The first character of `name` is the site.
  private static func page(_ name: String, limit: Int, replacing other: String? = nil) -> ChildTask {
    let quota = SiteQuota(site: OnceKey(name.utf8.prefix(1)), limit: limit, replaced: other.map { OnceKey($0.utf8) })
    return ChildTask(child(name).source, once: OnceKey(name.utf8), siteQuota: quota)
  }

  private static func skipped(_ reason: String, _ names: [String]) -> TaskAdditions.Skipped {
    TaskAdditions.Skipped(reason: reason, keys: names.map { OnceKey($0.utf8) })
  }

  private func end(_ index: Int, _ additions: TaskAdditions?) {
    let end = TaskEnd(
      batch: batch, index: index, status: .ok, detail: .value([0x31]), node: "n1", attempts: 1, additions: additions)
    bench.feed(.results(batch, ResultGroup([end])))
    bench.respond()
  }

  private func settle(_ bench: JournalBench) {
    while !bench.commits.isEmpty || !bench.responses.isEmpty {
      bench.respond()
      if !bench.commits.isEmpty { bench.complete(at: 0) }
    }
  }

  private func names(_ bench: JournalBench) -> [String] { JournalBench.names(in: bench.durable(batch, .tasks)) }

  /// Simulates a coordinator restart from the bytes that are durable at this point.
  private func restart() -> JournalBench {
    restart(tasks: bench.durable(batch, .tasks), results: bench.durable(batch, .results))
  }

  private func restart(tasks: [UInt8], results: [UInt8]) -> JournalBench {
    let recovery = JournalBench.recover(tasks: tasks, results: results)
    let next = JournalBench(logs: [LogID(batch, .tasks): tasks, LogID(batch, .results): results])
    next.feed(.batchRestored(RestoredBatch(id: batch, recovery: recovery, acceptedAt: .zero, losses: [])))
    settle(next)
    return next
  }

  @Test("uploaded code is acknowledged once it is durable, and is available after a restart and to a retry")
  func code() throws {
    accept([], isOpen: true)
    var offer = TaskOffer()
    offer.code = ShippedCode(hash: "h", bytes: [1, 2, 3])
    bench.feed(.addTasks(batch, offer, at: JournalBench.time, bench.request()))
    #expect(bench.takeEvents().isEmpty && bench.machine.code(of: batch).isEmpty && restart().machine.codeBytes == 0)
    bench.commit(.tasks)
    #expect(bench.machine.code(of: batch)["h"]?.bytes == [1, 2, 3] && bench.machine.hasHistory(batch))
    #expect(restart().machine.code(of: batch)["h"]?.bytes == [1, 2, 3])
    var history = GrowthHistory()
    var retry = TaskLog(JournalBench.id(2))
    if let code = offer.code, let record = history.consume(.code(code)) { _ = retry.inherit(record) }
    #expect(retry.frontier.code.byteCount == 3)
  }

  @Test("a crash at any step leaves a result with all its children once, or neither")
  func atomic() {
    accept(["a"])
    end(0, TaskAdditions(children: [Self.child("b", once: false), Self.child("c")], context: .int(7)))
    #expect(names(restart()) == ["a"] && bench.recover(batch).resultCount == 0)
    bench.commit(.results)
    #expect(bench.takeEvents() == ["publish results [1]"] && names(restart()) == ["a", "b", "c"])
    bench.respond()
    #expect(names(bench) == ["a"] && bench.machine.context(of: batch) == nil && names(restart()) == ["a", "b", "c"])
    bench.commit(.tasks)
    #expect(bench.takeEvents() == ["publish tasks 1..<3", "schedule tasksAdded", "schedule parentsSettled"])
    let next = restart()
    #expect(names(next) == ["a", "b", "c"] && next.machine.context(of: batch)?.value.int == 7)
    #expect(next.machine.growth(of: batch)?.added == 2 && next.machine.isIdle)
  }

  @Test("children outlive a corrupt tail of the result log and a second crash", arguments: [false, true])
  func corruptTail(isBreadthFirst: Bool) {
    func run(_ index: Int, adding name: String, on bench: JournalBench) {
      let additions = TaskAdditions(children: [Self.child(name)], isBreadthFirst: isBreadthFirst)
      let end = TaskEnd(
        batch: batch, index: index, status: .ok, detail: .value([0x31]), node: "n1", attempts: 1, additions: additions)
      bench.feed(.results(batch, ResultGroup([end])))
      bench.respond()
    }
    accept(["a"])
    run(0, adding: "b", on: bench)
    settle(bench)
    var results = bench.durable(batch, .results)
    results[results.count - 3] ^= 4
    let second = restart(tasks: bench.durable(batch, .tasks), results: results)
    #expect(names(second) == ["a", "b"] && second.recover(batch).resultCount == 0)

    // The child's result is durable, but the crash comes before its own child is.
    run(1, adding: "c", on: second)
    second.commit(.results)
    #expect(names(second) == ["a", "b"])
    let third = restart(tasks: second.durable(batch, .tasks), results: second.durable(batch, .results))
    #expect(!isBreadthFirst || names(third) == ["a", "b"], "a level waits for the task that lost its result")
    run(0, adding: "b", on: third)
    settle(third)
    #expect(names(third) == ["a", "b", "c"])

    // The sequence numbers have no gap, and no result's children are added a second time.
    let recovery = third.recover(batch)
    #expect(recovery.seqs == [2, 1, 0] && recovery.growth.pending.isEmpty && recovery.growth.outdated == nil)
  }

  @Test("results set members of the context without overwriting each other, up to its size limit")
  func contextMembers() throws {
    accept(["a", "b", "c", "d", "e"])
    end(0, TaskAdditions(children: [], context: try JSONValue.parse(#"{"x":1}"#)))
    settle(bench)
    let large = JSONValue.object {
      $0.member("large", String(repeating: "x", count: TaskAdditions.maxContextBytes - 15))
    }
    let changes = try [#"{"y":2}"#, large.text, #"{"z":3}"#, #"{"y":4}"#].map { try JSONValue.parse($0) }
    for (index, members) in changes.enumerated() {
      end(index + 1, TaskAdditions(children: [], contextMembers: members))
    }
    settle(bench)
    #expect(restart().machine.context(of: batch)?.value.text == #"{"x":1,"y":4,"z":3}"#)
  }

  @Test("a result without new children writes nothing to the task log")
  func known() {
    accept(["a"])
    end(0, TaskAdditions(children: [Self.child("b")], skipped: [Self.skipped("robots", ["x"])]))
    settle(bench)
    let log = bench.durable(batch, .tasks)
    _ = bench.takeEvents()
    end(1, TaskAdditions(children: [Self.child("b")], skipped: [Self.skipped("scope", ["x", "b"])]))
    settle(bench)
    #expect(bench.takeEvents() == ["schedule parentsSettled", "publish results [2]"])
    #expect(bench.durable(batch, .tasks) == log)
  }

  @Test("a skipped task counts once, and not at all if it is added later")
  func skips() {
    accept(["a", "b"])
    end(
      0, TaskAdditions(children: [], skipped: [Self.skipped("depth", ["x", "y"]), Self.skipped("trap", ["y", "z"])]))
    end(1, TaskAdditions(children: ["x", "u", "v", "v"].map { Self.child($0, quota: 2) }))
    settle(bench)
    let growth = restart().machine.growth(of: batch)
    #expect(names(bench) == ["a", "b", "x", "u"] && growth?.skipped == ["depth": 1, "trap": 1, "max_pages": 1])
  }

  @Test("each site has its own quota, which duplicates do not use and a restart does not renew", arguments: 1...6)
  func siteQuota(limit: Int) {
    accept(["a", "b"])
    end(0, TaskAdditions(children: ["x1", "x1", "y1", "x2"].map { Self.page($0, limit: limit) }))
    settle(bench)
    end(1, TaskAdditions(children: (1...8).flatMap { ["x\($0)", "y\($0)"] }.map { Self.page($0, limit: limit) }))
    bench.commit(.results)
    let restarted = restart()
    let expected = ["a", "b"] + (1...limit).flatMap { ["x\($0)", "y\($0)"] }
    #expect(names(restarted).sorted() == expected.sorted())
    #expect(restarted.machine.growth(of: batch)?.skipped == ["max_pages_per_site": 16 - 2 * limit])
  }

  @Test("a redirect frees its slot once, even if its target is a duplicate")
  func freedSlots() {
    accept(["a", "b", "c", "d"])
    end(0, TaskAdditions(children: ["x1", "x2", "x3"].map { Self.page($0, limit: 3) }))
    end(1, TaskAdditions(children: [Self.page("x4", limit: 3, replacing: "x1")]))
    settle(bench)
    end(2, TaskAdditions(children: (0..<2).map { _ in Self.page("x3", limit: 3, replacing: "x2") }))
    end(3, TaskAdditions(children: ["x5", "x6"].map { Self.page($0, limit: 3) }))
    settle(bench)
    #expect(names(bench) == ["a", "b", "c", "d", "x1", "x2", "x3", "x4", "x5"])
  }

  @Test("the result log does not store the children of a site that is full")
  func fullSite() {
    accept(["a", "b"])
    end(0, TaskAdditions(children: [Self.page("x1", limit: 1)]))
    settle(bench)
    end(1, TaskAdditions(children: [Self.page("x-surplus", limit: 1)]))
    settle(bench)
    #expect(!String(decoding: bench.durable(batch, .results), as: UTF8.self).contains("x-surplus"))
    #expect(bench.machine.growth(of: batch)?.skipped == ["max_pages_per_site": 1])
  }

  @Test("a child is not dropped for a duplicate that is then rolled back")
  func rolledBack() throws {
    accept(["a"], isOpen: true)
    let task = try TaskSpec(.parse(#"{"task":"t","args":"client","once":"b"}"#))
    bench.feed(.addTasks(batch, TaskOffer([task]), at: JournalBench.time, bench.request()))
    end(0, TaskAdditions(children: [Self.child("b")]))
    bench.commit(.results)
    bench.respond()
    bench.feed(.storeFailed)
    bench.erase()
    settle(bench)
    #expect(names(bench) == ["a", "b"] && bench.takeEvents().count { $0 == "schedule parentsSettled" } == 1)
  }

  @Test("a second close request waits for the first, even if the first is queued after child tasks")
  func closing() {
    accept(["a"], isOpen: true)
    end(0, TaskAdditions(children: [Self.child("b")]))
    bench.commit(.results)
    let first = bench.request()
    let second = bench.request()
    bench.feed(.close(batch, first))
    bench.respond()
    bench.feed(.close(batch, second))
    #expect(bench.acknowledged[second] == nil)
    settle(bench)
    #expect(bench.acknowledged[second] != nil && names(restart()) == ["a", "b"] && bench.recover(batch).isClosed)
  }

  @Test("breadth-first children wait for the slowest task of their level")
  func breadthFirst() {
    accept(["a", "b"])
    end(0, TaskAdditions(children: [Self.child("c")], isBreadthFirst: true))
    settle(bench)
    #expect(names(bench) == ["a", "b"])
    end(1, nil)
    settle(bench)
    #expect(names(bench) == ["a", "b", "c"])
  }

  @Test("a redirect's target runs before the next level, and its duplicate in that level is dropped")
  func overtaking() {
    accept(["a", "b"])
    end(0, TaskAdditions(children: [Self.child("next"), Self.child("target")], isBreadthFirst: true))
    end(1, TaskAdditions(children: [Self.child("target")]))
    settle(bench)
    #expect(names(bench) == ["a", "b", "target"] && names(restart()) == ["a", "b", "target"])
    end(2, nil)
    bench.commit(.results)
    #expect(names(restart()) == ["a", "b", "target", "next"])
  }

  @Test("the bytes copied from a large parent are bounded per write and per result")
  func large() throws {
    let parent = JSONValue.object {
      $0.member("task", "t")
      $0.member("args", String(repeating: "x", count: 1_000_000))
    }
    let task = try TaskSpec(parent)
    let additions = TaskAdditions(children: Array(repeating: ChildTask(.parentPatch(.null)), count: 140))
    let record = JournalRecord.ResultRecord(
      seq: 1, index: 0, status: .ok, node: nil, attempts: 1, durationMicroseconds: 0,
      additions: JSONValue.writing { additions.write(into: &$0) }.bytes, line: [])
    func resolve(_ child: ChildTask) throws(TaskSpecError) -> TaskSpec { task }
    let group = (1...2).map { PendingAdditions(seq: $0, parent: 0, byteCount: 1, isBreadthFirst: false) }
    let expansion = Expansion(batch: batch, group, maxOfferBytes: 8 << 20)
    let offer = expansion.offer(of: [.result(record)], resolver: { _ in resolve })
    let refused = offer.entries.count {
      if case .task(_, _, _, _, .failure(.tooLarge, _)?) = $0 { true } else { false }
    }
    #expect(offer.cursor?.seq == 1 && offer.count == 140 && refused == 5)
    // A record that cannot be read produces an error instead of being skipped.
    #expect(expansion.offer(of: [], resolver: { _ in resolve }).count == 2)
  }
}
