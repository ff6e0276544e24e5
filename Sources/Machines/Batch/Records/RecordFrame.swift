/// How a record stands in a log: a marker, the checksum of all that follows, the payload's length, the payload. Whole
/// numbers are little-endian.
///
///     0       4        8        12
///     "Ign1"  crc32c   length   payload …
///
/// The marker lets a scan find its way again behind damage; the checksum covers the length, so that a flipped bit there
/// is noticed as well.
package enum RecordFrame {
  static let marker: UInt32 = 0x316e_6749
  package static let headBytes = 12

  enum Reading: Equatable {
    /// The payload's place in the bytes.
    case record(Range<Int>)
    /// It may be whole once more bytes have come.
    case incomplete
    case damaged
  }

  /// The checksum of a record's first bytes, behind its own place.
  struct Sum {
    var bytes = 0
    var crc: UInt32 = 0
  }

  /// Sums up what there is of a record that is incomplete.
  static func sum(_ bytes: UnsafeRawBufferPointer, at place: Int, _ before: Sum) -> Sum {
    let start = place + 8 + before.bytes
    guard start < bytes.count else { return before }
    let crc = CRC32C.checksum(UnsafeRawBufferPointer(rebasing: bytes[start...]), before: before.crc)
    return Sum(bytes: before.bytes + bytes.count - start, crc: crc)
  }

  /// - Parameter summed: what of the record was summed up before.
  static func read(_ bytes: UnsafeRawBufferPointer, at place: Int, summed: Sum = Sum()) -> Reading {
    let room = bytes.count - place
    guard room >= headBytes else {
      let isBeginning = (0..<min(4, room)).allSatisfy { bytes[place + $0] == UInt8(marker >> UInt32(8 * $0) & 0xff) }
      return isBeginning ? .incomplete : .damaged
    }
    func word(_ offset: Int) -> UInt32 {
      UInt32(littleEndian: bytes.loadUnaligned(fromByteOffset: place + offset, as: UInt32.self))
    }
    let length = Int(word(8))
    guard word(0) == marker, length > 0, length <= RecordLimits.payloadBytes else { return .damaged }
    guard room >= headBytes + length else { return .incomplete }
    let end = place + headBytes + length
    let crc = CRC32C.checksum(
      UnsafeRawBufferPointer(rebasing: bytes[place + 8 + summed.bytes..<end]), before: summed.crc)
    return crc == word(4) ? .record(place + headBytes..<end) : .damaged
  }

  /// Where the payload is if the record is intact; nil if it is incomplete or its head is not valid.
  @inline(__always)
  static func unverifiedPayload(_ bytes: UnsafeRawBufferPointer, at place: Int) -> Range<Int>? {
    let start = place + headBytes
    guard start <= bytes.count, bytes.loadUnaligned(fromByteOffset: place, as: UInt32.self) == marker.littleEndian
    else { return nil }
    let end = start + Int(UInt32(littleEndian: bytes.loadUnaligned(fromByteOffset: place + 8, as: UInt32.self)))
    return end <= bytes.count ? start..<end : nil
  }

  /// Whether all that is left would be one whole record if its length said so: then the length is damaged, and nothing
  /// is missing.
  static func isWholeButForLength(_ bytes: UnsafeRawBufferPointer, at place: Int) -> Bool {
    let length = bytes.count - place - headBytes
    guard length > 0, length <= RecordLimits.payloadBytes else { return false }
    let expected = UInt32(littleEndian: bytes.loadUnaligned(fromByteOffset: place + 4, as: UInt32.self))
    let head = withUnsafeBytes(of: UInt32(length).littleEndian) { CRC32C.checksum($0) }
    return CRC32C.checksum(UnsafeRawBufferPointer(rebasing: bytes[(place + headBytes)...]), before: head) == expected
  }
}

/// The bounds of the journal's records, in one place.
package enum RecordLimits {
  /// A result's value and additions may be as large as a node lets through.
  package static let payloadBytes = 272 << 20
  /// How many bytes of a log one remembered place stands for.
  package static let placeBytes = 8 << 10
  /// The same at the beginning of a log, up to so many bytes.
  static let densePlaceBytes = 2 << 10
  static let denselyIndexedBytes = 64 << 20
  /// A search merges adjacent spans into a read of so many bytes at most, and reads so many in one step.
  static let mergedBytes = 256 << 10
  package static let stepBytes = 1 << 20
  /// Damaged places that are described one by one.
  package static let damageTold = 20
}
