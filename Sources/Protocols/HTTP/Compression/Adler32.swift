/// The Adler-32 checksum of the zlib format (RFC 1950, section 8).
struct Adler32 {
  private static let modulus: UInt32 = 65_521
  /// The maximum number of bytes that can be added between two reductions by `modulus` without overflowing 32 bits
  /// (`NMAX` in zlib).
  private static let maxRunLength = 5_552

  /// The sum of all bytes plus 1 (`s1` in the RFC).
  private var first: UInt32 = 1
  /// The sum of all successive values of `first` (`s2` in the RFC).
  private var second: UInt32 = 0

  var value: UInt32 { second << 16 | first }

  mutating func update(_ bytes: UnsafeRawBufferPointer) {
    var start = 0
    while start < bytes.count {
      let end = min(start + Self.maxRunLength, bytes.count)
      for index in start..<end {
        first &+= UInt32(bytes[index])
        second &+= first
      }
      first %= Self.modulus
      second %= Self.modulus
      start = end
    }
  }
}
