import Clockwork
import Messages

/// Carries additions from a batch's result log to its task log, exactly once: a transactional outbox.
///
/// A result's record contains its additions, so both are durable together. They are then expanded into tasks, one group
/// at a time. Breadth-first additions wait for their level, and the others overtake them: a redirect's target belongs
/// to the current level. Each of the two queues keeps the order of `seq`. The task log names the last `seq` that it has
/// of each, and recovery continues after those.
struct Outbox {
  private struct Queue {
    var entries = Fifo<PendingAdditions>()
    /// Of the entries' children.
    var keys: Set<OnceKey> = []
    var byteCount = 0

    mutating func append(_ additions: PendingAdditions) {
      entries.append(additions)
      byteCount += additions.json.count
    }

    /// The first entries up to that `seq`, with about so many bytes.
    func prefix(through seq: Int, bytes limit: Int) -> [PendingAdditions] {
      var bytes = 0
      return Array(
        entries.prefix(entries.count).prefix { entry in
          defer { bytes += entry.json.count }
          return entry.seq <= seq && bytes < limit
        })
    }

    /// - Returns: how many entries it has removed.
    mutating func remove(through seq: Int) -> Int {
      let count = entries.count
      while let first = entries.first, first.seq <= seq {
        _ = entries.popFirst()
        byteCount -= first.json.count
        for key in first.keys { keys.remove(key) }
      }
      // A queue keeps some of what it has handed out.
      if entries.isEmpty { self = Queue() }
      return count - entries.count
    }
  }

  private let limits: JournalMachine.Limits
  private var immediate = Queue()
  private var nextLevel = Queue()
  private(set) var underWay: Expansion?
  /// The last `seq` of the latest level that was complete.
  private var levelEnd = 0

  init(_ restored: [PendingAdditions], _ limits: JournalMachine.Limits) {
    self.limits = limits
    for additions in restored { append(additions) }
  }

  /// What waits for the store, and not for other tasks.
  var backlogBytes: Int { immediate.byteCount + (underWay?.isBreadthFirst == true ? nextLevel.byteCount : 0) }

  /// Queues what is new among a result's additions. Most links of a page lead to known pages.
  ///
  /// - Returns: what the result's record has to contain; nil if nothing is new.
  mutating func add(_ additions: TaskAdditions, seq: Int, parent: Int, _ frontier: borrowing Frontier) -> [UInt8]? {
    var children: [ChildTask] = []
    for child in additions.children {
      if let key = child.once, frontier.hasTaken(key) || !reserve(key, additions.isBreadthFirst) { continue }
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

  /// - Returns: false if a child with the key will be expanded before this one.
  private mutating func reserve(_ key: OnceKey, _ isBreadthFirst: Bool) -> Bool {
    isBreadthFirst
      ? !immediate.keys.contains(key) && nextLevel.keys.insert(key).inserted : immediate.keys.insert(key).inserted
  }

  private mutating func append(_ additions: PendingAdditions) {
    if additions.isBreadthFirst { nextLevel.append(additions) } else { immediate.append(additions) }
  }

  /// Begins the next expansion, if one is due.
  ///
  /// - Parameters:
  ///   - durable: the last `seq` that is durable.
  ///   - haveAllEnded: whether every task of the batch has a durable result.
  mutating func next(of batch: UUIDv7, durable: Int, haveAllEnded: Bool) -> Expansion? {
    guard underWay == nil, immediate.byteCount + nextLevel.byteCount > 0 else { return nil }
    var group = immediate.prefix(through: durable, bytes: limits.expansionBytes)
    if group.isEmpty {
      let isLevelComplete = haveAllEnded && nextLevel.entries.first?.seq ?? 0 > levelEnd
      if isLevelComplete { levelEnd = durable }
      let last = nextLevel.byteCount > limits.breadthFirstBytes ? durable : levelEnd
      group = nextLevel.prefix(through: last, bytes: limits.expansionBytes)
    }
    if !group.isEmpty { underWay = Expansion(batch: batch, group, offerBytes: limits.offerBytes) }
    return underWay
  }

  /// The expansion is durable in the task log, as far as its offer went.
  ///
  /// - Returns: how many results it was for.
  mutating func settle(through cursor: Expansion.Cursor) -> Int {
    underWay = nil
    return cursor.isBreadthFirst ? nextLevel.remove(through: cursor.seq) : immediate.remove(through: cursor.seq)
  }
}
