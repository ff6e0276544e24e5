import Clockwork
import JSON
import Messages

/// A transactional outbox that moves additions (the child tasks that a result asks to add, such as a page's links) from
/// a batch's result log to its task log exactly once.
///
/// A result's record contains its additions, so both become durable together. The additions are then expanded (turned
/// into tasks), one group of results at a time. Breadth-first additions wait until the current crawl level is complete.
/// Other additions overtake them, because the target of a redirect, for example, belongs to the current level.
///
/// Each of the two queues is ordered by `seq`, the result's sequence number. The task log records the last expanded
/// `seq` of each queue, and recovery continues from there.
struct Outbox {
  private struct Queue {
    var entries = FIFO<PendingAdditions>()
    /// The deduplication keys of the queued children, and the keys of the sites whose quota (per-site page limit) those
    /// children free up. Both queues together hold at most `maxKeys`. The keys are only an optimization that keeps
    /// redundant children out of the result log.
    var keys: Set<OnceKey> = []

    /// The leading entries up to and including `seq`, limited to about `limit` bytes.
    func prefix(through seq: Int, bytes limit: Int) -> [PendingAdditions] {
      var bytes = 0
      return Array(
        entries.prefix { entry in
          defer { bytes += entry.byteCount }
          return entry.seq <= seq && bytes < limit
        })
    }

    /// - Returns: the number of entries removed.
    mutating func remove(through seq: Int) -> Int {
      let count = entries.count
      while let first = entries.first, first.seq <= seq {
        _ = entries.popFirst()
        for key in first.keys { keys.remove(key) }
      }
      // Release the storage that the emptied queue still holds.
      if entries.isEmpty { self = Queue() }
      return count - entries.count
    }
  }

  private static let maxKeys = 100_000

  private let limits: JournalMachine.Limits
  /// The additions that do not wait for the current crawl level to complete.
  private var immediate = Queue()
  /// The breadth-first additions.
  private var nextLevel = Queue()
  /// The expansion in progress, if any.
  private(set) var currentExpansion: Expansion?
  /// The last `seq` of the most recently completed crawl level (the pages at one link depth). Breadth-first additions
  /// up to this `seq` may be expanded.
  private var levelEnd = 0

  init(_ restored: [PendingAdditions], _ limits: JournalMachine.Limits) {
    self.limits = limits
    for additions in restored { append(additions) }
  }

  /// Queues a result's additions, without the children that are certain to be dropped. This saves much space, because
  /// most links of a page lead to known pages, or to a site that has reached its quota.
  ///
  /// - Returns: the JSON to include in the result's record, or nil if nothing is new.
  mutating func add(_ additions: TaskAdditions, of result: TaskEnd, seq: Int, _ frontier: borrowing Frontier)
    -> [UInt8]?
  {
    var children = [ChildTask]()
    var reserved = [OnceKey]()
    // The keys of children whose site has reached its quota.
    var overQuota: [OnceKey] = []
    let scope = frontier.scopes[result.index]
    for child in additions.children {
      if let quota = child.siteQuota, quota.replaced != nil {
        // `replaced` is set for the target of a redirect. The redirected task then stops counting toward its site's
        // quota, even if the target is a duplicate. Record the site, because its later children may fit again.
        if reserve(quota.site, for: additions) { reserved.append(quota.site) }
      } else if let key = child.once?.qualified(by: scope) {
        // `once` is the child's deduplication key. Drop the child if the batch or an earlier queued child has that key.
        if frontier.hasAccepted(key) || isQueued(key, before: additions) { continue }
        // Also drop the child if its site is at its quota, unless a queued redirect will free some of that quota.
        if let quota = child.siteQuota, frontier.hasExhausted(quota), !isQueued(quota.site, before: additions) {
          overQuota.append(key)
          continue
        }
        if reserve(key, for: additions) { reserved.append(key) }
      }
      children.append(child)
    }
    var skipped: [TaskAdditions.Skipped] = []
    for group in additions.skipped + (overQuota.isEmpty ? [] : [.init(reason: SiteQuota.skipReason, keys: overQuota)]) {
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
        seq: seq, parent: result.index, byteCount: writer.bytes.count + result.detail.byteCount,
        isBreadthFirst: new.isBreadthFirst, keys: reserved))
    return writer.bytes
  }

  /// Whether the key is queued for a child that will be expanded before these additions.
  private func isQueued(_ key: OnceKey, before additions: TaskAdditions) -> Bool {
    immediate.keys.contains(key) || additions.isBreadthFirst && nextLevel.keys.contains(key)
  }

  /// Adds the key to the queue that these additions will join, so that later duplicates can be dropped early. Returns
  /// false if the queue already has the key or `maxKeys` is reached.
  private mutating func reserve(_ key: OnceKey, for additions: TaskAdditions) -> Bool {
    guard immediate.keys.count + nextLevel.keys.count < Self.maxKeys else { return false }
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
  mutating func next(of batch: UUIDv7, durable: Int, haveAllEnded: Bool, scopes: OnceScopeTable) -> Expansion? {
    guard currentExpansion == nil, !immediate.entries.isEmpty || !nextLevel.entries.isEmpty else { return nil }
    var group = immediate.prefix(through: durable, bytes: limits.expansionBytes)
    if group.isEmpty {
      // Start the next level only when all tasks have ended and the previous level's additions are all expanded.
      let isLevelComplete = haveAllEnded && nextLevel.entries.first?.seq ?? 0 > levelEnd
      if isLevelComplete { levelEnd = durable }
      group = nextLevel.prefix(through: levelEnd, bytes: limits.expansionBytes)
    }
    for position in group.indices { group[position].scope = scopes[group[position].parent] }
    if !group.isEmpty { currentExpansion = Expansion(batch: batch, group, maxOfferBytes: limits.offerBytes) }
    return currentExpansion
  }

  /// Completes the current expansion, whose tasks are durable in the task log for the results up to `cursor`.
  ///
  /// - Returns: the number of results that were expanded.
  mutating func settle(through cursor: Expansion.Cursor) -> Int {
    currentExpansion = nil
    return cursor.isBreadthFirst ? nextLevel.remove(through: cursor.seq) : immediate.remove(through: cursor.seq)
  }
}
