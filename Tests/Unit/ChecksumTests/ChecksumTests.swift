import Checksum
import Testing

/// Tests both the hardware-accelerated implementation, where the CPU supports it, and the table-driven one.
@Suite struct ChecksumTests {
  @Test(
    "the checksum is CRC-32C",
    arguments: [
      ("", 0), ("123456789", 0xe306_9283), (String(repeating: "\0", count: 32), 0x8a91_36aa),
    ] as [(String, UInt32)])
  func checksum(text: String, expected: UInt32) {
    // Vectors: RFC 3720, appendix B.4, and the catalogue of Koopman and Williams.
    for reckon in [checksum_crc32c, checksum_crc32c_by_tables] {
      let bytes = Array(text.utf8)
      #expect(reckon(0, bytes, bytes.count) == expected)
    }
  }

  @Test("gzip's checksum is CRC-32 at every length")
  func gzip() {
    #expect(checksum_crc32(0, "123456789", 9) == 0xcbf4_3926)
    let bytes = (0..<600).map { UInt8(truncatingIfNeeded: $0 * $0 / 7) }
    #expect(bytes.indices.allSatisfy { checksum_crc32(7, bytes, $0) == checksum_crc32_by_tables(7, bytes, $0) })
  }

  @Test("a checksum computed in two parts equals the checksum of the whole input")
  func checksumInParts() {
    let bytes = (0..<1_000).map { UInt8(truncatingIfNeeded: $0 &* 7) }
    let whole = checksum_crc32c(0, bytes, bytes.count)
    for reckon in [checksum_crc32c, checksum_crc32c_by_tables] {
      for cut in [0, 1, 7, 8, 9, 500, 999, 1_000] {
        let before = reckon(0, bytes, cut)
        #expect(Array(bytes[cut...]).withUnsafeBytes { reckon(before, $0.baseAddress, $0.count) } == whole)
      }
    }
  }
}
