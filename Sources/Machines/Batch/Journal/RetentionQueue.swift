package import Clockwork

/// Decides which finished batch retention deletes next: the one that finished first, unless a client still needs it.
///
/// Such a batch is *spared* for a while. The largest spared batch may exceed the size limit, so that a batch which
/// fills the limit by itself can be read without stopping all others. Times are in milliseconds.
package struct RetentionQueue: Sendable {
  /// How clients have read a batch's results.
  package struct Reads: Sendable {
    package var streams = 0
    package var latest: Int64 = 0
    package var reachedEnd = false

    package init() {}
  }

  package struct Usage: Sendable {
    package let bytes: Int
    let reads: Reads
    let awaitsCallback: Bool

    package init(bytes: Int, reads: Reads = Reads(), awaitsCallback: Bool = false) {
      (self.bytes, self.reads, self.awaitsCallback) = (bytes, reads, awaitsCallback)
    }

    var isUnread: Bool { reads.streams > 0 || !reads.reachedEnd }
  }

  package enum Decision: Equatable, Sendable {
    case fits, full
    case delete(UUIDv7)
  }

  /// Nil for a batch that has been deleted.
  package typealias Lookup = (UUIDv7) -> Usage?

  private struct Entry: Comparable, Sendable {
    let endedAt: Int64
    let id: UUIDv7

    static func < (left: Entry, right: Entry) -> Bool { (left.endedAt, left.id) < (right.endedAt, right.id) }

    func idleTime(_ usage: Usage, at now: Int64) -> Int64 { now - max(endedAt, usage.reads.latest) }
  }

  /// From a batch's end or latest read.
  package static let sparedFor: Int64 = 600_000
  /// For this long, an unread spared batch takes precedence over new work.
  package static let blocksFor: Int64 = 60_000
  /// Each decision looks at all spared batches.
  private static let mostSpared = 64

  private let limit: Int
  private let headroom: Int
  private var queue = MinHeap<Entry>()
  private var spared: [Entry] = []
  /// Due for deletion, but a webhook or a response was still under way.
  private var deferred: [Entry] = []
  private var submittedAt = Int64.min

  /// - Parameter headroom: the most by which a spared batch may exceed the limit.
  package init(limit: Int, headroom: Int) { (self.limit, self.headroom) = (limit, headroom) }

  package mutating func noteSubmission(at now: Int64) { submittedAt = max(submittedAt, now) }

  package mutating func noteEnd(of id: UUIDv7, at time: Int64) { queue.insert(Entry(endedAt: time, id: id)) }

  /// Frees the entries of batches that were purged before their turn.
  package mutating func compact(keeping exists: (UUIDv7) -> Bool) {
    let entries = queue.elements
    queue = MinHeap()
    for entry in entries where exists(entry.id) { queue.insert(entry) }
  }

  /// What to do while all batches together have `bytes`. The answer stays the same until the caller acts on it.
  package mutating func decide(bytes: Int, at now: Int64, _ lookup: Lookup) -> Decision {
    guard bytes > limit else { return .fits }
    while true {
      let (largest, expendable) = reviewSpared(at: now, lookup)
      if bytes - min(largest, headroom) <= limit { return .fits }
      deferred.removeAll { lookup($0.id) == nil }
      if let entry = deferred.first(where: { lookup($0.id).map { !isBusy($0) } == true }) { return .delete(entry.id) }
      // Deleting the only spared batch frees nothing that counts, unless it exceeds the headroom.
      if let expendable, spared.count > 1 || largest > headroom { return .delete(expendable) }
      guard spared.count < Self.mostSpared, !queue.isEmpty else {
        return deferred.first.map { .delete($0.id) } ?? .full
      }
      if let id = advance(at: now, lookup) { return .delete(id) }
    }
  }

  /// Up to `count` batches that finished before `time`, which the caller must delete.
  package mutating func takeEnded(before time: Int64, count: Int, at now: Int64, _ lookup: Lookup) -> [UUIDv7] {
    func isDue(_ entry: Entry) -> Bool {
      guard entry.endedAt < time, let usage = lookup(entry.id), !usage.awaitsCallback else { return false }
      return usage.reads.streams == 0 || entry.idleTime(usage, at: now) >= Self.sparedFor
    }
    deferred.removeAll { lookup($0.id) == nil }
    var due = (spared + deferred).filter(isDue).prefix(count).map(\.id)
    while due.count < count, let entry = queue.first, entry.endedAt < time {
      _ = queue.removeFirst()
      if isDue(entry) { due.append(entry.id) } else { deferred.append(entry) }
    }
    return due
  }

  private func isBusy(_ usage: Usage) -> Bool { usage.awaitsCallback || usage.reads.streams > 0 }

  /// Stops sparing the batches whose time is up.
  ///
  /// - Returns: the size of the largest other one, and the first that must yield to new work.
  private mutating func reviewSpared(at now: Int64, _ lookup: Lookup) -> (largest: Int, expendable: UUIDv7?) {
    var (largest, expendable) = (0, UUIDv7?.none)
    let entries = spared
    spared = []
    for entry in entries {
      guard let usage = lookup(entry.id) else { continue }
      let idleTime = entry.idleTime(usage, at: now)
      guard idleTime < Self.sparedFor else {
        queue.insert(entry)
        continue
      }
      spared.append(entry)
      largest = max(largest, usage.bytes)
      if !usage.isUnread || idleTime >= Self.blocksFor { expendable = expendable ?? entry.id }
    }
    return (largest, expendable)
  }

  /// The first queued batch that may be deleted; nil once one has been spared, or none is left.
  private mutating func advance(at now: Int64, _ lookup: Lookup) -> UUIDv7? {
    while let entry = queue.first {
      if let usage = lookup(entry.id) {
        // The turn of a large batch, or of one that only concurrent batches displace, comes as soon as it finishes.
        let isNeeded =
          usage.reads.streams > 0 || usage.bytes > limit / 2 || usage.isUnread && entry.endedAt > submittedAt
        if isNeeded, entry.idleTime(usage, at: now) < Self.sparedFor {
          spared.append(entry)
          _ = queue.removeFirst()
          return nil
        }
        guard usage.awaitsCallback else { return entry.id }
        deferred.append(entry)
      }
      _ = queue.removeFirst()
    }
    return nil
  }
}
