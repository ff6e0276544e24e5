/// A fully qualified domain name in wire format (RFC 1035, section 3.1), uncompressed and in lowercase.
struct DomainName: Hashable, Sendable {
  static let maxLength = 255

  let bytes: [UInt8]

  init(wire bytes: [UInt8]) { self.bytes = bytes }

  /// Parses a dotted name; a trailing dot is optional. Returns nil if a label is empty, or if a label or the name is
  /// too long.
  init?(_ text: String) {
    var bytes = [UInt8]()
    // The offset of the current label's length byte. In wire format each label is preceded by its length, and a zero
    // length ends the name.
    var lengthOffset = 0
    bytes.reserveCapacity(text.utf8.count + 2)
    bytes.append(0)
    for byte in text.utf8 {
      if byte == UInt8(ascii: ".") {
        guard bytes[lengthOffset] > 0 else { return nil }
        lengthOffset = bytes.count
        bytes.append(0)
      } else {
        guard bytes[lengthOffset] < 63 else { return nil }
        bytes[lengthOffset] += 1
        bytes.append(Self.lowercased(byte))
      }
    }
    if bytes[lengthOffset] > 0 { bytes.append(0) }
    guard (2...Self.maxLength).contains(bytes.count) else { return nil }
    self.bytes = bytes
  }

  static func lowercased(_ byte: UInt8) -> UInt8 { (65...90).contains(byte) ? byte + 32 : byte }
}
