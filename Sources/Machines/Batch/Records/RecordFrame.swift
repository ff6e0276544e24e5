/// The framing of a record in a journal log: a marker, the checksum of the rest of the record, the payload's length,
/// and the payload. Integers are little-endian.
///
///     0       4        8        12
///     "Ign1"  crc32c   length   payload …
///
/// The marker lets a reader resynchronize after corruption. The checksum covers the length, so that a corrupt length is
/// also detected.
package enum RecordFrame {
  /// "Ign1" as a little-endian integer.
  static let marker: UInt32 = 0x316e_6749
  package static let headerBytes = 12

  enum ReadResult: Equatable {
    /// A valid record, with the range of its payload in the buffer.
    case record(Range<Int>)
    /// The buffer ends within the record, so more bytes are needed.
    case incomplete
    case corrupt
  }

  /// The running checksum of a partly received record. It covers `bytes` bytes, starting after the checksum field.
  struct PartialChecksum {
    var bytes = 0
    var crc: UInt32 = 0
  }

  /// Extends the running checksum over the available bytes of an incomplete record.
  static func extendChecksum(_ bytes: UnsafeRawBufferPointer, at position: Int, _ previous: PartialChecksum)
    -> PartialChecksum
  {
    let start = position + 8 + previous.bytes
    guard start < bytes.count else { return previous }
    let crc = CRC32C.checksum(UnsafeRawBufferPointer(rebasing: bytes[start...]), previous: previous.crc)
    return PartialChecksum(bytes: previous.bytes + bytes.count - start, crc: crc)
  }

  /// - Parameter partialChecksum: the running checksum from earlier calls, when the record was still incomplete.
  static func read(
    _ bytes: UnsafeRawBufferPointer, at position: Int, partialChecksum: PartialChecksum = PartialChecksum()
  ) -> ReadResult {
    let available = bytes.count - position
    guard available >= headerBytes else {
      // A partial header is valid as long as it matches the start of the marker.
      let startsWithMarker = (0..<min(4, available)).allSatisfy {
        bytes[position + $0] == UInt8(marker >> UInt32(8 * $0) & 0xff)
      }
      return startsWithMarker ? .incomplete : .corrupt
    }
    func word(_ offset: Int) -> UInt32 {
      UInt32(littleEndian: bytes.loadUnaligned(fromByteOffset: position + offset, as: UInt32.self))
    }
    let length = Int(word(8))
    guard word(0) == marker, length > 0, length <= RecordLimits.maxPayloadBytes else { return .corrupt }
    guard available >= headerBytes + length else { return .incomplete }
    let end = position + headerBytes + length
    let crc = CRC32C.checksum(
      UnsafeRawBufferPointer(rebasing: bytes[position + 8 + partialChecksum.bytes..<end]), previous: partialChecksum.crc
    )
    return crc == word(4) ? .record(position + headerBytes..<end) : .corrupt
  }

  /// The range of the payload, without verifying the checksum. Nil if the record is incomplete or has no marker.
  @inline(__always)
  static func unverifiedPayload(_ bytes: UnsafeRawBufferPointer, at position: Int) -> Range<Int>? {
    let start = position + headerBytes
    guard start <= bytes.count, bytes.loadUnaligned(fromByteOffset: position, as: UInt32.self) == marker.littleEndian
    else { return nil }
    let end = start + Int(UInt32(littleEndian: bytes.loadUnaligned(fromByteOffset: position + 8, as: UInt32.self)))
    return end <= bytes.count ? start..<end : nil
  }

  /// Whether the remaining bytes would form exactly one valid record if the length field matched them. If so, the
  /// length is corrupt, and the record is not a partial write.
  static func hasOnlyCorruptLength(_ bytes: UnsafeRawBufferPointer, at position: Int) -> Bool {
    let length = bytes.count - position - headerBytes
    guard length > 0, length <= RecordLimits.maxPayloadBytes else { return false }
    let expected = UInt32(littleEndian: bytes.loadUnaligned(fromByteOffset: position + 4, as: UInt32.self))
    let head = withUnsafeBytes(of: UInt32(length).littleEndian) { CRC32C.checksum($0) }
    return CRC32C.checksum(UnsafeRawBufferPointer(rebasing: bytes[(position + headerBytes)...]), previous: head)
      == expected
  }
}

/// Size limits for writing, indexing and reading journal records.
package enum RecordLimits {
  /// The maximum payload size. It must fit the largest result, including its child tasks, that a node can return.
  package static let maxPayloadBytes = 272 << 20
  /// The distance between two entries of a log's sparse index, in bytes.
  package static let indexSpacing = 8 << 10
  /// The distance between two index entries within the first `denselyIndexedBytes` of a log.
  static let denseIndexSpacing = 2 << 10
  static let denselyIndexedBytes = 64 << 20
  /// The maximum size of a read that `RecordSearch` forms by merging adjacent ranges.
  static let maxMergedBytes = 256 << 10
  /// The maximum number of bytes that `RecordSearch` reads in one step.
  package static let maxStepBytes = 1 << 20
  /// The maximum number of corrupt ranges that are reported individually.
  package static let maxReportedCorruptRanges = 20
}
