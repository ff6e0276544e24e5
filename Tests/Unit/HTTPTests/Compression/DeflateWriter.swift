/// A bit-level writer of DEFLATE streams. By default, the stream is preceded by a gzip header.
struct DeflateWriter {
  static let gzipHeader: [UInt8] = [0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 3]

  private(set) var bytes: [UInt8]
  private var free = 0

  init(behind header: [UInt8] = gzipHeader) { bytes = header }

  /// Writes `count` bits of `value`, least significant bit first.
  mutating func bits(_ value: Int, _ count: Int) {
    for place in 0..<count {
      if free == 0 {
        bytes.append(0)
        free = 8
      }
      bytes[bytes.count - 1] |= UInt8(value >> place & 1) << UInt8(8 - free)
      free -= 1
    }
  }

  mutating func align() { free = 0 }

  mutating func stored(_ text: some Collection<UInt8>, isLast: Bool) {
    bits(isLast ? 1 : 0, 3)
    align()
    bits(text.count | (~text.count & 0xffff) << 16, 32)
    bytes += text
  }

  /// Writes a Huffman code, most significant bit first.
  mutating func code(_ code: (value: Int, length: Int)) {
    for place in (0..<code.length).reversed() { bits(code.value >> place & 1, 1) }
  }

  /// Writes the header of a final block with dynamic Huffman codes. The arrays give each symbol's code length in bits,
  /// or 0 for an unused symbol.
  mutating func dynamicHead(literals: [Int], distances: [Int]) {
    bits(0b101, 3)
    bits(literals.count - 257, 5)
    bits(distances.count - 1, 5)
    // The code lengths 0 to 15 get four-bit codes, and the repeat symbols 16 to 18 are unused.
    bits(19 - 4, 4)
    for symbol in [16, 17, 18, 0, 8, 7, 9, 6, 10, 5, 11, 4, 12, 3, 13, 2, 14, 1, 15] { bits(symbol < 16 ? 4 : 0, 3) }
    for length in literals + distances { code((length, 4)) }
  }

  /// Writes the header of a block with dynamic Huffman codes, randomly using repeat symbols where the code lengths
  /// allow it.
  mutating func dynamicHead(
    literals: [Int], distances: [Int], isLast: Bool, repeats dice: inout some RandomNumberGenerator
  ) {
    bits(isLast ? 0b101 : 0b100, 3)
    bits(literals.count - 257, 5)
    bits(distances.count - 1, 5)
    bits(19 - 4, 4)
    // The code length alphabet has six five-bit codes and 13 four-bit codes.
    let own = (0..<19).map { $0 < 6 ? 5 : 4 }
    for symbol in [16, 17, 18, 0, 8, 7, 9, 6, 10, 5, 11, 4, 12, 3, 13, 2, 14, 1, 15] { bits(own[symbol], 3) }
    let codes = Self.codes(own)
    let lengths = literals + distances
    var place = 0
    while place < lengths.count {
      let length = lengths[place]
      let run = lengths[place...].prefix { $0 == length }.count
      let before = place > 0 && lengths[place - 1] == length
      switch Int.random(in: 0..<4, using: &dice) {
      case 0 where before && run >= 3: place += write(codes[16], min(run, 6), base: 3, extra: 2)
      case 1 where length == 0 && run >= 3: place += write(codes[17], min(run, 10), base: 3, extra: 3)
      case 2 where length == 0 && run >= 11: place += write(codes[18], min(run, 138), base: 11, extra: 7)
      default:
        code(codes[length])
        place += 1
      }
    }
  }

  private mutating func write(_ symbol: (value: Int, length: Int), _ count: Int, base: Int, extra: Int) -> Int {
    code(symbol)
    bits(count - base, extra)
    return count
  }

  /// Returns the canonical Huffman codes for the given code lengths (RFC 1951, section 3.2.2).
  static func codes(_ lengths: [Int]) -> [(value: Int, length: Int)] {
    var codes = [(value: Int, length: Int)](repeating: (0, 0), count: lengths.count)
    var next = 0
    for length in 1...15 {
      for (symbol, own) in lengths.enumerated() where own == length {
        codes[symbol] = (next, length)
        next += 1
      }
      next <<= 1
    }
    return codes
  }

  mutating func trailer(_ text: [UInt8]) {
    align()
    let crc = ~text.reduce(~UInt32(0)) { crc, byte in
      (0..<8).reduce(crc ^ UInt32(byte)) { value, _ in value >> 1 ^ (value & 1 == 1 ? 0xedb8_8320 : 0) }
    }
    bits(Int(crc), 32)
    bits(text.count, 32)
  }
}
