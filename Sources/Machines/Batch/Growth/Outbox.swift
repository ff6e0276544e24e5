import Clockwork
import JSON
import Messages

/// Carries additions from a batch's result log to its task log, exactly once: a transactional outbox.
///
/// A result's record contains its additions, so both are durable together. They are then expanded into tasks, one group
/// at a time. Breadth-first additions wait for their level, and the others overtake them: a redirect's target belongs
/// to the current level. Each of the two queues keeps the order of `seq`. The task log names the last `seq` that it has
/// of each, and recovery continues after those.
struct Outbox {
  private struct Queue {
    var entries = FIFO<PendingAdditions>()
    /// The keys of the entries' children, and of the sites at which these free a slot, up to `keyLimit`. They only
    /// decide which children stay out of the result log.
    var keys: Set<OnceKey> = []

    /// The first entries up to that `seq`, with about so many bytes.
    func prefix(through seq: Int, bytes limit: Int) -> [PendingAdditions] {
      var bytes = 0
      return Array(
        entries.prefix { entry in
          defer { bytes += entry.byteCount }
          return entry.seq <= seq && bytes < limit
        })
    }

    /// - Returns: how many entries it has removed.
    mutating func remove(through seq: Int) -> Int {
      let count = entries.count
      while let first = entries.first, first.seq <= seq {
        _ = entries.popFirst()
        for key in first.keys { keys.remove(key) }
      }
      // A queue keeps some of what it has handed out.
      if entries.isEmpty { self = Queue() }
      return count - entries.count
    }
  }

  private static let keyLimit = 100_000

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

  /// Queues what is new among a result's additions. Most links of a page lead to known pages, or to a site
  /// that has reached its quota.
  ///
  /// - Returns: what the result's record has to contain; nil if nothing is new.
  mutating func add(_ additions: TaskAdditions, of end: TaskEnd, seq: Int, _ frontier: borrowing Frontier) -> [UInt8]? {
    var (children, reserved) = ([ChildTask](), [OnceKey]())
    var surplus: [OnceKey] = []
    for child in additions.children {
      if let quota = child.siteQuota, quota.replaced != nil {
        // It frees a slot even as a duplicate, and the site's later children may take that.
        if reserve(quota.site, for: additions) { reserved.append(quota.site) }
      } else if let key = child.once {
        if frontier.hasTaken(key) || isQueued(key, before: additions) { continue }
        if let quota = child.siteQuota, frontier.hasExhausted(quota), !isQueued(quota.site, before: additions) {
          surplus.append(key)
          continue
        }
        if reserve(key, for: additions) { reserved.append(key) }
      }
      children.append(child)
    }
    var skipped: [TaskAdditions.Skipped] = []
    for group in additions.skipped + (surplus.isEmpty ? [] : [.init(reason: SiteQuota.skipReason, keys: surplus)]) {
      let unseen = frontier.unseen(among: group.keys)
      if !unseen.isEmpty { skipped.append(TaskAdditions.Skipped(reason: group.reason, keys: unseen)) }
    }
    let new = TaskAdditions(
      children: children, skipped: skipped, context: additions.context, contextMembers: additions.contextMembers,
      isBreadthFirst: additions.isBreadthFirst)
    guard !new.isEmpty else { return nil }
    var writer = JSONWriter()
    writer.bytes.reserveCapacity(new.byteCount + 64)
    new.write(into: &writer)
    append(
      PendingAdditions(
        seq: seq, parent: end.index, byteCount: writer.bytes.count + end.detail.byteCount,
        isBreadthFirst: new.isBreadthFirst, keys: reserved))
    return writer.bytes
  }

  private func isQueued(_ key: OnceKey, before additions: TaskAdditions) -> Bool {
    immediate.keys.contains(key) || additions.isBreadthFirst && nextLevel.keys.contains(key)
  }

  private mutating func reserve(_ key: OnceKey, for additions: TaskAdditions) -> Bool {
    guard immediate.keys.count + nextLevel.keys.count < Self.keyLimit else { return false }
    return additions.isBreadthFirst ? nextLevel.keys.insert(key).inserted : immediate.keys.insert(key).inserted
  }

  private mutating func append(_ additions: PendingAdditions) {
    if additions.isBreadthFirst { nextLevel.entries.append(additions) } else { immediate.entries.append(additions) }
  }

  /// Begins the next expansion, if one is due.
  ///
  /// - Parameters:
  ///   - durable: the last `seq` that is durable.
  ///   - haveAllEnded: whether every task of the batch has a durable result.
  mutating func next(of batch: UUIDv7, durable: Int, haveAllEnded: Bool) -> Expansion? {
    guard underWay == nil, !immediate.entries.isEmpty || !nextLevel.entries.isEmpty else { return nil }
    var group = immediate.prefix(through: durable, bytes: limits.expansionBytes)
    if group.isEmpty {
      let isLevelComplete = haveAllEnded && nextLevel.entries.first?.seq ?? 0 > levelEnd
      if isLevelComplete { levelEnd = durable }
      group = nextLevel.prefix(through: levelEnd, bytes: limits.expansionBytes)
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
