package import Clockwork

/// Names one log of a batch or a pool.
package struct LogID: Hashable, Comparable, Sendable {
  /// The raw values are stored, in file names and in the database.
  package enum Kind: String, CaseIterable, Sendable {
    case tasks, results, ended, items, uses

    fileprivate var rank: Int { Self.allCases.firstIndex(of: self) ?? 0 }
  }

  /// The batch or the pool.
  package let owner: UUIDv7
  package let kind: Kind

  package init(_ owner: UUIDv7, _ kind: Kind) { (self.owner, self.kind) = (owner, kind) }

  package static func < (left: LogID, right: LogID) -> Bool {
    (left.owner, left.kind.rank) < (right.owner, right.kind.rank)
  }
}

/// Whole records to append to a log, and what a reader's index needs to find them again.
package struct LogChunk: Sendable {
  package let log: LogID
  package let bytes: [UInt8]
  /// How many tasks, items or results the log holds with this chunk.
  package var total = 0
  /// Where some of them begin, counted from the chunk's first byte.
  var offsets: [SparsePlaces.Place] = []
  /// For each result in the chunk, the index of its task.
  package var indexes: [UInt32] = []
  /// For each task or item in the chunk.
  var expectedResults: [ExpectedResults.Size] = []
}

extension SparsePlaces {
  /// Takes note of a chunk that was appended at this offset.
  package mutating func note(_ chunk: LogChunk, at offset: Int) {
    for sample in chunk.offsets { note(sample.number, at: offset + sample.offset) }
  }
}

extension [SparsePlaces.Place] {
  /// Samples as densely as `SparsePlaces` ever does, which then keeps its own spacing across chunks.
  mutating func sample(_ number: Int, at offset: Int) {
    if let last, offset - last.offset < RecordLimits.densePlaceBytes { return }
    append(SparsePlaces.Place(number: number, offset: offset))
  }
}

/// Buffers the records of one log and counts its tasks or items.
struct LogWriter {
  /// A position to which the log can be truncated.
  struct Mark {
    let total: Int
    /// Counted from where this writer began.
    let offset: Int
  }

  /// A buffer of this size is due to be appended.
  static let chunkBytes = 64 << 10

  let log: LogID
  private(set) var total: Int
  private var records = RecordWriter()
  private var offsets: [SparsePlaces.Place] = []
  private var expectedResults: [ExpectedResults.Size] = []
  private var flushedBytes = 0

  init(_ log: LogID, total: Int = 0) { (self.log, self.total) = (log, total) }

  var mark: Mark { Mark(total: total, offset: flushedBytes + records.bytes.count) }

  mutating func append(_ record: JournalRecord) { record.write(into: &records) }

  /// Appends a task or an item, whose number must be `total`.
  mutating func appendNumbered(_ write: (inout RecordWriter) -> Void) {
    let start = records.bytes.count
    offsets.sample(total, at: start)
    write(&records)
    expectedResults.append(ExpectedResults.Size(taskBytes: records.bytes.count - start))
    total += 1
  }

  mutating func takeChunk() -> LogChunk? {
    guard !records.bytes.isEmpty else { return nil }
    flushedBytes += records.bytes.count
    return LogChunk(
      log: log, bytes: exchange(&records.bytes, with: []), total: total, offsets: exchange(&offsets, with: []),
      expectedResults: exchange(&expectedResults, with: []))
  }

  mutating func takeFullChunk() -> LogChunk? {
    guard records.bytes.count >= Self.chunkBytes else { return nil }
    // More is likely to follow, and a buffer that grows copies its contents.
    defer { records.bytes.reserveCapacity(Self.chunkBytes + Self.chunkBytes / 8) }
    return takeChunk()
  }

  /// Call it with an empty buffer.
  ///
  /// - Returns: how many bytes the store must remove from the end of the log.
  mutating func truncate(to mark: Mark) -> Int {
    precondition(records.bytes.isEmpty, "\(log) is truncated with \(records.bytes.count) bytes in its buffer")
    total = mark.total
    return exchange(&flushedBytes, with: mark.offset) - mark.offset
  }
}
