package import Clockwork

/// Decides which finished batch to delete next when the journal exceeds its retention limits. Normally that is the
/// batch that finished first. There are two exceptions:
/// - A batch is *spared* (kept for a while) if a client probably still wants to read it. The largest spared batch does
///   not count toward the size limit, up to `headroom` bytes. A batch that fills the limit by itself can thus be read
///   without blocking all other batches.
/// - A batch is *deferred* if it is due for deletion, but its webhook or a result stream is still in progress. It is
///   deleted once they finish, or as a last resort.
///
/// Times are in milliseconds.
package struct RetentionQueue: Sendable {
  /// How clients have read a batch's results.
  package struct Reads: Sendable {
    /// The number of open result streams.
    package var streams = 0
    /// The time of the latest read.
    package var latest: Int64 = 0
    /// Whether a client has read the last result.
    package var reachedEnd = false

    package init() {}
  }

  /// A finished batch's size, and how it is still being used.
  package struct Usage: Sendable {
    package let bytes: Int
    let reads: Reads
    /// Whether the batch's webhook has not been delivered yet.
    let awaitsCallback: Bool

    package init(bytes: Int, reads: Reads = Reads(), awaitsCallback: Bool = false) {
      self.bytes = bytes
      self.reads = reads
      self.awaitsCallback = awaitsCallback
    }

    /// Whether a client is still reading the results, or none has read them to the end.
    var isUnread: Bool { reads.streams > 0 || !reads.reachedEnd }
  }

  /// `fits` means that nothing has to be deleted. `full` means that the limit is exceeded but no batch can be deleted.
  package enum Decision: Equatable, Sendable {
    case fits, full
    case delete(UUIDv7)
  }

  /// Returns a batch's usage, or nil if the batch has been deleted.
  package typealias Lookup = (UUIDv7) -> Usage?

  private struct Entry: Comparable, Sendable {
    let endedAt: Int64
    let id: UUIDv7

    static func < (left: Entry, right: Entry) -> Bool { (left.endedAt, left.id) < (right.endedAt, right.id) }

    func idleTime(_ usage: Usage, at now: Int64) -> Int64 { now - max(endedAt, usage.reads.latest) }
  }

  /// How long a batch is spared, measured from its end or its latest read.
  package static let sparedFor: Int64 = 600_000
  /// How long an unread spared batch cannot be deleted even to make space for new work, measured like `sparedFor`.
  package static let blocksFor: Int64 = 60_000
  /// The maximum number of spared batches, which is small because each decision examines all of them.
  private static let maxSpared = 64

  /// The retention limit, in bytes.
  private let limit: Int
  /// The maximum number of bytes of the largest spared batch that do not count toward `limit`.
  private let headroom: Int
  /// The finished batches that are neither spared nor deferred, earliest end first.
  private var queue = MinHeap<Entry>()
  private var spared: [Entry] = []
  /// The batches that are due for deletion, but had a webhook or a result stream in progress when they were examined.
  private var deferred: [Entry] = []
  /// The time of the latest batch submission. An unread batch that ended after this time is spared.
  private var submittedAt = Int64.min

  /// - Parameter headroom: the most by which a spared batch may exceed the limit.
  package init(limit: Int, headroom: Int) {
    self.limit = limit
    self.headroom = headroom
  }

  package mutating func recordSubmission(at now: Int64) { submittedAt = max(submittedAt, now) }

  package mutating func recordEnd(of id: UUIDv7, at time: Int64) { queue.insert(Entry(endedAt: time, id: id)) }

  /// Removes the entries of batches that were already deleted by other means.
  package mutating func compact(keeping exists: (UUIDv7) -> Bool) {
    let entries = queue.elements
    queue = MinHeap()
    for entry in entries where exists(entry.id) { queue.insert(entry) }
  }

  /// Decides what to do when all batches together occupy `bytes`. The decision stays the same until the caller acts on
  /// it.
  package mutating func decide(bytes: Int, at now: Int64, _ lookup: Lookup) -> Decision {
    guard bytes > limit else { return .fits }
    while true {
      let (largest, expendable) = reviewSpared(at: now, lookup)
      if bytes - min(largest, headroom) <= limit { return .fits }
      deferred.removeAll { lookup($0.id) == nil }
      if let entry = deferred.first(where: { lookup($0.id).map { !isBusy($0) } == true }) { return .delete(entry.id) }
      // The largest spared batch does not count toward the limit, so deleting the only spared batch helps only if it
      // exceeds the headroom.
      if let expendable, spared.count > 1 || largest > headroom { return .delete(expendable) }
      // If no more batches can be examined, delete a deferred batch as a last resort, even though it is busy.
      guard spared.count < Self.maxSpared, !queue.isEmpty else {
        return deferred.first.map { .delete($0.id) } ?? .full
      }
      if let id = advance(at: now, lookup) { return .delete(id) }
    }
  }

  /// Returns up to `count` batches that finished before `time`. The caller must delete them.
  package mutating func takeExpired(before time: Int64, count: Int, at now: Int64, _ lookup: Lookup) -> [UUIDv7] {
    // A batch is not due while its webhook is pending, or while a result stream that was recently active is open.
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
  /// - Returns: the size of the largest batch that is still spared, and the first spared batch that may be deleted to
  ///   make space for new work.
  private mutating func reviewSpared(at now: Int64, _ lookup: Lookup) -> (largest: Int, expendable: UUIDv7?) {
    var largest = 0
    var expendable = UUIDv7?.none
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
      // A spared batch is expendable once it has been read to the end, or has been idle for `blocksFor`.
      if !usage.isUnread || idleTime >= Self.blocksFor { expendable = expendable ?? entry.id }
    }
    return (largest, expendable)
  }

  /// Returns the first queued batch that may be deleted. Returns nil after sparing a batch, or if the queue is empty.
  private mutating func advance(at now: Int64, _ lookup: Lookup) -> UUIDv7? {
    while let entry = queue.first {
      if let usage = lookup(entry.id) {
        // Spare a batch that is being read. Also spare a batch that takes more than half the limit, and an unread one
        // that ended after the latest submission. These two can reach the front of the queue as soon as they finish,
        // before their client has had time to read them.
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
