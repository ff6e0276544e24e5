/// Splits a journal log into records as chunks of it are read, and resynchronizes after corruption.
///
/// Any bytes that are not a valid record count as corruption, even at the end of the log. The only exception is a torn
/// tail: a last record that starts correctly but is shorter than its length field, because its write was interrupted.
package struct RecordScanner {
  package struct Damage: Equatable, Sendable {
    package let offset: Int
    package let bytes: Int
  }

  /// The first `RecordLimits.damageTold` corrupt ranges.
  package private(set) var damage: [Damage] = []
  /// The total size of all corrupt ranges, including those that are not listed individually.
  package private(set) var damagedBytes = 0
  /// The offset at which the last corrupt range ends, or 0 if there is none.
  package private(set) var damageEnd = 0
  private var bytes: [UInt8] = []
  /// The index in `bytes` at which scanning resumes. Earlier bytes are discarded only when the next chunk arrives,
  /// which avoids a copy.
  private var next = 0
  /// The log offset that corresponds to `next`.
  private var offset: Int
  private var hole: Hole?
  /// The running checksum of the next record, so that a very large record is checksummed incrementally instead of all
  /// at once.
  private var summed = RecordFrame.Sum()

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
  package mutating func take(_ piece: [UInt8], _ record: (Int, ArraySlice<UInt8>) -> Bool) -> Bool {
    if next == bytes.count {
      bytes = piece
    } else {
      bytes.removeFirst(next)
      bytes += piece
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
    endDamage(at: offset)
    return offset
  }

  private mutating func scan(isLast: Bool, _ record: (Int, ArraySlice<UInt8>) -> Bool) -> Bool {
    let bytes = bytes
    var place = next
    let offset = offset - next
    var wantsMore = true
    var begun = RecordFrame.Sum()
    scanning: while wantsMore, place < bytes.count {
      let before = place == next ? summed : RecordFrame.Sum()
      switch bytes.withUnsafeBytes({ RecordFrame.read($0, at: place, summed: before) }) {
      case .record(let payload):
        endDamage(at: offset + place)
        wantsMore = record(offset + place, bytes[payload])
        place = payload.upperBound
      case .incomplete where !isLast:
        begun = bytes.withUnsafeBytes { RecordFrame.sum($0, at: place, before) }
        break scanning
      case .incomplete:
        let mayBeTorn = !bytes.withUnsafeBytes { RecordFrame.isWholeButForLength($0, at: place) }
        hole = hole ?? Hole(start: offset + place, mayBeTorn: mayBeTorn)
        place = nextMarker(in: bytes, from: place + 1)
      case .damaged:
        hole = hole ?? Hole(start: offset + place, mayBeTorn: false)
        place = nextMarker(in: bytes, from: place + 1)
      }
    }
    next = place
    self.offset = offset + place
    summed = begun
    return wantsMore
  }

  private mutating func endDamage(at place: Int) {
    guard let start = hole?.start else { return }
    hole = nil
    damageEnd = place
    damagedBytes += place - start
    if damage.count < RecordLimits.damageTold { damage.append(Damage(offset: start, bytes: place - start)) }
  }

  private func nextMarker(in bytes: [UInt8], from start: Int) -> Int {
    let first = UInt8(RecordFrame.marker & 0xff)
    return bytes[start...].firstIndex(of: first) ?? bytes.count
  }
}
