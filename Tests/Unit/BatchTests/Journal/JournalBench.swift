import Clockwork
import JSON
import Messages
import Testing

@testable import Batch

/// Runs a `JournalMachine` on in-memory storage. The test decides when each commit, truncation and other asynchronous
/// operation completes.
final class JournalBench {
  struct Log {
    var bytes: [UInt8] = []
    var durable = 0
  }

  static let time = Timestamp(milliseconds: 1_800_000_000_000)

  private(set) var machine: JournalMachine
  private(set) var logs: [LogID: Log] = [:]
  /// The commits that the machine has requested and that have not completed, oldest first.
  var commits: [(commit: JournalMachine.Commit, end: Int)] = []
  var responses: [JournalMachine.Input] = []
  /// Pending truncations and drops. Until they complete, a later coordinator may still find the removed bytes.
  private var erasures: [(erasure: JournalMachine.Erasure, stale: [LogID: Log])] = []
  /// Descriptions of the externally visible effects, which tests compare.
  private var events: [String] = []
  private var lastRequest = 0
  private(set) var acknowledged: [JournalMachine.Request: JournalMachine.Refusal?] = [:]
  /// Called with each effect after it has been applied to the in-memory storage.
  var observer: (JournalMachine.Effect) -> Void = { _ in }

  init(_ limits: JournalMachine.Limits = JournalMachine.Limits(), logs: [LogID: [UInt8]] = [:]) {
    machine = JournalMachine(limits: limits)
    self.logs = logs.mapValues { Log(bytes: $0, durable: $0.count) }
  }

  static func id(_ number: Int) -> UUIDv7 { UUIDv7("0197a000-0000-7000-8000-\(100_000_000_000 + number)")! }

  static func task(_ name: String) -> TaskSpec {
    try! TaskSpec(parsing: Array(#"{"task":"\#(name.prefix(1))","args":"\#(name)"}"#.utf8)[...])
  }

  static func offer(_ names: [String]) -> TaskOffer { TaskOffer(names.map(task)) }

  static func items(_ names: [String], _ use: Pool.Use = .once, from origin: ItemOrigin? = nil) -> ItemOffer {
    ItemOffer(names.map { Array($0.utf8)[...] }, use, from: origin)
  }

  static func results(_ indexes: [Int], of batch: UUIDv7, node: String = "n1") -> JournalMachine.Input {
    let ends = indexes.map {
      TaskEnd(batch: batch, index: $0, status: .ok, detail: .value(Array("\($0)".utf8)[...]), node: node, attempts: 1)
    }
    return .results(batch, ResultGroup(ends))
  }

  static func outcome(_ progress: BatchProgress = BatchProgress()) -> BatchOutcome {
    BatchOutcome(progress: progress, finishedAt: time, resultCount: 0, nodeCounts: [:], durations: Histogram())
  }

  // MARK: Inputs

  func request() -> JournalMachine.Request {
    lastRequest += 1
    return JournalMachine.Request(lastRequest)
  }

  func submission(_ manifest: BatchManifest, _ names: [String]) -> JournalMachine.Submission {
    for kind in [LogID.Kind.tasks, .results] { logs[LogID(manifest.id, kind)] = Log() }
    var log = TaskLog(manifest.id)
    var table = TaskTable()
    for task in names.map(Self.task) {
      table.append(task)
      if let chunk = log.append(task) { perform(.append(chunk)) }
    }
    return JournalMachine.Submission(manifest, log, table)
  }

  func feed(_ input: JournalMachine.Input) {
    var effects: [JournalMachine.Effect] = []
    machine.handle(input, at: Self.time, into: &effects)
    for effect in effects {
      perform(effect)
      observer(effect)
    }
  }

  /// Completes one commit, which makes only its own log durable.
  func complete(at position: Int) {
    let (commit, end) = commits.remove(at: position)
    if let log = logs[commit.log] { logs[commit.log]?.durable = max(log.durable, min(end, log.bytes.count)) }
    feed(.committed(commit))
  }

  /// Completes all pending commits of logs of this kind.
  func commit(_ kind: LogID.Kind) {
    for _ in 0..<commits.count(where: { $0.commit.log.kind == kind }) {
      if let position = commits.firstIndex(where: { $0.commit.log.kind == kind }) { complete(at: position) }
    }
  }

  func erase() {
    for (erasure, _) in exchange(&erasures, with: []) { feed(.erased(erasure)) }
  }

  /// Feeds the pending responses to the machine, including any that they cause in turn.
  func respond() {
    while !responses.isEmpty { feed(responses.removeFirst()) }
  }

  func takeEvents() -> [String] { exchange(&events, with: []) }

  // MARK: Effects

  private func perform(_ effect: JournalMachine.Effect) {
    switch effect {
    case .create(let log): #expect(logs.updateValue(Log(), forKey: log) == nil)
    case .append(let chunk): logs[chunk.log]?.bytes += chunk.bytes
    case .commit(let commit): commits.append((commit, logs[commit.log]?.bytes.count ?? 0))
    case .truncate(let id, let bytes, _, let erasure):
      erasures.append((erasure, logs.filter { $0.key == id }))
      logs[id]?.bytes.removeLast(bytes)
      if let log = logs[id] { logs[id]?.durable = min(log.durable, log.bytes.count) }
      // As with files, pending commits of removed bytes complete without making anything durable.
      for position in commits.indices where commits[position].commit.log == id { commits[position].end = 0 }
    case .drop(let id, let erasure):
      erasures.append((erasure, logs.filter { $0.key.owner == id }))
      logs = logs.filter { $0.key.owner != id }
    case .yield(let id): responses.append(.resume(id))
    case .coalesce(let id): responses.append(.flush(id))
    case .encode(let records): responses.append(.encoded(records.encode([])))
    case .acknowledge(let request, let refusal):
      #expect(acknowledged.updateValue(refusal, forKey: request) == nil, "a second acknowledgement")
      events.append(refusal.map { "refuse \($0)" } ?? "acknowledge")
    case .deliver(_, let seq, let last): events.append("deliver \(seq + 1)...\(last)")
    case .expand(let expansion):
      var parents: [Int: JSONValue] = [:]
      for case .task(let task) in Self.records(in: durable(expansion.batch, .tasks)) {
        parents[Int(task.index)] = JSONValue(trusted: task.bytes)
      }
      let offer = expansion.offer(of: Self.records(in: durable(expansion.batch, .results)), parent: { parents[$0] })
      responses.append(.expanded(expansion.batch, offer, at: Self.time))
    case .conclude: events.append("conclude")
    case .intakeStopped: events.append("stop")
    case .publish(_, .tasks(let tasks)): events.append("publish tasks \(tasks.indexes)")
    case .publish(_, .results(let results)): events.append("publish results \(results.lines.map(\.seq))")
    case .publish(_, let publication): events.append("publish \(Self.name(of: publication))")
    case .schedule(let input): events.append("schedule \(Self.name(of: input))")
    }
  }

  private static func name(of value: Any) -> String { Mirror(reflecting: value).children.first?.label ?? "\(value)" }

  // MARK: After a crash

  /// Whether a later coordinator may still find bytes of this batch or pool that were removed.
  func hasStaleBytes(of owner: UUIDv7, _ name: String) -> Bool {
    erasures.contains { _, stale in
      stale.contains { $0.key.owner == owner && Self.names(in: $0.value.bytes).contains(name) }
    }
  }

  func durable(_ owner: UUIDv7, _ kind: LogID.Kind) -> [UInt8] {
    logs[LogID(owner, kind)].map { Array($0.bytes[..<$0.durable]) } ?? []
  }

  static func scan(_ bytes: [UInt8], _ take: (Int, ArraySlice<UInt8>) -> Void) -> RecordScanner {
    var scanner = RecordScanner()
    func record(_ offset: Int, _ payload: ArraySlice<UInt8>) -> Bool {
      take(offset, payload)
      return true
    }
    _ = scanner.feed(bytes, record)
    _ = scanner.finish(record)
    return scanner
  }

  static func records(in bytes: [UInt8]) -> [JournalRecord] {
    var records: [JournalRecord] = []
    _ = scan(bytes) { if let record = JournalRecord($1) { records.append(record) } }
    return records
  }

  /// The names of the tasks or items in a log.
  static func names(in bytes: [UInt8]) -> [String] {
    records(in: bytes).compactMap {
      switch $0 {
      case .task(let task): JSONValue(trusted: task.bytes)["args"]?.string
      case .item(_, let bytes): String(decoding: bytes, as: UTF8.self)
      default: nil
      }
    }
  }

  static func recover(tasks: [UInt8], results: [UInt8]) -> BatchRecovery {
    BatchRecovery(tasks: tasks, results: results, noteLimit: 10)
  }

  static func recover(items: [UInt8]) -> PoolRecovery {
    var recovery = PoolRecovery()
    let scanner = scan(items) { recovery.applyItemRecord($1, at: $0) }
    recovery.endItems(scanner)
    return recovery
  }

  /// Returns the state that a coordinator would recover after a power failure at this point.
  func recover(_ batch: UUIDv7) -> BatchRecovery {
    Self.recover(tasks: durable(batch, .tasks), results: durable(batch, .results))
  }
}
