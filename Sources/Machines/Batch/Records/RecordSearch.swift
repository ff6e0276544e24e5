import Clockwork

/// Finds records in a journal log by number, such as the records of tasks 5, 90 and 4,000.
///
/// The log's `SparseIndex` knows the offsets of only some records. So for each wanted record it gives a span, which is
/// a byte range that contains the record among others. The search does no I/O. In each step, the caller reads
/// `nextRanges` and passes the bytes to `search`, until no ranges are left.
///
/// Most records in a span are not wanted. The fast path (`skim`) skips them by their length field, and verifies the
/// checksums of only the wanted records. A corrupt length would hide the records after it, so if the fast path misses a
/// record, the slow path (`scan`) verifies every record in the range.
package struct RecordSearch: Sendable {
  /// The records whose payload has a number after its kind. The numbers ascend through the log.
  package enum Kind: Sendable {
    case task, result, item

    fileprivate var byte: UInt8 {
      switch self {
      case .task: JournalRecord.Kind.task.rawValue
      case .result: JournalRecord.Kind.result.rawValue
      case .item: JournalRecord.Kind.item.rawValue
      }
    }
  }

  /// A byte range to read. It is either several adjacent spans merged, or one piece of a span that is too long for one
  /// step.
  private struct Read: Sendable {
    var range: Range<Int>
    /// The offset in `wanted` after the last record that this read looks for.
    var wantedEnd: Int
    var isFirstPiece = true
    var isLastPiece = true
  }

  private let kind: UInt8
  /// The numbers of the records to find, in ascending order.
  private let wanted: [Int]
  private let byteLimit: Int
  private let reads: [Read]
  /// The index in `reads` of the next range to search.
  private var nextRead = 0
  /// The offset in `wanted` of the next record to find.
  private var nextWanted = 0
  /// The slow path's state, kept between the pieces of a long span.
  private var scanner = RecordScanner()
  /// The total payload size of the records found so far.
  private var foundBytes = 0
  /// The records found so far, in ascending order. A record that is corrupt or does not exist is omitted.
  package private(set) var records: [JournalRecord] = []
  /// The number and offset of the record that follows the last record found.
  package private(set) var end: SparseIndex.Entry?

  /// - Parameters:
  ///   - wanted: the record numbers, in ascending order.
  ///   - byteLimit: the search ends once the found payloads exceed this size.
  ///   - spans: the span of each wanted record, from `SparseIndex`.
  package init(_ kind: Kind, _ wanted: [Int], in spans: [Range<Int>], byteLimit: Int = .max) {
    self.kind = kind.byte
    self.wanted = wanted
    self.byteLimit = byteLimit
    reads = Self.plan(spans)
    records.reserveCapacity(wanted.count)
  }

  /// An estimate of the search's peak memory use: the records that it may find, plus the bytes of one step.
  package var byteCount: Int {
    let total = reads.reduce(0) { $0 + $1.range.count }
    return total - RecordLimits.maxStepBytes > byteLimit ? byteLimit + RecordLimits.maxStepBytes : total
  }

  /// Whether the byte limit has ended the search before its last record.
  package var isTruncated: Bool { foundBytes > byteLimit && nextWanted < wanted.count }

  /// Turns spans into reads, by merging adjacent spans and splitting those that are too long for one step.
  private static func plan(_ spans: [Range<Int>]) -> [Read] {
    var merged: [Read] = []
    for (offset, span) in spans.enumerated() {
      // Merge a span into the previous read if the two touch, unless that would grow the read beyond `maxMergedBytes`.
      if let last = merged.last?.range, span.lowerBound <= last.upperBound,
        span.upperBound <= max(last.upperBound, last.lowerBound + RecordLimits.maxMergedBytes)
      {
        merged[merged.count - 1] = Read(
          range: last.lowerBound..<max(last.upperBound, span.upperBound), wantedEnd: offset + 1)
      } else {
        merged.append(Read(range: span, wantedEnd: offset + 1))
      }
    }
    guard merged.contains(where: { $0.range.count > RecordLimits.maxStepBytes }) else { return merged }
    return merged.flatMap(split)
  }

  private static func split(of read: Read) -> [Read] {
    stride(from: read.range.lowerBound, to: read.range.upperBound, by: RecordLimits.maxStepBytes).map { start in
      let range = read.range[start...].prefix(RecordLimits.maxStepBytes)
      return Read(
        range: range, wantedEnd: read.wantedEnd, isFirstPiece: start == read.range.lowerBound,
        isLastPiece: range.upperBound == read.range.upperBound)
    }
  }

  // MARK: Steps

  /// The ranges to read next, which total at most `RecordLimits.maxStepBytes`. Empty once the search has ended.
  package var nextRanges: [Range<Int>] {
    guard foundBytes <= byteLimit else { return [] }
    var ranges = [Range<Int>]()
    var bytes = 0
    for read in reads[nextRead...] {
      bytes += read.range.count
      guard bytes <= RecordLimits.maxStepBytes else { break }
      ranges.append(read.range)
    }
    return ranges
  }

  /// Searches the first `count` ranges of `nextRanges`.
  ///
  /// - Parameter bytes: returns the contents of the range at the given index, or nil if the read failed. The contents
  ///   may be shorter than the range only at the end of the log.
  /// - Returns: false if a range could not be read.
  package mutating func search(ranges count: Int, bytes: (Int) -> [UInt8]?) -> Bool {
    let first = nextRead
    while nextRead < first + count, foundBytes <= byteLimit {
      guard let bytes = bytes(nextRead - first) else { return false }
      let read = reads[nextRead]
      // Try the fast path, unless the span was split into pieces, which may begin or end within a record.
      if !(read.isFirstPiece && read.isLastPiece && skim(bytes, of: read)) { scan(bytes, of: read) }
      nextRead += 1
      // Skip the remaining pieces of a long span once its records are found.
      while nextRead < reads.count, reads[nextRead].wantedEnd <= nextWanted { nextRead += 1 }
    }
    return true
  }

  // MARK: Skimming

  /// The fast path, which collects the wanted records of one read and verifies only their checksums.
  ///
  /// - Returns: false if a wanted record was not found intact. In that case the search's state is unchanged.
  private mutating func skim(_ bytes: [UInt8], of read: Read) -> Bool {
    guard let (payloads, next) = bytes.withUnsafeBytes({ locate(in: $0, upTo: read.wantedEnd) }),
      let last = payloads.last
    else { return false }
    let countBefore = records.count
    let payloadBytes = payloads.reduce(0) { $0 + $1.count }
    // A record retains its buffer, so if the records fill less than half of the range, they are copied to a smaller
    // buffer.
    let isSparse = payloadBytes * 2 < bytes.count
    var buffer = isSparse ? [] : bytes
    if isSparse {
      buffer.reserveCapacity(payloadBytes)
      for payload in payloads { buffer += bytes[payload] }
    }
    var offset = 0
    for payload in payloads {
      guard let record = JournalRecord(buffer[isSparse ? offset..<offset + payload.count : payload]) else {
        records.removeSubrange(countBefore...)
        return false
      }
      records.append(record)
      offset += payload.count
    }
    nextWanted = next
    foundBytes = foundBytes + payloadBytes
    end = SparseIndex.Entry(number: wanted[next - 1] + 1, offset: read.range.lowerBound + last.upperBound)
    return true
  }

  /// Returns the byte ranges of the wanted payloads up to the byte limit, and the offset in `wanted` after them.
  /// Returns nil if a wanted record is missing or corrupt.
  private func locate(in bytes: UnsafeRawBufferPointer, upTo wantedEnd: Int) -> ([Range<Int>], next: Int)? {
    var payloads = [Range<Int>]()
    var next = nextWanted
    var total = foundBytes
    payloads.reserveCapacity(wantedEnd - next)
    var offset = 0
    while next < wantedEnd, total <= byteLimit {
      guard let payload = RecordFrame.unverifiedPayload(bytes, at: offset) else { return nil }
      defer { offset = payload.upperBound }
      guard let number = number(UnsafeRawBufferPointer(rebasing: bytes[payload])), number >= wanted[next] else {
        continue
      }
      guard number == wanted[next], RecordFrame.read(bytes, at: offset) == .record(payload) else { return nil }
      payloads.append(payload)
      total += payload.count
      while next < wantedEnd, wanted[next] == number { next += 1 }
    }
    return (payloads, next)
  }

  /// The record's number, or nil for a record of another kind. A payload starts with a kind byte and a 4-byte number.
  @inline(__always)
  private func number(_ payload: UnsafeRawBufferPointer) -> Int? {
    guard payload.count >= 5, payload[0] == kind else { return nil }
    return Int(UInt32(littleEndian: payload.loadUnaligned(fromByteOffset: 1, as: UInt32.self)))
  }

  // MARK: Scanning

  /// The slow path, which verifies every record. It also handles records that cross the pieces of a split span.
  private mutating func scan(_ bytes: [UInt8], of read: Read) {
    var scanner = read.isFirstPiece ? RecordScanner(from: read.range.lowerBound) : exchange(&scanner, with: .init())
    let wantsMore = scanner.feed(bytes) { examine($1, at: $0, upTo: read.wantedEnd) }
    guard wantsMore else { return }
    // Keep the scanner for the span's next piece, unless the span or the log ends here.
    guard read.isLastPiece || bytes.count < read.range.count else { return self.scanner = scanner }
    // Records may follow a corrupt length that points beyond the range.
    _ = scanner.finish { examine($1, at: $0, upTo: read.wantedEnd) }
    if foundBytes <= byteLimit { nextWanted = read.wantedEnd }
  }

  /// Collects a record that the slow path has verified, if that record is wanted.
  ///
  /// - Returns: whether more records are wanted.
  private mutating func examine(_ payload: ArraySlice<UInt8>, at offset: Int, upTo wantedEnd: Int) -> Bool {
    guard let number = payload.withUnsafeBytes({ number($0) }) else { return true }
    while nextWanted < wantedEnd, wanted[nextWanted] < number { nextWanted += 1 }
    if nextWanted < wantedEnd, wanted[nextWanted] == number, let record = JournalRecord(payload) {
      records.append(record)
      foundBytes += payload.count
      while nextWanted < wantedEnd, wanted[nextWanted] == number { nextWanted += 1 }
      end = SparseIndex.Entry(number: number + 1, offset: offset + RecordFrame.headerBytes + payload.count)
    }
    return nextWanted < wantedEnd && foundBytes <= byteLimit
  }
}
