import Clockwork
import Messages
import Testing

@testable import Batch

/// Joins the journal machine to the dispatch machine, as a coordinator does.
@Suite("additions that share a commit") final class GroupCommitTests {
  private let journal = JournalBench()
  private let batch = JournalBench.id(1)
  private var dispatch = DispatchDriver()
  /// The dispatch machine's effects.
  private var effects: [String] = []
  /// For each acknowledgement, the last published receipt and the number of tasks that the scheduler had.
  private var acknowledgements: [[Int?]] = []

  private func start(nodes: Int) {
    for number in 0..<nodes { _ = dispatch.node("n\(number)") }
    var receipt: TaskReceipt?
    journal.observer = { [unowned self] effect in
      switch effect {
      case .schedule(let input): effects += dispatch.take(input)
      case .publish(_, .tasks(let tasks)): receipt = tasks.receipt
      case .acknowledge: acknowledgements.append([receipt?.first, dispatch.machine.scheduler.taskCount(of: batch)])
      default: break
      }
    }
    var manifest = BatchManifest(id: batch, createdAt: JournalBench.time)
    manifest.isOpen = true
    var submission = journal.submission(manifest, [])
    submission.table.isOpen = true
    journal.feed(.submit(submission, journal.request()))
    journal.commit(.tasks)
    acknowledgements = []
  }

  private func add(_ count: Int, _ task: String = #"{"task":"echo"}"#) throws {
    let offer = TaskOffer([try TaskSpec(parsing: Array(task.utf8)[...])])
    for _ in 0..<count { journal.feed(.addTasks(batch, offer, at: JournalBench.time, journal.request())) }
  }

  /// Makes everything in the task log durable in one commit.
  private func commit() throws {
    journal.complete(at: try #require(journal.commits.lastIndex { $0.commit.log.kind == .tasks }))
  }

  private var shardSizes: [Int] { dispatch.shards.map(\.entries.count) }

  @Test("64 additions become one shard for each of two nodes, and each keeps its own receipt")
  func shards() throws {
    start(nodes: 2)
    try add(64)
    #expect(shardSizes == [] && acknowledgements == [])
    try commit()
    #expect(shardSizes == [32, 32])
    #expect(Set(dispatch.shards.map(\.node)) == ["n0", "n1"])
    #expect(acknowledgements == (0..<64).map { [$0, $0 + 1] })
  }

  @Test("an addition that has a commit to itself is sent at once, also after a group")
  func alone() throws {
    start(nodes: 2)
    for count in [1, 2, 1] {
      try add(count)
      try commit()
    }
    #expect(shardSizes == [1, 1, 1, 1])
  }

  @Test("a few tasks go to as many nodes", arguments: [4, 1_000])
  func spread(nodes: Int) throws {
    start(nodes: nodes)
    try add(4)
    try commit()
    #expect(Set(dispatch.shards.map(\.node)).count == 4)
  }

  @Test("a closing follows the additions before it, and refuses those after it")
  func closing() throws {
    start(nodes: 1)
    try add(3)
    journal.feed(.close(batch, journal.request()))
    try add(1)
    try commit()
    #expect(shardSizes == [3] && !effects.contains("done"))
    #expect(journal.acknowledged.values.compactMap(\.self) == [.closed])
    _ = dispatch.read()
    #expect(dispatch.succeed(0..<3).contains("done"))
  }

  @Test("a cancellation ends the additions before it")
  func cancellation() throws {
    start(nodes: 2)
    try add(3)
    journal.feed(.cancel(batch, journal.request()))
    try commit()
    #expect(shardSizes == [] && effects.last == "done")
    #expect(dispatch.ends == [0: .cancelled, 1: .cancelled, 2: .cancelled])
  }

  @Test("the end of a group lifts neither a pause nor full storage", arguments: [true, false])
  func suspension(isPause: Bool) throws {
    func suspend(_ isSuspended: Bool) {
      guard isPause else { return effects += dispatch.take(.full(isSuspended)) }
      journal.feed(.change(batch, BatchChange(), isPaused: isSuspended, journal.request()))
    }
    start(nodes: 2)
    try add(2)
    suspend(true)
    try add(2)
    try commit()
    #expect(shardSizes == [])
    suspend(false)
    #expect(shardSizes == [2, 2])
  }

  @Test("a shard of non-repeatable additions waits for its intent")
  func intent() throws {
    start(nodes: 1)
    try add(3, #"{"task":"echo","repeatable":false}"#)
    try commit()
    #expect(dispatch.read() == ["intend 0 1 2"])
    #expect(dispatch.take(.intentRecorded(dispatch.shards[0].id)) == ["post 0 1 2"])
  }
}
