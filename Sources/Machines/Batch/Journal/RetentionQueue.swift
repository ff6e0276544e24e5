package import Clockwork

/// Decides which finished batch to delete next when the journal exceeds its retention limits. Normally that is the
/// batch that finished first. There are three exceptions:
/// - *Unread* batches are skipped while they take less than half of the size limit, even if the journal is then full.
///   Always deleting read batches first would let old unread ones displace each new batch before its user could retry
///   it.
/// - A batch is *spared* (kept for a while) if a client probably still wants to read it. The largest spared batch does
///   not count toward the size limit, up to `headroom` bytes. A batch that fills the limit by itself can thus be read
///   without blocking all other batches.
/// - A batch is *deferred* if it is due for deletion, but its webhook or a result stream is still in progress. It is
///   deleted once they finish, or as a last resort. A retry is deferred for as long as its source is stored.
///
/// Times are in milliseconds.
package struct RetentionQueue: Sendable {
  /// How clients have read a batch's results.
  package struct Reads: Sendable {
    /// The number of open result streams.
    package var streams = 0
    /// The time of the latest read.
    package var latest: Int64 = 0

    package init() {}
  }

  /// A finished batch's size, and how it is still being used.
  package struct Usage: Sendable {
    package let bytes: Int
    let reads: Reads
    /// Whether the batch's webhook has not been delivered yet.
    let awaitsCallback: Bool
    /// Whether the batch retries one that is still stored. It is the only record of that, so deleting it first would
    /// let the same tasks be retried again.
    let hasSource: Bool
    /// Whether the batch belongs to a queue, whose consumers need nothing more once they have acknowledged it.
    let isSegment: Bool

    package init(
      bytes: Int, reads: Reads = Reads(), awaitsCallback: Bool = false, hasSource: Bool = false, isSegment: Bool = false
    ) {
      self.bytes = bytes
      self.reads = reads
      self.awaitsCallback = awaitsCallback
      self.hasSource = hasSource
      self.isSegment = isSegment
    }

    var isHeld: Bool { awaitsCallback || hasSource }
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

    /// Results count as read once they are sent, but their client may still ask for the batch's status, or fail to
    /// save them. A queue's consumer acknowledges instead.
    func isFresh(_ usage: Usage, at now: Int64) -> Bool {
      !usage.isSegment && idleTime(usage, at: now) < RetentionQueue.blocksFor
    }
  }

  /// How long a batch is spared, measured from its end or its latest read.
  package static let sparedFor: Int64 = 600_000
  /// How long an unread spared batch cannot be deleted even to make space for new work, measured like `sparedFor`.
  package static let blocksFor: Int64 = 60_000
  /// The maximum number of spared batches, which is small because each decision examines all of them.
  private static let maxSpared = 64

  /// The total size of the finished batches that are unread.
  package private(set) var unreadBytes = 0
  /// The retention limit, in bytes.
  private let limit: Int
  /// The maximum number of bytes of the largest spared batch that do not count toward `limit`.
  private let headroom: Int
  /// The finished batches that are neither spared nor deferred, earliest end first. An entry stays in `unreadQueue`
  /// after its batch has been read, and is then ignored.
  private var readQueue = MinHeap<Entry>()
  private var unreadQueue = MinHeap<Entry>()
  private var unread: [UUIDv7: (endedAt: Int64, bytes: Int)] = [:]
  private var spared: [Entry] = []
  /// The batches that are due for deletion, but were held or had an open result stream when they were examined.
  private var deferred: [Entry] = []
  /// The time of the latest batch submission. An unread batch that ended after this time is spared.
  private var submittedAt = Int64.min

  /// - Parameter headroom: the most by which a spared batch may exceed the limit.
  package init(limit: Int, headroom: Int) {
    self.limit = limit
    self.headroom = headroom
  }

  package mutating func recordSubmission(at now: Int64) { submittedAt = max(submittedAt, now) }

  package mutating func recordEnd(of id: UUIDv7, at time: Int64, bytes: Int, isRead: Bool) {
    if !isRead {
      unread[id] = (time, bytes)
      unreadBytes += bytes
    }
    enqueue(Entry(endedAt: time, id: id))
  }

  /// Has no effect on a batch that has not finished.
  package mutating func recordRead(of id: UUIDv7) {
    guard let endedAt = unread[id]?.endedAt else { return }
    recordDeletion(of: id)
    if !(spared + deferred).contains(where: { $0.id == id }) { enqueue(Entry(endedAt: endedAt, id: id)) }
  }

  package mutating func recordDeletion(of id: UUIDv7) {
    unreadBytes -= unread.removeValue(forKey: id)?.bytes ?? 0
  }

  /// False for a batch that has not finished.
  package func isUnread(_ id: UUIDv7) -> Bool { unread[id] != nil }

  /// The size of the unread batches that new work must not displace.
  package var protectedBytes: Int { min(unreadBytes, limit / 2) }

  private var skipsUnread: Bool { unreadBytes < limit / 2 }

  /// Removes the entries of batches that were already deleted by other means.
  package mutating func compact(keeping exists: (UUIDv7) -> Bool) {
    let entries = readQueue.elements.filter { exists($0.id) } + unreadQueue.elements.filter { isUnread($0) }
    readQueue = MinHeap()
    unreadQueue = MinHeap()
    for entry in entries { enqueue(entry) }
  }

  /// Decides what to do when the journal occupies `bytes`. The decision stays the same until the caller acts on it.
  ///
  /// - Parameter deadLetterBytes: a part of `bytes` that displaces finished batches, but never makes the journal full.
  package mutating func decide(bytes: Int, deadLetterBytes: Int = 0, at now: Int64, _ lookup: Lookup) -> Decision {
    var decision = decideSparingDeferred(bytes: bytes, at: now, lookup)
    if decision == .full { decision = decideSparingDeferred(bytes: bytes - deadLetterBytes, at: now, lookup) }
    // If nothing else is left, delete a deferred batch even though it is busy.
    guard decision == .full else { return decision }
    return deferred.first { !isSkipped($0) && lookup($0.id)?.hasSource == false }.map { .delete($0.id) } ?? .full
  }

  private mutating func decideSparingDeferred(bytes: Int, at now: Int64, _ lookup: Lookup) -> Decision {
    guard bytes > limit else { return .fits }
    while true {
      let (largest, expendable) = reviewSpared(at: now, lookup)
      if bytes - min(largest, headroom) <= limit { return .fits }
      deferred.removeAll { lookup($0.id) == nil }
      if let entry = deferred.first(where: { isIdle($0, lookup) && !isSkipped($0) }) { return .delete(entry.id) }
      // The largest spared batch does not count toward the limit, so deleting the only spared batch helps only if it
      // exceeds the headroom.
      if let expendable, spared.count > 1 || largest > headroom { return .delete(expendable) }
      guard spared.count < Self.maxSpared, oldest(skipsUnread: skipsUnread) != nil else { return .full }
      if let id = advance(at: now, lookup) { return .delete(id) }
    }
  }

  /// The batch to delete if the disk is smaller than the limit: the oldest one that has been read and is not in use.
  ///
  /// - Parameter graceBytes: a fresh batch is spared until the later ones that are spared take this much.
  package mutating func oldestRead(at now: Int64, graceBytes: Int, _ lookup: Lookup) -> UUIDv7? {
    func isFresh(_ entry: Entry) -> Bool { lookup(entry.id).map { entry.isFresh($0, at: now) } ?? false }
    spared.removeAll { lookup($0.id) == nil }
    while let entry = readQueue.first, !isIdle(entry, lookup) || isFresh(entry) && spared.count < Self.maxSpared {
      _ = readQueue.removeFirst()
      if isIdle(entry, lookup) { spared.append(entry) } else { deferred.append(entry) }
    }
    deferred.removeAll { lookup($0.id) == nil }
    let examined = (spared + deferred).filter { !isUnread($0) && isIdle($0, lookup) }
    let candidates = (examined + [readQueue.first].compactMap(\.self)).sorted()
    if let entry = candidates.first(where: { !isFresh($0) }) { return entry.id }
    let laterBytes = candidates.dropFirst().reduce(0) { $0 + (lookup($1.id)?.bytes ?? 0) }
    return laterBytes >= graceBytes || !readQueue.isEmpty ? candidates.first?.id : nil
  }

  /// Returns up to `count` batches that finished before `time`. The caller must delete them.
  package mutating func takeExpired(before time: Int64, count: Int, at now: Int64, _ lookup: Lookup) -> [UUIDv7] {
    // A batch is not due while it is held, or while a result stream that was recently active is open.
    func isDue(_ entry: Entry) -> Bool {
      guard entry.endedAt < time, let usage = lookup(entry.id), !usage.isHeld else { return false }
      return usage.reads.streams == 0 || entry.idleTime(usage, at: now) >= Self.sparedFor
    }
    deferred.removeAll { lookup($0.id) == nil }
    var due = (spared + deferred).filter(isDue).prefix(count).map(\.id)
    while due.count < count, let entry = oldest(skipsUnread: false), entry.endedAt < time {
      dequeue(entry)
      if isDue(entry) { due.append(entry.id) } else { deferred.append(entry) }
    }
    return due
  }

  private func isUnread(_ entry: Entry) -> Bool { isUnread(entry.id) }
  private func isSkipped(_ entry: Entry) -> Bool { skipsUnread && isUnread(entry) }

  /// Whether the batch exists, is not held, and has no open result stream.
  private func isIdle(_ entry: Entry, _ lookup: Lookup) -> Bool {
    lookup(entry.id).map { !$0.isHeld && $0.reads.streams == 0 } ?? false
  }

  private mutating func enqueue(_ entry: Entry) {
    if isUnread(entry) { unreadQueue.insert(entry) } else { readQueue.insert(entry) }
  }

  /// - Precondition: `oldest` has just returned the entry.
  private mutating func dequeue(_ entry: Entry) {
    _ = isUnread(entry) ? unreadQueue.removeFirst() : readQueue.removeFirst()
  }

  /// The queued batch that finished first.
  private mutating func oldest(skipsUnread: Bool) -> Entry? {
    while let entry = unreadQueue.first, !isUnread(entry) { _ = unreadQueue.removeFirst() }
    guard !skipsUnread, let unread = unreadQueue.first else { return readQueue.first }
    return min(unread, readQueue.first ?? unread)
  }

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
        enqueue(entry)
        continue
      }
      spared.append(entry)
      largest = max(largest, usage.bytes)
      // A spared batch is expendable once it has been read to the end, or has been idle for `blocksFor`.
      let isWanted = (isUnread(entry) || usage.reads.streams > 0) && idleTime < Self.blocksFor
      if !isWanted, !isSkipped(entry), !usage.hasSource { expendable = expendable ?? entry.id }
    }
    return (largest, expendable)
  }

  /// Returns the first queued batch that may be deleted. Returns nil after sparing a batch, or if the queue is empty.
  private mutating func advance(at now: Int64, _ lookup: Lookup) -> UUIDv7? {
    while let entry = oldest(skipsUnread: skipsUnread) {
      if let usage = lookup(entry.id) {
        // Spare a batch that is being read or was just read. Also spare a batch that takes more than half the limit,
        // and an unread one that ended after the latest submission. These two can reach the front of the queue as soon
        // as they finish, before their client has had time to read them.
        let isRecent = isUnread(entry) ? entry.endedAt > submittedAt : entry.isFresh(usage, at: now) && !usage.isHeld
        let isNeeded = usage.reads.streams > 0 || usage.bytes > limit / 2 || isRecent
        if isNeeded, entry.idleTime(usage, at: now) < Self.sparedFor {
          spared.append(entry)
          dequeue(entry)
          return nil
        }
        guard usage.isHeld else { return entry.id }
        deferred.append(entry)
      }
      dequeue(entry)
    }
    return nil
  }
}
