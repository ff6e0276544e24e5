/// A byte-at-a-time parser of a gzip member header (RFC 1952, section 2.3). It skips the modification time, operating
/// system, extra field, file name and comment.
struct GzipHeader {
  /// The first bytes of every member: the magic number and the only defined compression method, 8 (deflate).
  static let magic: [UInt8] = [0x1f, 0x8b, 8]
  /// The maximum size of a header. The file name and comment are zero-terminated, so the format itself sets no limit.
  static let maxBytes = 128 << 10

  private enum Part {
    /// The fixed ten-byte part, with the number of bytes read so far.
    case fixed(Int)
    /// Reading the two-byte length of the extra field. `low` is its first byte, once that has been read.
    case extraLength(low: UInt8?)
    case extra(remaining: Int)
    case name
    case comment
    /// Reading the two-byte header checksum. `low` is its first byte, once that has been read.
    case checksum(low: UInt8?)
    case complete
  }

  private enum Flag {
    static let checksum: UInt8 = 1 << 1
    static let extra: UInt8 = 1 << 2
    static let name: UInt8 = 1 << 3
    static let comment: UInt8 = 1 << 4
    static let reserved: UInt8 = 0b1110_0000
  }

  private var part = Part.fixed(0)
  private var flags: UInt8 = 0
  private var crc = CRC32()
  /// The number of header bytes read so far.
  private var count = 0

  /// Whether no byte of the header has been read.
  var isEmpty: Bool { count == 0 }

  var isComplete: Bool { if case .complete = part { true } else { false } }

  /// Consumes the next byte of the header.
  ///
  /// - Parameter isFirstMember: whether this is the first member of the stream.
  mutating func parse(_ byte: UInt8, isFirstMember: Bool) throws(GzipError.Cause) {
    count += 1
    guard count <= Self.maxBytes else { throw .headerTooLong }
    if case .checksum(let low) = part { return try readChecksum(low, byte) }
    crc.update(byte)
    switch part {
    case .fixed(let offset):
      try check(fixed: byte, at: offset, isFirstMember: isFirstMember)
      // Offset 9 is the last byte of the fixed part. No optional field has been read yet, so `part(after:)` is passed a
      // value below `Flag.extra`, which makes it consider all of them.
      part = offset == 9 ? part(after: Flag.extra >> 1) : .fixed(offset + 1)
    case .extraLength(nil): part = .extraLength(low: byte)
    case .extraLength(let low?):
      let length = Int(low) | Int(byte) << 8
      part = length == 0 ? part(after: Flag.extra) : .extra(remaining: length)
    case .extra(let remaining): part = remaining == 1 ? part(after: Flag.extra) : .extra(remaining: remaining - 1)
    case .name: if byte == 0 { part = part(after: Flag.name) }
    case .comment: if byte == 0 { part = part(after: Flag.comment) }
    case .checksum, .complete: break
    }
  }

  private mutating func check(fixed byte: UInt8, at offset: Int, isFirstMember: Bool) throws(GzipError.Cause) {
    switch offset {
    case 0, 1: guard byte == Self.magic[offset] else { throw .badMagic(isFirst: isFirstMember) }
    case 2: guard byte == Self.magic[offset] else { throw .unsupportedMethod(byte) }
    case 3:
      guard byte & Flag.reserved == 0 else { throw .reservedFlags }
      flags = byte
    default: break
    }
  }

  /// Consumes one byte of the header's CRC16, and verifies the CRC16 once both bytes have been read. `low` is the first
  /// byte, or nil if `byte` is the first. The CRC16 is the low 16 bits of the CRC-32 of the preceding header bytes.
  private mutating func readChecksum(_ low: UInt8?, _ byte: UInt8) throws(GzipError.Cause) {
    guard let low else { return part = .checksum(low: byte) }
    guard UInt32(low) | UInt32(byte) << 8 == crc.value & 0xffff else { throw .headerChecksumMismatch }
    part = .complete
  }

  /// Returns the part that follows the optional field whose flag bit is `flag`, skipping fields that this header does
  /// not have. The extra field, name and comment appear in the order of their flag bits, and the checksum comes last.
  private func part(after flag: UInt8) -> Part {
    if flag < Flag.extra, flags & Flag.extra != 0 { return .extraLength(low: nil) }
    if flag < Flag.name, flags & Flag.name != 0 { return .name }
    if flag < Flag.comment, flags & Flag.comment != 0 { return .comment }
    return flags & Flag.checksum != 0 ? .checksum(low: nil) : .complete
  }
}
