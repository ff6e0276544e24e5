import Clockwork
import Testing

@testable import Batch

/// Sends random requests to a journal whose storage completes commits in any order, fails and loses power. Each
/// guarantee is checked at the moment that the machine gives it, by recovering from the durable bytes.
@Suite("the journal machine keeps its guarantees under any storage behavior") struct JournalPropertyTests {
  @Test(arguments: 0..<4) func seeds(_ share: UInt64) {
    var seen: Set<String> = []
    for seed in share * 25..<(share + 1) * 25 { seen.formUnion(JournalRun(seed: seed).run()) }
    #expect(seen.isSuperset(of: ["refusal", "crash", "intent", "barrier", "delivery", "end"]), "\(seen)")
  }
}

/// One random run with an open batch whose results go to a pool (a named collection of items). Clients also add items
/// to that pool.
private final class JournalRun {
  /// The guarantee that must hold when a request is acknowledged.
  private enum Promise {
    case tasks([String])
    case items([String])
    case closing, cancellation, submission
    /// At least this many results are durable.
    case barrier(Int)
    case delivery(through: Int)
  }

  private let batch = JournalBench.id(1)
  private let pool = JournalBench.id(2)
  private let seed: UInt64
  private var random: SplitMix64
  private var limits = JournalMachine.Limits()
  private var bench = JournalBench()
  private var promises: [JournalMachine.Request: Promise] = [:]
  /// Inputs caused by effects that have not been fed to the machine yet.
  private var due: [JournalMachine.Input] = []
  private var seen: Set<String> = []
  private var lastName = 0
  /// The names of the tasks and items that were acknowledged to clients.
  private var acknowledged: Set<String> = []
  private var refused: Set<String> = []
  private var lines: [[UInt8]] = []
  // The following properties model the current coordinator's scheduler.
  private var isSubmitted = false
  /// The number of scheduled tasks, or -1 while the submission is pending.
  private var total = 0
  private var unended: [Int] = []
  private var intents: [Int] = []
  private var takesMore = true
  private var isEnding = false
  private var hasEnded = false

  init(seed: UInt64) {
    self.seed = seed
    random = SplitMix64(seed: seed)
    limits.tasksPerTurn = 2
    limits.itemBytesPerTurn = 300
    limits.coalescedResults = 3
    limits.groupResults = 4
  }

  /// - Returns: the kinds of events that occurred.
  func run() -> Set<String> {
    start([:])
    for _ in 0..<120 where !hasEnded { step() }
    for _ in 0..<1_000 where !hasEnded || !promises.isEmpty {
      if !isSubmitted {
        submit()
      } else if takesMore, total >= 0, promises.isEmpty {
        ask(.closing) { .close(batch, $0) }
      }
      endTasks()
      respond()
      bench.erase()
      if !bench.commits.isEmpty { bench.complete(at: 0) }
    }
    expect(hasEnded && promises.isEmpty && bench.machine.isIdle, "it ends, and every request has its response")
    let stored = JournalBench.names(in: bench.durable(batch, .tasks) + bench.durable(pool, .items))
    expect(
      acknowledged.isSubset(of: stored) && refused.isDisjoint(with: stored), "acknowledged is kept, refused is gone")
    expect(stored.filter { $0.hasPrefix("r") } == (0..<total).map { "r\($0 + 1)" }, "each result is delivered once")
    expect(lines == durableLines && lines.count == total, "readers have seen the one result of each task")
    return seen
  }

  private func expect(_ holds: Bool, _ promise: String, at location: SourceLocation = #_sourceLocation) {
    #expect(holds, "seed \(seed): \(promise)", sourceLocation: location)
  }

  private func number(below limit: Int) -> Int { Int.random(in: 0..<limit, using: &random) }

  private func names() -> [String] {
    (0...number(below: 4)).map { _ in
      lastName += 1
      return "\(["a", "b", "c"][number(below: 3)])\(lastName)"
    }
  }

  private func ask(_ promise: Promise, _ input: (JournalMachine.Request) -> JournalMachine.Input) {
    let request = bench.request()
    promises[request] = promise
    bench.feed(input(request))
  }

  // MARK: What happens

  private func step() {
    switch number(below: 100) {
    case 0..<30: if !bench.commits.isEmpty { bench.complete(at: number(below: bench.commits.count)) }
    case 30..<55: respond()
    case 55..<60: bench.erase()
    case 60..<64: bench.feed(.storeFailed)
    case 64..<66: crash()
    case 66..<70:
      let names = names()
      ask(.items(names)) { .addItems(pool, JournalBench.items(names), $0) }
    case _ where !isSubmitted: submit()
    case _ where total < 0: break
    case 70..<80:
      let names = names()
      ask(.tasks(names)) { .addTasks(batch, JournalBench.offer(names), at: JournalBench.time, $0) }
    case 80..<92: endTasks()
    case 92..<95: ask(.barrier(total - unended.count)) { .barrier(batch, $0) }
    case 95..<99: intend()
    default:
      if number(below: 2) == 0 {
        ask(.closing) { .close(batch, $0) }
      } else {
        ask(.cancellation) { .cancel(batch, $0) }
      }
    }
  }

  private func submit() {
    isSubmitted = true
    total = -1
    var manifest = BatchManifest(id: batch, createdAt: JournalBench.time)
    manifest.isOpen = true
    manifest.resultsTo = BatchManifest.NamedPool(name: "p", pool: pool)
    ask(.submission) { .submit(bench.submission(manifest, names()), $0) }
  }

  private func intend() {
    guard let index = unended.first, intents.isEmpty else { return }
    intents.append(unended.removeFirst())
    unended.append(index)
    let shard = Shard(id: ShardID(slot: UInt32(index), generation: 1), node: "n", batch: batch, entries: [])
    bench.feed(.recordIntent(shard, wireID: JournalBench.id(9), [UInt32(index)]))
  }

  private func endTasks() {
    let ready = unended.filter { !intents.contains($0) }.shuffled(using: &random).prefix(1 + number(below: 3))
    unended.removeAll(where: ready.contains)
    if !ready.isEmpty { bench.feed(JournalBench.results(Array(ready), of: batch, node: "n\(number(below: 3))")) }
    guard unended.isEmpty, !takesMore, !isEnding else { return }
    isEnding = true
    bench.feed(.batchEnded(batch, BatchProgress()))
  }

  private func respond() {
    bench.responses += exchange(&due, with: [])
    if !bench.responses.isEmpty { bench.feed(bench.responses.remove(at: number(below: bench.responses.count))) }
  }

  /// Simulates a power failure. Each log keeps its durable bytes and a random prefix of its other bytes.
  private func crash() {
    guard bench.logs[LogID(batch, .ended)] == nil else { return }
    seen.insert("crash")
    var logs: [LogID: [UInt8]] = [:]
    for (id, log) in bench.logs.sorted(by: { $0.key < $1.key }) {
      logs[id] = Array(log.bytes.prefix(log.durable + number(below: log.bytes.count - log.durable + 1)))
    }
    start(logs)
  }

  private func start(_ found: [LogID: [UInt8]]) {
    let tasks = LogID(batch, .tasks)
    let results = LogID(batch, .results)
    let items = LogID(pool, .items)
    let ofPool = JournalBench.recover(items: found[items] ?? [])
    let recovery = JournalBench.recover(tasks: found[tasks] ?? [], results: found[results] ?? [])
    expect(recovery.corruptionReports.isEmpty && ofPool.corruptionReports.isEmpty, "a crash corrupts nothing")
    expect(recovery.manifest == nil || ofPool.manifest != nil, "a batch's pool exists")
    var logs: [LogID: [UInt8]] = [:]
    if ofPool.manifest != nil { logs[items] = found[items].map { Array($0.prefix(ofPool.committedEnd)) } }
    if recovery.manifest != nil {
      var end = 0
      _ = JournalBench.scan(found[results] ?? []) { end = $0 + RecordFrame.headerBytes + $1.count }
      logs[tasks] = found[tasks].map { Array($0.prefix(recovery.committedEnd)) }
      logs[results] = found[results].map { Array($0.prefix(end)) }
    }
    bench = JournalBench(limits, logs: logs)
    bench.observer = { [unowned self] in check($0) }
    promises = [:]
    due = []
    intents = []
    isEnding = false
    isSubmitted = recovery.manifest != nil
    total = recovery.seqs.count
    takesMore = !recovery.isClosed
    takesMore = takesMore && !recovery.isCancelled
    unended = recovery.seqs.indices.filter { recovery.seqs[$0] == 0 }
    expect(durableLines.starts(with: lines), "published results survive")
    lines = durableLines
    let manifest = PoolManifest(id: pool, name: "p", createdAt: JournalBench.time, use: .undecided)
    bench.feed(ofPool.manifest == nil ? .createPool(manifest) : .poolRestored(ofPool))
    bench.feed(.batchRestored(RestoredBatch(id: batch, recovery: recovery, acceptedAt: .zero, losses: [])))
  }

  // MARK: The promises

  private var durableLines: [[UInt8]] {
    JournalBench.records(in: bench.durable(batch, .results)).compactMap {
      if case .result(let result) = $0 { Array(result.line) } else { nil }
    }
  }

  private var durablePool: PoolRecovery { JournalBench.recover(items: bench.durable(pool, .items)) }

  private func check(_ effect: JournalMachine.Effect) {
    switch effect {
    case .acknowledge(let request, let refusal):
      if let promise = promises.removeValue(forKey: request) { check(promise, refusal) }
    case .schedule(let input): check(input)
    case .publish(_, .results(let results)):
      expect(results.lines.map(\.seq) == Array(lines.count + 1...results.through), "seqs are consecutive")
      lines += results.lines.map { Array($0.bytes) }
      expect(durableLines.starts(with: lines), "published results are durable")
    case .deliver(_, let seq, let last):
      expect(seq == durablePool.resultsThrough[batch] ?? 0 && last <= lines.count, "a delivery continues the last")
      let end = seq + 1 + number(below: last - seq)
      let request = bench.request()
      promises[request] = .delivery(through: end)
      due.append(delivery(after: seq, through: end, request))
    case .conclude: due.append(.concluded(batch, JournalBench.outcome()))
    case .create(let log) where log.kind == .ended:
      expect(durableLines.count == total && durablePool.resultsThrough[batch] == total, "the end comes last")
    case .publish(_, .end):
      expect(!bench.durable(batch, .ended).isEmpty, "a published end is durable")
      hasEnded = true
      seen.insert("end")
    default: break
    }
  }

  private func delivery(after seq: Int, through last: Int, _ request: JournalMachine.Request) -> JournalMachine.Input {
    .addItems(
      pool, JournalBench.items((seq + 1...last).map { "r\($0)" }, from: .results(of: batch, through: last)), request)
  }

  private func check(_ input: DispatchMachine.Input) {
    switch input {
    case .batchAdded(_, let table, _), .tasksAdded(_, let table):
      expect(takesMore, "no tasks follow a closing or a cancellation")
      let first = max(0, total)
      total = first + table.count
      unended += first..<total
      expect(bench.recover(batch).table.count >= total, "scheduled tasks are durable")
    case .batchClosed:
      expect(bench.recover(batch).isClosed, "a scheduled closing is durable")
      takesMore = false
    case .cancel: takesMore = false
    case .intentRecorded(let shard):
      expect(bench.recover(batch).sent[shard.slot] != nil, "an intent is durable before its shard is sent")
      intents = []
      seen.insert("intent")
    default: break
    }
  }

  private func check(_ promise: Promise, _ refusal: JournalMachine.Refusal?) {
    switch (promise, refusal) {
    case (.tasks(let names), nil), (.items(let names), nil):
      let stored = JournalBench.names(in: bench.durable(batch, .tasks) + bench.durable(pool, .items))
      expect(Set(names).isSubset(of: stored), "what is acknowledged is durable")
      acknowledged.formUnion(names)
    case (.tasks(let names), _), (.items(let names), _):
      let isStale = names.contains { bench.hasStaleBytes(of: batch, $0) || bench.hasStaleBytes(of: pool, $0) }
      expect(!isStale, "what is refused cannot be found any more")
      refused.formUnion(names)
      if refusal == .storeFailed { seen.insert("refusal") }
    case (.submission, nil): expect(bench.recover(batch).manifest != nil, "an acknowledged batch is durable")
    case (.submission, _):
      isSubmitted = false
      total = 0
    case (.cancellation, _): expect(bench.recover(batch).isCancelled || hasEnded, "a cancellation is durable")
    case (.closing, _): break
    case (.barrier(let count), _):
      expect(durableLines.count >= count, "a barrier follows the results before it")
      seen.insert("barrier")
    case (.delivery(let last), nil):
      due.append(.delivered(batch, through: last))
      seen.insert("delivery")
    case (.delivery(let last), _):
      let request = bench.request()
      promises[request] = promise
      due.append(delivery(after: durablePool.resultsThrough[batch] ?? 0, through: last, request))
    }
  }
}
