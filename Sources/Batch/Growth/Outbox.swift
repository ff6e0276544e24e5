import Clockwork
import JSON
import Messages

/// The additions of one result, from its arrival until they are in the task log.
struct PendingAdditions: Sendable {
  let seq: Int
  /// The index of the result's task.
  let parent: Int
  /// `TaskAdditions`, as the result's record has them.
  let json: [UInt8]
  let isBreadthFirst: Bool
  /// Empty after a restart, which costs only the early removal of duplicates.
  fileprivate var keys: [OnceKey] = []

  /// From the result log.
  init(seq: Int, parent: Int, json: ArraySlice<UInt8>) {
    (self.seq, self.parent, self.json) = (seq, parent, Array(json))
    isBreadthFirst = (try? JSONValue.parse(json, depthLimit: Expansion.depthLimit))?["breadth_first"]?.bool == true
  }

  fileprivate init(seq: Int, parent: Int, _ additions: TaskAdditions) {
    (self.seq, self.parent, isBreadthFirst) = (seq, parent, additions.isBreadthFirst)
    json = Array(JSONValue.writing { additions.write(into: &$0) }.bytes)
    keys = additions.children.compactMap(\.once)
  }
}

/// Carries additions from a batch's result log to its task log, exactly once: a transactional outbox.
///
/// A result's record contains its additions, so both are durable together. They are then expanded into tasks, one group
/// at a time and in the order of `seq`. The task log names the last `seq` that it has, and recovery continues after it.
struct Outbox {
  private let limits: JournalMachine.Limits
  private var pending = Fifo<PendingAdditions>()
  /// Of the children that are pending or being expanded.
  private var keys: Set<OnceKey> = []
  private var byteCount = 0
  private(set) var underWay: Expansion?
  /// The last `seq` of the latest breadth-first level that was complete.
  private var levelEnd = 0

  init(_ restored: [PendingAdditions] = [], _ limits: JournalMachine.Limits) {
    self.limits = limits
    for additions in restored { append(additions) }
  }

  /// What waits for the store, and not for other tasks.
  var backlogBytes: Int { underWay == nil ? 0 : byteCount }

  /// Queues what is new among a result's additions. Most links of a page lead to known pages.
  ///
  /// - Returns: what the result's record has to contain; nil if nothing is new.
  mutating func add(_ additions: TaskAdditions, seq: Int, parent: Int, _ frontier: borrowing Frontier) -> [UInt8]? {
    var children: [ChildTask] = []
    for child in additions.children {
      if let key = child.once, frontier.hasTaken(key) || !keys.insert(key).inserted { continue }
      children.append(child)
    }
    var skipped: [TaskAdditions.Skipped] = []
    for group in additions.skipped {
      let unseen = frontier.unseen(among: group.keys)
      if !unseen.isEmpty { skipped.append(TaskAdditions.Skipped(reason: group.reason, keys: unseen)) }
    }
    let new = TaskAdditions(
      children: children, skipped: skipped, context: additions.context, isBreadthFirst: additions.isBreadthFirst)
    guard !new.isEmpty else { return nil }
    let entry = PendingAdditions(seq: seq, parent: parent, new)
    append(entry)
    return entry.json
  }

  private mutating func append(_ additions: PendingAdditions) {
    pending.append(additions)
    byteCount += additions.json.count
  }

  /// Begins the next expansion, if one is due.
  ///
  /// - Parameters:
  ///   - durable: the last `seq` that is durable.
  ///   - isLevelComplete: whether every task of the batch has a durable result.
  mutating func next(of batch: UUIDv7, durable: Int, isLevelComplete: Bool) -> Expansion? {
    guard underWay == nil, !pending.isEmpty else { return nil }
    if isLevelComplete { levelEnd = durable }
    let isOverfull = byteCount > limits.breadthFirstBytes
    var (group, bytes) = ([PendingAdditions](), 0)
    while let first = pending.first, first.seq <= durable, bytes < limits.expansionBytes,
      !first.isBreadthFirst || first.seq <= levelEnd || isOverfull
    {
      _ = pending.popFirst()
      group.append(first)
      bytes += first.json.count
    }
    // A queue keeps some of what it has handed out.
    if pending.isEmpty { pending = Fifo() }
    if !group.isEmpty { underWay = Expansion(batch: batch, group) }
    return underWay
  }

  /// The expansion is durable in the task log.
  ///
  /// - Returns: how many results it was for.
  mutating func settle() -> Int {
    guard let group = underWay.take()?.group else { return 0 }
    for additions in group {
      byteCount -= additions.json.count
      for key in additions.keys { keys.remove(key) }
    }
    return group.count
  }
}
