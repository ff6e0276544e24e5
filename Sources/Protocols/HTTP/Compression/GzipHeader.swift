/// A byte-at-a-time parser of a gzip member header (RFC 1952, section 2.3). It skips the modification time, operating
/// system, extra field, file name and comment.
struct GzipHeader {
  /// The first bytes of every member: the magic number and the only defined compression method, 8 (deflate).
  static let mark: [UInt8] = [0x1f, 0x8b, 8]
  /// The maximum size of a header. The file name and comment are zero-terminated, so the format itself sets no limit.
  static let mostBytes = 128 << 10

  private enum Part {
    /// The fixed ten-byte part, with the number of bytes read so far.
    case fixed(Int)
    case extraLength(low: UInt8?)
    case extra(remaining: Int)
    case name
    case comment
    case checksum(low: UInt8?)
    case whole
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
  private var sum = CRC32()
  private var count = 0

  /// Whether no byte of the header has been read.
  var isEmpty: Bool { count == 0 }

  var isWhole: Bool { if case .whole = part { true } else { false } }

  /// Consumes the next byte of the header.
  ///
  /// - Parameter isFirst: whether this is the first member of the stream.
  mutating func take(_ byte: UInt8, isFirst: Bool) throws(GzipError.Cause) {
    count += 1
    guard count <= Self.mostBytes else { throw .longHeader }
    if case .checksum(let low) = part { return try check(low, byte) }
    sum.take(byte)
    switch part {
    case .fixed(let place):
      try check(fixed: byte, at: place, isFirst: isFirst)
      part = place == 9 ? part(behind: Flag.extra >> 1) : .fixed(place + 1)
    case .extraLength(nil): part = .extraLength(low: byte)
    case .extraLength(let low?):
      let length = Int(low) | Int(byte) << 8
      part = length == 0 ? part(behind: Flag.extra) : .extra(remaining: length)
    case .extra(let remaining): part = remaining == 1 ? part(behind: Flag.extra) : .extra(remaining: remaining - 1)
    case .name: if byte == 0 { part = part(behind: Flag.name) }
    case .comment: if byte == 0 { part = part(behind: Flag.comment) }
    case .checksum, .whole: break
    }
  }

  private mutating func check(fixed byte: UInt8, at place: Int, isFirst: Bool) throws(GzipError.Cause) {
    switch place {
    case 0, 1: guard byte == Self.mark[place] else { throw .noMember(isFirst: isFirst) }
    case 2: guard byte == Self.mark[place] else { throw .method(byte) }
    case 3:
      guard byte & Flag.reserved == 0 else { throw .reservedFlags }
      flags = byte
    default: break
    }
  }

  /// Reads and verifies the header CRC16, which is the low 16 bits of the CRC-32 of the preceding header bytes.
  private mutating func check(_ low: UInt8?, _ byte: UInt8) throws(GzipError.Cause) {
    guard let low else { return part = .checksum(low: byte) }
    guard UInt32(low) | UInt32(byte) << 8 == sum.value & 0xffff else { throw .headerChecksum }
    part = .whole
  }

  /// Returns the next part that is present after the optional field for `flag`, in the order that the RFC specifies.
  private func part(behind flag: UInt8) -> Part {
    if flag < Flag.extra, flags & Flag.extra != 0 { return .extraLength(low: nil) }
    if flag < Flag.name, flags & Flag.name != 0 { return .name }
    if flag < Flag.comment, flags & Flag.comment != 0 { return .comment }
    return flags & Flag.checksum != 0 ? .checksum(low: nil) : .whole
  }
}
