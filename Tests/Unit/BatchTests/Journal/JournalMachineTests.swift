import Clockwork
import Messages
import Testing

@testable import Batch

/// An offer is a request to add tasks to a batch or items to a pool (a named collection of input values). An intent
/// records that a shard is about to be sent. A barrier is acknowledged once all earlier results are durable.
@Suite("the journal machine") struct JournalMachineTests {
  private let bench: JournalBench
  private let batch = JournalBench.id(1)
  private let pool = JournalBench.id(2)
  private var manifest: BatchManifest { BatchManifest(id: batch, createdAt: JournalBench.time) }

  init() {
    var limits = JournalMachine.Limits()
    limits.tasksPerTurn = 2
    limits.coalescedResults = 4
    bench = JournalBench(limits)
  }

  private func accept(_ tasks: Int, _ edit: (inout BatchManifest) -> Void = { _ in }) {
    var manifest = manifest
    edit(&manifest)
    bench.feed(.submit(bench.submission(manifest, (0..<tasks).map { "t\($0)" }), bench.request()))
    bench.commit(.items)
    bench.commit(.tasks)
    #expect(bench.takeEvents() == ["publish batch", "schedule batchAdded", "acknowledge"])
  }

  private func createPool() {
    bench.feed(.createPool(PoolManifest(id: pool, name: "p", createdAt: JournalBench.time, use: .undecided)))
  }

  private func offer(_ names: [String]) {
    bench.feed(.addTasks(batch, JournalBench.offer(names), at: JournalBench.time, bench.request()))
  }

  @Test("a batch is accepted only after the pool that it names is durable")
  func poolFirst() {
    createPool()
    var manifest = manifest
    manifest.resultsTo = BatchManifest.NamedPool(name: "p", pool: pool)
    bench.feed(.submit(bench.submission(manifest, ["a"]), bench.request()))
    bench.commit(.tasks)
    #expect(bench.recover(batch).manifest == nil)
    bench.commit(.items)
    #expect(bench.takeEvents().isEmpty && JournalBench.recover(items: bench.durable(pool, .items)).manifest != nil)
    bench.commit(.tasks)
    #expect(bench.takeEvents() == ["publish batch", "schedule batchAdded", "acknowledge"])
    #expect(bench.recover(batch).table.count == 1)
  }

  @Test("a submission is refused only after its logs are dropped, and a late commit does not accept it")
  func refusedSubmission() {
    bench.feed(.submit(bench.submission(manifest, ["a"]), bench.request()))
    bench.feed(.storeFailed)
    bench.commit(.tasks)
    #expect(bench.takeEvents().isEmpty)
    bench.erase()
    #expect(bench.takeEvents() == ["refuse storeFailed"] && bench.logs.isEmpty && bench.machine.isIdle)
  }

  @Test("a large offer is written in several steps, and later offers do not overtake it")
  func turns() {
    accept(1) { $0.isOpen = true }
    offer(["a", "b", "c", "d", "e"])
    offer(["f"])
    #expect(bench.commits.isEmpty && bench.responses.count == 1 && bench.machine.offered(to: batch) == 7)
    bench.respond()
    bench.commit(.tasks)
    #expect(bench.takeEvents().filter { $0.hasPrefix("publish") } == ["publish tasks 1..<6", "publish tasks 6..<7"])
    #expect(JournalBench.names(in: bench.durable(batch, .tasks)) == ["t0", "a", "b", "c", "d", "e", "f"])
  }

  @Test("rejected offers and a rejected close leave no records, and the next offer reuses their indexes")
  func rollBack() {
    accept(1) { $0.isOpen = true }
    offer(["a"])
    offer(["b", "c", "d"])
    for _ in 0..<2 { bench.feed(.close(batch, bench.request())) }
    #expect(bench.takeEvents() == ["stop"] && bench.machine.intakeState(of: batch) == .closed)
    bench.feed(.storeFailed)
    bench.commit(.tasks)
    #expect(bench.takeEvents().isEmpty && bench.machine.intakeState(of: batch) == .open)
    bench.erase()
    #expect(bench.takeEvents() == Array(repeating: "refuse storeFailed", count: 4))
    // The lane (scheduler queue) for this task type was created by an offer that has been rolled back.
    offer(["a2"])
    bench.respond()
    bench.commit(.tasks)
    #expect(bench.takeEvents() == ["publish tasks 1..<2", "schedule tasksAdded", "acknowledge"])
    let recovery = bench.recover(batch)
    #expect(recovery.table.count == 2 && recovery.isOpen && recovery.corruptionReports.isEmpty)
  }

  @Test("a pool's usage mode is reset only if the offer that set it is rejected", arguments: [false, true])
  func use(isDurable: Bool) {
    createPool()
    bench.feed(.addItems(pool, JournalBench.items([], .lent(2)), bench.request()))
    if isDurable { bench.commit(.items) }
    bench.feed(.addItems(pool, JournalBench.items(["a"]), bench.request()))
    bench.feed(.storeFailed)
    #expect(bench.machine.use(ofPool: pool) == (isDurable ? .lent(2) : .undecided))
    #expect(bench.machine.offered(to: pool) == 0)
  }

  @Test("a cancellation reaches the scheduler after earlier offers, and is acknowledged when it is durable")
  func cancel() {
    accept(0) { $0.isOpen = true }
    offer(["a"])
    bench.feed(.cancel(batch, bench.request()))
    offer(["b"])
    #expect(bench.takeEvents() == ["stop", "refuse closed"])
    bench.commit(.tasks)
    #expect(bench.takeEvents() == ["publish tasks 0..<1", "schedule tasksAdded", "acknowledge", "schedule cancel"])
    bench.commit(.results)
    #expect(bench.takeEvents() == ["acknowledge"] && bench.recover(batch).isCancelled)
  }

  @Test("an intent does not wait for results, and its shard is sent when it is durable")
  func intent() {
    accept(9)
    bench.feed(JournalBench.results([0], of: batch))
    let shard = Shard(id: ShardID(slot: 0, generation: 1), node: "n1", batch: batch, entries: [])
    bench.feed(.recordIntent(shard, wireID: JournalBench.id(9), [1]))
    #expect(bench.takeEvents().isEmpty)
    bench.commit(.results)
    #expect(bench.takeEvents() == ["schedule intentRecorded"] && bench.recover(batch).sent.keys.sorted() == [1])
  }

  @Test("a few results are buffered and committed together, but a full group or the last results are committed at once")
  func coalescing() {
    accept(7)
    for index in 0..<3 { bench.feed(JournalBench.results([index], of: batch)) }
    #expect(bench.machine.queued.results == 3 && bench.machine.queued.bytes == 3)
    for group in [[3], [4, 5, 6]] {
      // No timer fires.
      bench.responses = []
      bench.feed(JournalBench.results(group, of: batch))
      bench.respond()
    }
    #expect(bench.commits.count == 2 && bench.takeEvents().isEmpty && bench.machine.queued.bytes == 0)
    bench.commit(.results)
    #expect(bench.takeEvents() == ["publish results [1, 2, 3, 4]", "publish results [5, 6, 7]"])
  }

  @Test("a barrier waits for earlier results, even if its own commit completes first")
  func barrier() {
    accept(9)
    bench.feed(JournalBench.results([5], of: batch))
    bench.feed(.barrier(batch, bench.request()))
    #expect(bench.commits.isEmpty)
    bench.respond()
    bench.feed(JournalBench.results([2], of: batch))
    bench.respond()
    bench.complete(at: 1)
    #expect(bench.takeEvents() == ["publish results [1]", "acknowledge"])
    bench.commit(.results)
    #expect(bench.takeEvents() == ["publish results [2]"])
  }

  @Test("barriers do not split a group of buffered results")
  func barriersInGroup() {
    accept(9)
    for index in 0..<3 {
      bench.feed(JournalBench.results([index], of: batch))
      bench.feed(.barrier(batch, bench.request()))
    }
    bench.respond()
    #expect(bench.takeEvents().isEmpty)
    bench.commit(.results)
    #expect(bench.takeEvents() == ["publish results [1, 2, 3]", "acknowledge", "acknowledge", "acknowledge"])
  }

  @Test("tasks that could not be built from their items get their results after they reach the scheduler")
  func refusals() {
    accept(1) { $0.isOpen = true }
    var offer = JournalBench.offer(["a"])
    offer.append(JournalBench.task("b"), refusal: .failure(.badArguments, message: "no"))
    bench.feed(.addTasks(batch, offer, at: JournalBench.time, bench.request()))
    bench.commit(.tasks)
    bench.respond()
    bench.commit(.results)
    #expect(bench.takeEvents() == ["publish tasks 1..<3", "schedule tasksAdded", "acknowledge", "publish results [1]"])
    #expect(bench.recover(batch).seqs == [0, 0, 1] && bench.recover(batch).invalidTasks == [2])
  }

  @Test("a batch's end is written after its results, their delivery and its item uses are durable")
  func end() {
    createPool()
    let named = BatchManifest.NamedPool(name: "p", pool: pool)
    accept(2) {
      $0.resultsTo = named
      $0.poolJoin = BatchManifest.PoolJoin(template: [0x30], sources: [named])
    }
    bench.feed(JournalBench.results([1, 0], of: batch))
    bench.feed(.batchEnded(batch, BatchProgress()))
    bench.respond()
    bench.commit(.results)
    #expect(bench.takeEvents() == ["publish results [1, 2]", "deliver 1...2"])
    bench.feed(.delivered(batch, through: 1))
    bench.feed(.delivered(batch, through: 2))
    #expect(bench.takeEvents() == ["deliver 2...2", "conclude"])
    bench.feed(.itemsSettled(pool, [ItemSettlement(ItemUse(item: 0, use: 1), .used)]))
    bench.feed(.concluded(batch, JournalBench.outcome()))
    bench.commit(.results)
    #expect(bench.logs[LogID(batch, .ended)] == nil)
    bench.commit(.uses)
    #expect(bench.takeEvents().isEmpty && !bench.durable(pool, .uses).isEmpty)
    bench.commit(.ended)
    #expect(bench.takeEvents() == ["publish end"] && bench.machine.isIdle)
    // A request that comes too late still gets its response.
    bench.feed(.cancel(batch, bench.request()))
    offer(["a"])
    #expect(bench.takeEvents() == ["acknowledge", "refuse closed"])
  }

  @Test("a chunk records the offsets of its tasks")
  func offsets() throws {
    var log = TaskLog(batch)
    var index = SparseIndex()
    var bytes = [UInt8]()
    for number in 0..<3_000 {
      guard let chunk = log.append(JournalBench.task("t\(number)")) else { continue }
      index.addSamples(chunk, at: bytes.count)
      bytes += chunk.bytes
    }
    let entry = index.entry(2_000)
    #expect(JournalBench.names(in: Array(bytes[entry.offset...])).first == "t\(entry.number)")
    #expect((1_500...2_000).contains(entry.number))
  }
}
