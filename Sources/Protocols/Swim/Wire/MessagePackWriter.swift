/// An encoder for the original msgpack specification, which is the dialect that every memberlist version reads. That
/// dialect has a single "raw" type for both text and binary data. Each integer is written in its shortest encoding. The
/// caller must write the keys of a map sorted bytewise.
struct MessagePackWriter {
  var bytes: [UInt8] = []

  /// Writes the header of a map with `count` key-value pairs, in the fixmap format. `count` must be less than 16.
  mutating func mapHeader(_ count: Int) {
    precondition(count < 16, "a message has \(count) fields; the short map header holds 15")
    bytes.append(0x80 | UInt8(count))
  }

  /// Writes a map key in the fixraw format. `name` must be shorter than 32 bytes.
  mutating func key(_ name: StaticString) {
    precondition(name.utf8CodeUnitCount < 32, "a key longer than the short raw header holds")
    bytes.append(0xa0 | UInt8(name.utf8CodeUnitCount))
    name.withUTF8Buffer { bytes.append(contentsOf: $0) }
  }

  /// Writes an integer as a positive fixint, or as a uint 8, 16, 32 or 64.
  mutating func unsigned(_ value: UInt64) {
    switch value {
    case 0..<0x80: bytes.append(UInt8(value))
    case 0x80..<0x100: appendBigEndian(value, 0xcc, 1)
    case 0x100..<0x1_0000: appendBigEndian(value, 0xcd, 2)
    case 0x1_0000..<0x1_0000_0000: appendBigEndian(value, 0xce, 4)
    default: appendBigEndian(value, 0xcf, 8)
    }
  }

  mutating func bool(_ value: Bool) { bytes.append(value ? 0xc3 : 0xc2) }

  mutating func null() { bytes.append(0xc0) }

  /// Writes a byte string as a fixraw, raw 16 or raw 32.
  mutating func raw(_ value: some Collection<UInt8>) {
    switch value.count {
    case 0..<32: bytes.append(0xa0 | UInt8(value.count))
    case 32..<0x1_0000: appendBigEndian(UInt64(value.count), 0xda, 2)
    default: appendBigEndian(UInt64(value.count), 0xdb, 4)
    }
    bytes.append(contentsOf: value)
  }

  /// Writes the format byte `marker`, then the low `count` bytes of `value` in big-endian order.
  private mutating func appendBigEndian(_ value: UInt64, _ marker: UInt8, _ count: Int) {
    bytes.append(marker)
    for index in (0..<count).reversed() { bytes.append(UInt8(truncatingIfNeeded: value >> UInt64(8 * index))) }
  }
}
