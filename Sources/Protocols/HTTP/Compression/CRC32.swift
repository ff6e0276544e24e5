import Checksum

/// The CRC-32 checksum of the gzip format (RFC 1952, section 8).
struct CRC32 {
  private(set) var value: UInt32 = 0

  mutating func update(_ bytes: UnsafeRawBufferPointer) {
    value = checksum_crc32(value, bytes.baseAddress, bytes.count)
  }

  mutating func update(_ byte: UInt8) { withUnsafeBytes(of: byte) { update($0) } }
}
