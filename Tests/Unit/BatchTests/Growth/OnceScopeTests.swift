import Clockwork
import JSON
import Messages
import Testing

@testable import Batch

/// Tests that a `once` string in a queue counts only among the descendants of one submitted task.
@Suite struct OnceScopeTests {
  /// One segment, whose tasks are named by their `args`.
  private final class Segment {
    private let id = JournalBench.id(1)
    private var bench = JournalBench()

    /// - Parameter unscoped: tasks as an earlier release stored them.
    init(unscoped: [String] = []) {
      var manifest = BatchManifest(id: id, createdAt: JournalBench.time)
      manifest.isOpen = true
      bench.feed(.submit(bench.submission(manifest, unscoped), bench.request()))
      settle()
    }

    var names: [String] { JournalBench.names(in: bench.durable(id, .tasks)) }
    var records: [JournalRecord.TaskRecord] {
      JournalBench.records(in: bench.durable(id, .tasks)).compactMap {
        if case .task(let task) = $0 { task } else { nil }
      }
    }

    /// Whether each result has stored any children.
    var storesChildren: [Bool] {
      JournalBench.records(in: bench.durable(id, .results)).compactMap {
        if case .result(let result) = $0 { !result.additions.isEmpty } else { nil }
      }
    }

    func submit(_ names: [String]) {
      var offer = TaskOffer(names.map(JournalBench.task))
      offer.queueSegment = 1
      add(offer)
    }

    func add(_ offer: TaskOffer) {
      bench.feed(.addTasks(id, offer, at: JournalBench.time, bench.request()))
      settle()
    }

    /// Ends the tasks together, each with these children.
    func end(_ indexes: [Int], adding children: [ChildTask], settles: Bool = true) {
      let ends = indexes.map {
        TaskEnd(
          batch: id, index: $0, status: .ok, detail: .value([0x31]), node: "n1", attempts: 1,
          additions: TaskAdditions(children: children))
      }
      bench.feed(.results(id, ResultGroup(ends)))
      bench.respond()
      if settles { settle() } else { bench.commit(.results) }
    }

    func restart() {
      let tasks = bench.durable(id, .tasks)
      let results = bench.durable(id, .results)
      let recovery = JournalBench.recover(tasks: tasks, results: results)
      bench = JournalBench(logs: [LogID(id, .tasks): tasks, LogID(id, .results): results])
      bench.feed(.batchRestored(RestoredBatch(id: id, recovery: recovery, acceptedAt: .zero, losses: [])))
      settle()
    }

    private func settle() {
      while !bench.commits.isEmpty || !bench.responses.isEmpty {
        bench.respond()
        if !bench.commits.isEmpty { bench.complete(at: 0) }
      }
    }
  }

  /// - Parameter inField: whether the string is the task's own `once` field, or comes with the addition.
  private static func children(_ names: String..., inField: Bool = false) -> [ChildTask] {
    names.map { name in
      let fields = JSONValue.object {
        $0.member("args", name)
        if inField { $0.member("once", name) }
      }
      return ChildTask(.parentPatch(fields), once: inField ? nil : OnceKey(name.utf8))
    }
  }

  @Test("each job adds a string once, over three generations and restarts", arguments: [false, true])
  func generations(inField: Bool) {
    let segment = Segment()
    segment.submit(["a", "b"])
    segment.end([0, 1], adding: Self.children("x", "y", inField: inField))
    #expect(segment.names == ["a", "b", "x", "y", "x", "y"])
    segment.restart()
    // The crash comes before these children are stored.
    segment.end([2, 4], adding: Self.children("y", "z", inField: inField), settles: false)
    segment.restart()
    #expect(segment.names.dropFirst(6) == ["z", "z"])
    segment.end([3, 5, 6, 7], adding: Self.children("x", "z", "last", inField: inField))
    #expect(segment.names.dropFirst(8) == ["last", "last"])
  }

  @Test("a job's duplicates take no space in the result log", arguments: [false, true])
  func duplicates(restarts: Bool) {
    let segment = Segment()
    segment.submit(["a", "b"])
    segment.end([0], adding: Self.children("x", "y"))
    if restarts { segment.restart() }
    segment.end([2, 1], adding: Self.children("x", "y"))
    #expect(segment.storesChildren == [true, false, true])
  }

  @Test("a task that replaces a rolled back one does not get its scope")
  func rollBack() {
    var table = OnceScopeTable()
    let scope = OnceScope(segment: 1, index: 2)
    for index in 2...3 { table.append(scope, at: index) }
    table.append(nil, at: 3)
    #expect((0...4).map { table[$0] } == [nil, nil, scope, nil, nil])
  }

  @Test("stored jobs keep their shared strings, which do not count for new jobs", arguments: [false, true])
  func storedJobs(restarts: Bool) {
    let segment = Segment(unscoped: ["a", "b"])
    segment.end([0], adding: Self.children("x"))
    segment.submit(["new"])
    if restarts { segment.restart() }
    segment.end([1, 2], adding: Self.children("x"))
    #expect(segment.names == ["a", "b", "x", "new"])
    segment.end([3], adding: Self.children("x"))
    #expect(segment.names == ["a", "b", "x", "new", "x"])
  }

  @Test("a retried dead letter does not add again what its job has added")
  func deadLetter() throws {
    let segment = Segment()
    segment.submit(["a"])
    segment.end([0], adding: Self.children("failed", "x"))
    let failed = segment.records[1]
    let result = ResultLine(seq: 2, status: .error, bytes: Array("{}\n".utf8)[...])
    let letter = DeadLetter(DeadLetter.item(task: failed.bytes, scope: failed.scope, result: result))
    segment.add(TaskOffer([try #require(letter.taskToRetry(timeout: nil))]))
    segment.end([3], adding: Self.children("x", "y"))
    #expect(segment.names == ["a", "failed", "x", "failed", "y"])
  }

  @Test("only a stored job may add a crawl")
  func crawls() throws {
    let segment = Segment(unscoped: ["stored"])
    segment.submit(["new"])
    let crawl = try JSONValue.parse(#"{"task":"http","args":{"url":"http://a.example/","crawl":{}}}"#)
    segment.end([0, 1], adding: [ChildTask(.task(crawl))])
    #expect(segment.records.map(\.isRefused) == [false, false, false, true])
  }
}
