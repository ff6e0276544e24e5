package import Clockwork

/// The segments of a queue. A queue is a chain of ordinary batches (segments), of which the newest accept tasks. A
/// consumer reads their results with a cursor, which records how far it has read in each segment. The chain decides
/// which results a cursor reads next, and which finished segments are released (no longer protected from deletion).
///
/// A `seq` is a result's sequence number within its segment. A fingerprint is a short hash that a cursor stores to
/// recognize a queue, a segment or a result. Times are in milliseconds.
package struct QueueChain: Sendable {
  package struct Limits: Sendable {
    package var maxSegmentTasks = 100_000
    /// The age at which a segment is replaced. Times within a batch are 32-bit milliseconds, and age-based retention
    /// can delete only batches that have ended.
    package var maxSegmentAge: Int64 = 86_400_000
    package var maxUnfinishedSegments = 100
    /// The journal's size limit, which changes with the free disk space.
    package var storageBytes: Int
    /// How long after its end a cursor can hold a segment, unless the queue has the option `hold`.
    package let maxUnreadAge: Int64

    package init(storageBytes: Int, maxUnreadAge: Int64 = .max) {
      self.storageBytes = storageBytes
      self.maxUnreadAge = maxUnreadAge
    }

    var maxSegmentBytes: Int { min(64 << 20, storageBytes / 16) }
    /// The maximum size of unacknowledged segments. Applies only if the queue has the option `hold`.
    var maxUnacknowledgedBytes: Int { storageBytes / 4 }
  }

  package struct Segment: Sendable {
    /// The segment's position in the chain, counting from 1.
    package let number: Int
    package let id: UUIDv7
    /// Whether the segment holds ordinary tasks or tasks with a long delay. Each kind has its own newest segment.
    package let kind: SegmentKind
    /// The last `seq` that is durable.
    package fileprivate(set) var resultCount = 0
    /// Nil while the segment is unfinished.
    package fileprivate(set) var end: End?
    /// Whether the queue keeps the segment for a consumer.
    fileprivate var isHeld: Bool
    fileprivate var isReleased = false
  }

  /// The summary of a finished segment.
  package struct End: Sendable {
    package let counts: TaskCounts
    package let isCancelled: Bool
    package let bytes: Int
    fileprivate let time: Int64

    package init(counts: TaskCounts, isCancelled: Bool, bytes: Int, at time: Int64 = 0) {
      self.counts = counts
      self.isCancelled = isCancelled
      self.bytes = bytes
      self.time = time
    }
  }

  /// Sums over the finished segments.
  package struct Totals: Sendable {
    package fileprivate(set) var counts = TaskCounts()
    package fileprivate(set) var bytes = 0
    /// The size of the finished segments that are kept for a consumer.
    package fileprivate(set) var unacknowledgedBytes = 0
    /// The size of the finished segments that are not released.
    package fileprivate(set) var pinnedBytes = 0
  }

  /// A range of results to read from one segment: those with a `seq` in `after + 1...through`.
  package struct Read: Sendable, Equatable {
    package let segment: UUIDv7
    package let after: Int
    package let through: Int
    fileprivate let number: Int
  }

  /// The last result that a cursor has read in one segment, with a hash of its NDJSON line for verification.
  package struct Mark: Sendable {
    package let segment: UUIDv7
    package let seq: Int
    fileprivate let fingerprint: Int

    package func matches(_ line: ArraySlice<UInt8>) -> Bool { QueueCursor.fingerprint(of: line) == fingerprint }
  }

  package enum CursorError: Error, Equatable {
    /// The cursor belongs to another queue, or is ahead of this queue because the journal has lost commits.
    case foreign
    /// Results that the cursor had not read were deleted. `resume` is a cursor that skips only those results.
    case expired(resume: QueueCursor)
    /// The cursor has a new name, and the queue has no slot for it.
    case tooMany
  }

  private static let maxRememberedDeletions = 1_000

  /// The option `hold`: the queue keeps all results while it has no cursor, however old they are.
  package let holdsResults: Bool
  package var limits: Limits
  /// The consumers' latest acknowledgements, by name.
  package private(set) var cursors: [String: NamedCursor] = [:]
  /// Sorted by number.
  package private(set) var segments: [Segment] = []
  /// The numbers of the unfinished segments, in ascending order.
  package private(set) var unfinished: [Int] = []
  package private(set) var finished = Totals()
  /// The queue's ID.
  private let id: UUIDv7
  /// A random number that changes each time the chain is restored from the journal.
  private let generation: Int
  private var newestNumbers = PerKind<Int?> { _ in nil }
  /// The most recently deleted segments. A cursor that had read all results of such a segment is still valid.
  private var deleted: [(number: Int, results: Int)] = []

  package init(id: UUIDv7, holdsResults: Bool, limits: Limits, generation: UInt32) {
    self.id = id
    self.holdsResults = holdsResults
    self.limits = limits
    self.generation = Int(generation)
  }

  package subscript(number: Int) -> Segment? { index(of: number).map { segments[$0] } }

  package func newest(_ kind: SegmentKind) -> Segment? { newestNumbers[kind].flatMap { self[$0] } }

  // MARK: Changes to the segments

  /// Adds a new or restored segment.
  ///
  /// - Precondition: the chain has no segment with that number.
  package mutating func insert(_ id: UUIDv7, number: Int, kind: SegmentKind = .ordinary) {
    precondition(self[number] == nil, "a second segment \(number)")
    segments.insert(Segment(number: number, id: id, kind: kind, isHeld: isHeld(number)), at: firstIndex(from: number))
    unfinished.insert(number, at: unfinished.firstIndex { $0 > number } ?? unfinished.count)
    newestNumbers[kind] = max(number, newestNumbers[kind] ?? number)
  }

  /// Makes the first `results` results of a segment available to cursors.
  package mutating func publish(_ number: Int, results: Int) { update(number) { $0.resultCount = results } }

  package mutating func finish(_ number: Int, _ end: End) {
    unfinished.removeAll { $0 == number }
    update(number) { $0.end = end }
  }

  package mutating func remove(_ number: Int) {
    guard let index = index(of: number) else { return }
    let segment = segments.remove(at: index)
    unfinished.removeAll { $0 == number }
    if newestNumbers[segment.kind] == number {
      newestNumbers[segment.kind] = segments.last { $0.kind == segment.kind }?.number
    }
    adjustTotals(segment, sign: -1)
    deleted.append((number, segment.resultCount))
    if deleted.count > Self.maxRememberedDeletions { deleted.removeFirst() }
  }

  // MARK: Adding tasks

  /// Whether another segment may be started.
  package var mayGrow: Bool { unfinished.count < limits.maxUnfinishedSegments }

  /// Returns the policy that decides when to start a new segment. `heads` describes the newest segment of each kind.
  package func rotation(of heads: PerKind<QueueRotation.Head?>) -> QueueRotation {
    QueueRotation(heads, unfinishedSegments: unfinished.count, limits: limits)
  }

  /// Whether the queue exceeds its limit on unacknowledged bytes, so that new tasks must wait for an acknowledgement.
  package func exceedsUnacknowledgedLimit(unfinishedBytes: Int) -> Bool {
    holdsResults && finished.unacknowledgedBytes + unfinishedBytes > limits.maxUnacknowledgedBytes
  }

  /// Whether the unfinished segments alone exceed the limit on unacknowledged bytes, so that no acknowledgement can
  /// help.
  package func unfinishedExceedLimit(unfinishedBytes: Int) -> Bool {
    holdsResults && unfinishedBytes > limits.maxUnacknowledgedBytes
  }

  // MARK: Reading

  /// A cursor that starts at the oldest retained result.
  package var oldestCursor: QueueCursor { skippingDeleted(QueueCursor(queue: id, generation: generation)) }

  /// Prepares a check that a cursor still refers to the same results. After a backup is restored, a `seq` can be reused
  /// for another result. That requires a restart, which changes `generation`, so only a cursor from another generation
  /// is checked.
  ///
  /// - Returns: the results to compare, and the cursor to continue with if they all match.
  package func verification(of cursor: QueueCursor) -> (marks: [Mark], verified: QueueCursor) {
    guard cursor.generation != generation else { return ([], cursor) }
    let marks = cursor.positions.compactMap { position -> Mark? in
      guard let segment = self[position.number], position.seq > 0, position.seq <= segment.resultCount else {
        return nil
      }
      return Mark(segment: segment.id, seq: position.seq, fingerprint: position.resultFingerprint)
    }
    var verified = cursor
    verified.generation = generation
    return (marks, verified)
  }

  /// Advances the cursor past the segments that have no unread results.
  ///
  /// - Returns: the results to read next; nil if there are none yet.
  package func nextRead(_ cursor: inout QueueCursor) throws(CursorError) -> Read? {
    try validate(of: cursor)
    // `positions` lists the partly read segments, and `next` is the first segment that the cursor has not started.
    // `skipped` counts the segments from `next` on that were already deleted when the consumer started, so a different
    // count means that unread results were deleted since.
    cursor.positions.removeAll(where: isExhausted)
    guard cursor.positions.allSatisfy({ self[$0.number] != nil }), countDeleted(from: cursor.next) == cursor.skipped
    else { throw .expired(resume: skippingDeleted(cursor)) }
    if let read = cursor.positions.lazy.compactMap(unread).first { return read }
    for segment in segments[firstIndex(from: cursor.next)...] {
      // A gap in the numbers consists of deleted segments, which the cursor now passes.
      cursor.skipped -= segment.number - cursor.next
      cursor.next = segment.number + 1
      cursor.previousSegmentFingerprint = QueueCursor.fingerprint(of: segment.id)
      let position = QueueCursor.Position(number: segment.number)
      if !isExhausted(position) { cursor.positions.append(position) }
      if let read = unread(position) { return read }
    }
    return nil
  }

  /// Advances the cursor within `read` to the result `seq`, whose NDJSON line is `line`.
  package func advance(_ cursor: inout QueueCursor, in read: Read, through seq: Int, line: ArraySlice<UInt8>) {
    guard let index = cursor.positions.firstIndex(where: { $0.number == read.number }) else { return }
    cursor.positions[index] = .init(number: read.number, seq: seq, resultFingerprint: QueueCursor.fingerprint(of: line))
    if isExhausted(cursor.positions[index]) { cursor.positions.remove(at: index) }
  }

  private func unread(_ position: QueueCursor.Position) -> Read? {
    guard let segment = self[position.number], position.seq < segment.resultCount else { return nil }
    return Read(segment: segment.id, after: position.seq, through: segment.resultCount, number: segment.number)
  }

  /// Whether the position is at the last result of a finished or deleted segment.
  private func isExhausted(_ position: QueueCursor.Position) -> Bool {
    self[position.number].map { $0.end != nil && $0.resultCount == position.seq }
      ?? deleted.contains { $0 == (position.number, position.seq) }
  }

  /// Throws unless this chain could have produced the cursor. The cursor must name this queue, agree on the last
  /// segment that it started, not be ahead of the stored segments or results, and not treat an unfinished segment as
  /// fully read.
  private func validate(of cursor: QueueCursor) throws(CursorError) {
    let listed = Set(cursor.positions.map(\.number))
    guard cursor.queue == QueueCursor.fingerprint(of: id), cursor.next - 1 <= segments.last?.number ?? 0,
      self[cursor.next - 1].map({ QueueCursor.fingerprint(of: $0.id) == cursor.previousSegmentFingerprint }) ?? true,
      cursor.positions.allSatisfy({ $0.seq <= self[$0.number]?.resultCount ?? .max }),
      unfinished.allSatisfy({ $0 >= cursor.next || listed.contains($0) })
    else { throw .foreign }
  }

  /// Returns a copy of the cursor that ignores the deleted segments, so that reading can continue with the others.
  private func skippingDeleted(_ cursor: QueueCursor) -> QueueCursor {
    var cursor = cursor
    cursor.positions.removeAll { self[$0.number] == nil }
    cursor.skipped = countDeleted(from: cursor.next)
    return cursor
  }

  /// The number of deleted segments from `number` on. Numbers are consecutive, so each missing one was deleted.
  private func countDeleted(from number: Int) -> Int {
    (segments.last?.number ?? 0) + 1 - number - (segments.count - firstIndex(from: number))
  }

  // MARK: Acknowledgements

  /// Takes over the cursors that an earlier coordinator has stored. Call this before any segment is released.
  package mutating func restore(_ cursors: [String: NamedCursor]) {
    self.cursors = cursors
    updateHolds()
  }

  /// Records that the consumer with this name has processed the results up to the cursor.
  package mutating func acknowledge(_ cursor: QueueCursor, as name: String, at now: Int64) throws(CursorError) {
    try validate(of: cursor)
    if cursors[name] == nil {
      // A consumer whose cursor has expired cannot read, so it would hold its results forever.
      var probe = cursor
      _ = try nextRead(&probe)
      guard cursors.count < NamedCursor.maxPerQueue else { throw .tooMany }
    }
    guard cursors[name]?.position.hasSameSegments(as: cursor) != true else {
      cursors[name]?.position = cursor
      return
    }
    // A restart forgets which segments were released, so those that are due count as released too.
    let due = Set(releasable(at: now).map(\.number))
    cursors[name] = NamedCursor(
      at: cursor, among: segments.map { ($0.number, isKept: !$0.isReleased && !due.contains($0.number)) })
    updateHolds()
  }

  package mutating func forgetCursor(named name: String) {
    cursors[name] = nil
    updateHolds()
  }

  /// Whether a consumer that has advanced from `start` to `cursor` has passed a segment that the queue keeps for one.
  package func passesHeldSegment(from start: QueueCursor, to cursor: QueueCursor) -> Bool {
    !cursor.hasSameSegments(as: start)
      && segments.contains { $0.isHeld && cursor.hasPassed($0.number) && !start.hasPassed($0.number) }
  }

  /// For each cursor, the number of stored results that follow it. Sorted by name.
  package var unreadCounts: [(name: String, unread: Int)] {
    var resultsBefore = [0]
    for segment in segments { resultsBefore.append(resultsBefore[resultsBefore.count - 1] + segment.resultCount) }
    return cursors.sorted { $0.key < $1.key }.map { name, cursor in
      let unstarted = resultsBefore[segments.count] - resultsBefore[firstIndex(from: cursor.position.next)]
      return (name, cursor.position.positions.compactMap(unread).reduce(unstarted) { $0 + $1.through - $1.after })
    }
  }

  /// The cursor with the most unread results, among those that retain the oldest unacknowledged finished segment.
  package var slowestCursor: (name: String, unread: Int)? {
    guard let oldest = segments.first(where: { $0.end != nil && $0.isHeld }) else { return nil }
    return unreadCounts.filter { cursors[$0.name]?.holds(oldest.number) == true }.max { $0.unread < $1.unread }
  }

  private func isHeld(_ number: Int) -> Bool {
    cursors.isEmpty ? holdsResults : cursors.values.contains { $0.holds(number) }
  }

  private mutating func updateHolds() {
    for index in segments.indices where !segments[index].isReleased {
      let isHeld = isHeld(segments[index].number)
      update(at: index) { $0.isHeld = isHeld }
    }
  }

  // MARK: Retention

  /// The finished, unreleased segments that the queue no longer needs. Their failed tasks and idempotency keys may
  /// still have to be copied (see `release`).
  package func releasable(at now: Int64) -> [Segment] {
    // The last segment is never released.
    segments.dropLast().filter { segment in
      guard !segment.isReleased, let end = segment.end else { return false }
      return !segment.isHeld || !holdsResults && now - end.time > limits.maxUnreadAge
    }
  }

  /// Up to `count` of the latest segments of a kind, newest first.
  package func latest(_ count: Int, of kind: SegmentKind) -> [Segment] {
    guard let newest = newestNumbers[kind] else { return [] }
    return Array(segments[...firstIndex(from: newest)].reversed().lazy.filter { $0.kind == kind }.prefix(count))
  }

  /// Releases up to `count` segments and returns their IDs. Each segment is returned only once.
  ///
  /// - Parameter isCopied: whether a segment's failed tasks are durable in its dead letter log, and its idempotency
  ///   keys in a key log. A segment that is not copied yet does not block the others.
  package mutating func release(upTo count: Int, at now: Int64, where isCopied: (Segment) -> Bool = { _ in true })
    -> [UUIDv7]
  {
    releasable(at: now).filter(isCopied).prefix(count).map { segment in
      update(segment.number) {
        $0.isReleased = true
        $0.isHeld = false
      }
      return segment.id
    }
  }

  // MARK: Segment lookup and totals

  /// The index of the first segment whose number is at least `number`.
  private func firstIndex(from number: Int) -> Int {
    var low = 0
    var high = segments.count
    while low < high {
      let middle = (low + high) / 2
      if segments[middle].number < number { low = middle + 1 } else { high = middle }
    }
    return low
  }

  private func index(of number: Int) -> Int? {
    let index = firstIndex(from: number)
    return index < segments.count && segments[index].number == number ? index : nil
  }

  private mutating func update(_ number: Int, _ change: (inout Segment) -> Void) {
    if let index = index(of: number) { update(at: index, change) }
  }

  private mutating func update(at index: Int, _ change: (inout Segment) -> Void) {
    adjustTotals(segments[index], sign: -1)
    change(&segments[index])
    adjustTotals(segments[index], sign: 1)
  }

  /// Adds a finished segment to the totals (`sign` 1), or subtracts it (`sign` -1).
  private mutating func adjustTotals(_ segment: Segment, sign: Int) {
    guard let end = segment.end else { return }
    if sign > 0 { finished.counts.add(end.counts) } else { finished.counts.subtract(end.counts) }
    finished.bytes += sign * end.bytes
    if segment.isHeld { finished.unacknowledgedBytes += sign * end.bytes }
    if !segment.isReleased { finished.pinnedBytes += sign * end.bytes }
  }
}
