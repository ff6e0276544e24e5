import Clockwork
import Messages

@testable import Batch

/// Drives a `DispatchMachine` in virtual time, and returns its effects as short strings that tests can compare.
struct DispatchDriver {
  var machine = DispatchMachine(seed: 1)
  var now = Instant.zero + .seconds(10)
  /// The shards whose tasks the machine asked to read from the journal, oldest first.
  var shards: [Shard] = []
  /// The ID of the latest cancellation request.
  private(set) var cancellation = 0
  /// The ID of the latest request that asks a node which shards it holds.
  private(set) var inquiry = 0
  /// The final state of each finished task, by index.
  private(set) var ends: [Int: TaskState] = [:]
  /// The time until the first task deadline of the latest posted shard.
  private(set) var beginWithin: Duration?
  private(set) var wakeAt: Instant?
  private var generator = SplitMix64(seed: 7)

  mutating func id() -> UUIDv7 { UUIDv7(at: Timestamp(milliseconds: now.nanoseconds / 1_000_000), using: &generator) }

  @discardableResult
  mutating func take(_ input: DispatchMachine.Input) -> [String] {
    if let wakeAt, wakeAt <= now { self.wakeAt = nil }
    var effects: [DispatchMachine.Effect] = []
    machine.handle(input, at: now, into: &effects)
    return effects.compactMap { summary(for: $0) }
  }

  private mutating func summary(for effect: DispatchMachine.Effect) -> String? {
    switch effect {
    case .ended(let ends):
      for end in ends { self.ends[end.index] = end.status }
      return "ended \(ends.map { "\($0.index)" }.joined(separator: " "))"
    case .read(let shard):
      shards.append(shard)
      return "read \(shard.entries.map { "\($0.index)" }.joined(separator: " ")) for \(shard.node)"
    case .recordIntent(_, _, let indexes): return "intend \(indexes.map { "\($0)" }.joined(separator: " "))"
    case .retractIntent(_, let indexes): return "take back \(indexes.map { "\($0)" }.joined(separator: " "))"
    case .omitTasks(_, let indexes): return "leave out \(indexes.map { "\($0)" }.joined(separator: " "))"
    case .post(let shard, _, let time):
      beginWithin = time
      return "post \(shard.entries.map { "\($0.index)" }.joined(separator: " "))"
    case .attach(_, _, let count): return "attach after \(count)"
    case .abortRequest: return "break off"
    case .cancel(let number, _, _, let request):
      cancellation = number
      return "\(request.returnsUnstarted ? "fetch" : "cancel") \(request.indexes.map { "\($0.count)" } ?? "all")"
    case .acknowledge: return "acknowledge"
    case .forget(let wireID, _): return "forget \(wireID.text.suffix(1))"
    case .listShards(let node, let inquiry):
      self.inquiry = inquiry
      return "ask \(node)"
    case .nodeForgotten(let name): return "\(name) is forgotten"
    case .wake(let time):
      wakeAt = time
      return nil
    case .stopped: return "stopped"
    case .batchEnded: return "done"
    case .attemptFailed, .readTimeout, .nodeLost, .paused, .log: return nil
    }
  }

  mutating func node(_ name: String, capacity: Int = 100) -> [String] {
    take(.node(NodeReport(name: name, capacity: capacity, taskTypes: ["echo"])))
  }

  mutating func batch(of count: Int, repeatable: Bool = true) -> [String] {
    var table = TaskTable()
    for _ in 0..<count { table.append(type: "echo", repeatable: repeatable) }
    return take(.batchAdded(id(), table))
  }

  /// Reports that the latest shard's tasks have been read from the journal.
  mutating func read(_ count: Int? = nil, lost: [Int] = []) -> [String] {
    guard let shard = shards.last else { return [] }
    return take(.read(shard.id, ShardReadResult(wireID: id(), lost: lost, count: count ?? shard.entries.count)))
  }

  /// Delivers an event from the latest shard's request. The tasks of an accepted shard are reported as started.
  mutating func receive(_ news: ShardEvent) -> [String] {
    guard let shard = shards.last else { return [] }
    let effects = take(.shardEvent(shard.id, news))
    guard case .accepted = news else { return effects }
    return effects + take(.shardEvent(shard.id, .held([])))
  }

  /// Delivers successful results for these tasks of the latest shard.
  mutating func succeed(_ indexes: Range<Int>) -> [String] {
    receive(.results(indexes.map { AttemptResult(index: $0, outcome: .ok([]), durationMilliseconds: 1) }))
  }

  /// Advances virtual time, and returns the effects of the timers that fire.
  mutating func pass(_ duration: Duration) -> [String] {
    let end = now + duration
    var effects: [String] = []
    while let wakeAt, wakeAt <= end {
      now = max(now, wakeAt)
      effects += take(.wake)
    }
    now = end
    return effects
  }
}
