import Checksum

/// The checksum of each journal record: CRC-32C (Castagnoli), reflected, as in RFC 3720, section 12.1.
package enum CRC32C {
  /// - Parameter previous: the checksum of the preceding bytes, to continue an incremental computation.
  package static func checksum(_ bytes: UnsafeRawBufferPointer, previous: UInt32 = 0) -> UInt32 {
    guard let start = bytes.baseAddress else { return previous }
    return checksum_crc32c(previous, start, bytes.count)
  }

  package static func checksum(_ bytes: ArraySlice<UInt8>) -> UInt32 {
    bytes.withUnsafeBytes { checksum($0) }
  }
}
