/// A version 7 UUID, which sorts by creation time: 48 bits of Unix milliseconds and 74 random bits (RFC 9562, section
/// 5.7).
package struct UUIDv7: Hashable, Comparable, Sendable {
  package let high: UInt64
  package let low: UInt64

  @inlinable
  package init(at time: Timestamp, using generator: inout some RandomNumberGenerator) {
    self.init(at: time, random: generator.next(), generator.next())
  }

  /// Creates a UUID from a time and two random words.
  ///
  /// This initializer is not generic, so it needs no runtime lookup of the generator's type metadata. That cost matters
  /// because a UUID is created for every task.
  @usableFromInline
  package init(at time: Timestamp, random first: UInt64, _ second: UInt64) {
    let milliseconds = UInt64(truncatingIfNeeded: time.milliseconds) & 0xffff_ffff_ffff
    // 0x7000 sets the version field to 7, and the top two bits of `low` are the variant, binary 10.
    high = milliseconds << 16 | 0x7000 | (first & 0x0fff)
    low = 0x8000_0000_0000_0000 | (second >> 2)
  }

  /// Restores a UUID from its two stored halves. Returns nil if the version or variant bits are wrong.
  package init?(high: UInt64, low: UInt64) {
    guard high >> 12 & 0xf == 7, low >> 62 == 2 else { return nil }
    self.high = high
    self.low = low
  }

  /// Parses the 36-character form `xxxxxxxx-xxxx-7xxx-yxxx-xxxxxxxxxxxx`. Returns nil for anything else, including
  /// other UUID versions.
  package init?(_ text: some StringProtocol) { self.init(utf8: String(text).utf8) }

  /// Parses the 36-character form. It takes a concrete type, because generic code that is called from another module
  /// runs unspecialized, which is slow.
  private init?(utf8: String.UTF8View) {
    var bits: UInt128 = 0
    var count = 0
    for (offset, byte) in utf8.enumerated() {
      if offset == 8 || offset == 13 || offset == 18 || offset == 23 {
        guard byte == UInt8(ascii: "-") else { return nil }
        continue
      }
      guard count < 32, let digit = Self.value(ofHexDigit: byte) else { return nil }
      bits = bits << 4 | UInt128(digit)
      count += 1
    }
    guard count == 32 else { return nil }
    self.init(high: UInt64(bits >> 64), low: UInt64(truncatingIfNeeded: bits))
  }

  package static func < (left: UUIDv7, right: UUIDv7) -> Bool { (left.high, left.low) < (right.high, right.low) }

  /// The creation time, by the clock of the machine that generated the UUID.
  package var time: Timestamp { Timestamp(milliseconds: Int64(high >> 16)) }

  /// The canonical form: lowercase hexadecimal with four hyphens.
  package var text: String {
    String(unsafeUninitializedCapacity: 36) { buffer in
      var offset = 0
      for index in 0..<32 {
        if index == 8 || index == 12 || index == 16 || index == 20 {
          buffer[offset] = UInt8(ascii: "-")
          offset += 1
        }
        let half = index < 16 ? high : low
        let digit = UInt8(truncatingIfNeeded: half >> UInt64(60 - index % 16 * 4)) & 0xf
        buffer[offset] = digit < 10 ? UInt8(ascii: "0") + digit : UInt8(ascii: "a") + digit - 10
        offset += 1
      }
      return offset
    }
  }

  private static func value(ofHexDigit byte: UInt8) -> UInt64? {
    switch byte {
    case UInt8(ascii: "0")...UInt8(ascii: "9"): UInt64(byte - UInt8(ascii: "0"))
    case UInt8(ascii: "a")...UInt8(ascii: "f"): UInt64(byte - UInt8(ascii: "a") + 10)
    case UInt8(ascii: "A")...UInt8(ascii: "F"): UInt64(byte - UInt8(ascii: "A") + 10)
    default: nil
    }
  }
}
