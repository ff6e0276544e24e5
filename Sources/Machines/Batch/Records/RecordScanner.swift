/// Splits a journal log into records as chunks of it are read, and resynchronizes after corruption.
///
/// Any bytes that are not a valid record count as corruption, even at the end of the log. The only exception is a torn
/// tail: a last record that starts correctly but is shorter than its length field, because its write was interrupted.
package struct RecordScanner {
  package struct CorruptRange: Equatable, Sendable {
    package let offset: Int
    package let bytes: Int
  }

  /// The first `RecordLimits.maxReportedCorruptRanges` corrupt ranges.
  package private(set) var corruptRanges: [CorruptRange] = []
  /// The total size of all corrupt ranges, including those that are not listed individually.
  package private(set) var corruptBytes = 0
  /// The offset at which the last corrupt range ends, or 0 if there is none.
  package private(set) var corruptionEnd = 0
  private var bytes: [UInt8] = []
  /// The index in `bytes` at which scanning resumes. Earlier bytes are discarded only when the next chunk arrives,
  /// which avoids a copy.
  private var next = 0
  /// The log offset that corresponds to `next`.
  private var offset: Int
  private var hole: Hole?
  /// The running checksum of the next record, so that a very large record is checksummed incrementally instead of all
  /// at once.
  private var partialChecksum = RecordFrame.PartialChecksum()

  /// A range without valid records whose end has not been found yet.
  private struct Hole {
    let start: Int
    /// Whether the range is a torn tail, provided that no valid record follows it.
    let mayBeTorn: Bool
  }

  /// - Parameter offset: the log offset of the first record to be scanned.
  package init(from offset: Int = 0) { self.offset = offset }

  /// Scans the next chunk. Calls `record` with the offset and payload of each complete record. The payload is valid
  /// only during that call. `record` returns whether to continue.
  ///
  /// - Returns: false if `record` stopped the scan.
  package mutating func feed(_ chunk: [UInt8], _ record: (Int, ArraySlice<UInt8>) -> Bool) -> Bool {
    if next == bytes.count {
      bytes = chunk
    } else {
      bytes.removeFirst(next)
      bytes += chunk
    }
    next = 0
    return scan(isLast: false, record)
  }

  /// Ends the scan at the end of the log. Also searches for valid records within a last record that appeared
  /// incomplete.
  ///
  /// - Returns: the offset at which the last record or corrupt range ends. Any bytes after it are a torn tail.
  package mutating func finish(_ record: (Int, ArraySlice<UInt8>) -> Bool) -> Int {
    _ = scan(isLast: true, record)
    if let hole, hole.mayBeTorn { return hole.start }
    endCorruptRange(at: offset)
    return offset
  }

  private mutating func scan(isLast: Bool, _ record: (Int, ArraySlice<UInt8>) -> Bool) -> Bool {
    let bytes = bytes
    var position = next
    // The log offset of `bytes[0]`.
    let offset = offset - next
    var wantsMore = true
    var pendingChecksum = RecordFrame.PartialChecksum()
    scanning: while wantsMore, position < bytes.count {
      let earlierChecksum = position == next ? partialChecksum : RecordFrame.PartialChecksum()
      switch bytes.withUnsafeBytes({ RecordFrame.read($0, at: position, partialChecksum: earlierChecksum) }) {
      case .record(let payload):
        endCorruptRange(at: offset + position)
        wantsMore = record(offset + position, bytes[payload])
        position = payload.upperBound
      case .incomplete where !isLast:
        pendingChecksum = bytes.withUnsafeBytes { RecordFrame.extendChecksum($0, at: position, earlierChecksum) }
        break scanning
      case .incomplete:
        let mayBeTorn = !bytes.withUnsafeBytes { RecordFrame.hasOnlyCorruptLength($0, at: position) }
        hole = hole ?? Hole(start: offset + position, mayBeTorn: mayBeTorn)
        position = nextMarker(in: bytes, from: position + 1)
      case .corrupt:
        hole = hole ?? Hole(start: offset + position, mayBeTorn: false)
        position = nextMarker(in: bytes, from: position + 1)
      }
    }
    next = position
    self.offset = offset + position
    partialChecksum = pendingChecksum
    return wantsMore
  }

  private mutating func endCorruptRange(at position: Int) {
    guard let start = hole?.start else { return }
    hole = nil
    corruptionEnd = position
    corruptBytes += position - start
    if corruptRanges.count < RecordLimits.maxReportedCorruptRanges {
      corruptRanges.append(CorruptRange(offset: start, bytes: position - start))
    }
  }

  /// The next possible start of a record. Only the marker's first byte is compared.
  private func nextMarker(in bytes: [UInt8], from start: Int) -> Int {
    let first = UInt8(RecordFrame.marker & 0xff)
    return bytes[start...].firstIndex(of: first) ?? bytes.count
  }
}
