package import Clockwork

/// Identifies one of the journal's append-only logs. Each log belongs to a batch or to a pool (a shared list of items
/// that tasks draw from).
package struct LogID: Hashable, Comparable, Sendable {
  /// A batch has the logs `tasks`, `results` and `ended`, and a pool has `items` and `uses`. The raw values are
  /// persisted in file names and in the database.
  package enum Kind: String, CaseIterable, Sendable {
    case tasks, results, ended, items, uses

    fileprivate var rank: Int { Self.allCases.firstIndex(of: self) ?? 0 }
  }

  /// The ID of the batch or pool.
  package let owner: UUIDv7
  package let kind: Kind

  package init(_ owner: UUIDv7, _ kind: Kind) {
    self.owner = owner
    self.kind = kind
  }

  package static func < (left: LogID, right: LogID) -> Bool {
    (left.owner, left.kind.rank) < (right.owner, right.kind.rank)
  }
}

/// Complete records to append to a log, with the information needed to index them for readers.
package struct LogChunk: Sendable {
  package let log: LogID
  package let bytes: [UInt8]
  /// The number of tasks, items or results in the log once this chunk is appended.
  package var total = 0
  /// The offsets of a sample of the chunk's tasks, items or results, relative to the chunk's first byte.
  var offsets: [SparseIndex.Entry] = []
  /// For each result in the chunk, the index of its task.
  package var indexes: [UInt32] = []
  /// For each task or item in the chunk, an estimate of the size of the result that it will produce, based on the size
  /// of its own record.
  var expectedResults: [ExpectedResults.Size] = []
}

/// `SparseIndex` is a sparse index from the numbers of a log's records to their byte offsets.
extension SparseIndex {
  /// Indexes a chunk that was appended to the log at `offset`.
  package mutating func addSamples(_ chunk: LogChunk, at offset: Int) {
    for sample in chunk.offsets { add(sample.number, at: offset + sample.offset) }
  }
}

extension [SparseIndex.Entry] {
  /// Adds a record's offset unless it is too close to the previous one. This uses the smallest spacing that
  /// `SparseIndex` ever needs, and that index thins out the samples further.
  mutating func sample(_ number: Int, at offset: Int) {
    if let last, offset - last.offset < RecordLimits.denseIndexSpacing { return }
    append(SparseIndex.Entry(number: number, offset: offset))
  }
}

/// Buffers the records of one log and counts its tasks or items.
struct LogWriter {
  /// A position to which the log can be truncated.
  struct Mark {
    let total: Int
    /// The byte offset, relative to where this writer started.
    let offset: Int
  }

  /// The buffer size at which `takeFullChunk` returns a chunk.
  static let chunkBytes = 64 << 10

  let log: LogID
  private(set) var total: Int
  private var records = RecordWriter()
  private var offsets: [SparseIndex.Entry] = []
  private var expectedResults: [ExpectedResults.Size] = []
  /// The number of bytes that `takeChunk` has returned so far.
  private var flushedBytes = 0

  init(_ log: LogID, total: Int = 0) {
    self.log = log
    self.total = total
  }

  var mark: Mark { Mark(total: total, offset: flushedBytes + records.bytes.count) }

  /// Makes space for a task and its `accepted` record at once, instead of growing the buffer field by field. With its
  /// header, the buffer stays below 1 KiB, the largest size in `malloc`'s per-thread cache.
  mutating func reserveSmallChunk() { records.bytes.reserveCapacity(960) }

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
    // More records are likely to follow, so reserve capacity to avoid copying as the buffer grows.
    defer { records.bytes.reserveCapacity(Self.chunkBytes + Self.chunkBytes / 8) }
    return takeChunk()
  }

  /// Rewinds the writer to `mark`. The buffer must be empty.
  ///
  /// - Returns: the number of bytes that must be removed from the end of the stored log.
  mutating func truncate(to mark: Mark) -> Int {
    precondition(records.bytes.isEmpty, "\(log) is truncated with \(records.bytes.count) bytes in its buffer")
    total = mark.total
    return exchange(&flushedBytes, with: mark.offset) - mark.offset
  }
}
