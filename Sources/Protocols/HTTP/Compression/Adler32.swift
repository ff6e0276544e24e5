/// The checksum of zlib's format: RFC 1950, section 8.
struct Adler32 {
  private static let modulus: UInt32 = 65_521
  /// So many bytes may be added up before a sum no longer fits 32 bits.
  private static let run = 5_552

  private var (first, second): (UInt32, UInt32) = (1, 0)

  var value: UInt32 { second << 16 | first }

  mutating func take(_ bytes: UnsafeRawBufferPointer) {
    var start = 0
    while start < bytes.count {
      let end = min(start + Self.run, bytes.count)
      for place in start..<end {
        first &+= UInt32(bytes[place])
        second &+= first
      }
      (first, second) = (first % Self.modulus, second % Self.modulus)
      start = end
    }
  }
}
