/// The LZW variant that memberlist uses for compression: 8-bit literals and codes of 9 to 12 bits, packed least
/// significant bit first. Code 256 clears the dictionary, and code 257 ends the data. As in GIF, the code width grows
/// when the next code no longer fits. (TIFF's variant widens one code earlier.)
enum LZW {
  static let clearCode = 256
  static let endCode = 257
  static let tableSize = 4096

  /// Decompresses `input`.
  ///
  /// - Parameter limit: the maximum output size in bytes. Exceeding it throws `.tooLarge`.
  static func decompress(_ input: [UInt8], limit: Int) throws(WireError) -> [UInt8] {
    var output: [UInt8] = []
    var codes = CodeReader(input: input)
    var table = Table()
    while true {
      guard let code = codes.next(width: table.width) else { throw WireError(.badCompression, at: input.count) }
      if code == clearCode {
        table.reset()
      } else if code == endCode {
        return output
      } else {
        guard table.append(code, to: &output) else { throw WireError(.badCompression, at: codes.offset) }
        guard output.count <= limit else { throw WireError(.tooLarge, at: codes.offset) }
      }
    }
  }

  /// A reader that unpacks variable-width codes, least significant bit first.
  private struct CodeReader {
    let input: [UInt8]
    var offset = 0
    private var bitBuffer: UInt32 = 0
    private var bitCount = 0

    init(input: [UInt8]) { self.input = input }

    mutating func next(width: Int) -> Int? {
      while bitCount < width {
        guard offset < input.count else { return nil }
        bitBuffer |= UInt32(input[offset]) << UInt32(bitCount)
        bitCount += 8
        offset += 1
      }
      defer {
        bitBuffer >>= UInt32(width)
        bitCount -= width
      }
      return Int(bitBuffer & (1 << UInt32(width) - 1))
    }
  }

  /// The decoder's dictionary, which maps a code to a byte string. An entry stores the string's length, its last byte,
  /// and the code of the prefix before that byte.
  private struct Table {
    /// The current code width in bits.
    private(set) var width = 9
    /// The code that the next `append` defines. It starts one below the first free code, 258, because the first
    /// `append` after a reset has no previous code to extend and defines nothing.
    private var nextCode = 257
    /// One past the highest code that is defined.
    private var definedEnd = 258
    /// The code that was decoded last; nil after a reset and while the dictionary is full.
    private var previousCode: Int?
    private var prefixes = [UInt16](repeating: 0, count: tableSize)
    private var suffixes = [UInt8](repeating: 0, count: tableSize)
    private var lengths = [Int](repeating: 1, count: tableSize)

    init() { for literal in 0..<256 { suffixes[literal] = UInt8(literal) } }

    mutating func reset() {
      width = 9
      nextCode = 257
      definedEnd = 258
      previousCode = nil
    }

    /// Appends the bytes of `code` to `output` and extends the dictionary. Returns false if the code is invalid.
    mutating func append(_ code: Int, to output: inout [UInt8]) -> Bool {
      if code < 256 || code < definedEnd {
        if let previousCode { define(previousCode, last: firstByte(of: code)) }
      } else if code == nextCode, let previousCode {
        // The encoder used the entry that is only now being defined. That entry is the previous code's string, extended
        // by the first byte of that same string.
        define(previousCode, last: firstByte(of: previousCode))
      } else {
        return false
      }
      write(code, to: &output)
      previousCode = code
      nextCode += 1
      if nextCode == 1 << width {
        if width == 12 {
          // The dictionary is full, so no entries are added until the next clear code.
          previousCode = nil
          nextCode -= 1
        } else {
          width += 1
        }
      }
      return true
    }

    private mutating func define(_ prefix: Int, last: UInt8) {
      prefixes[nextCode] = UInt16(prefix)
      suffixes[nextCode] = last
      lengths[nextCode] = lengths[prefix] + 1
      definedEnd = nextCode + 1
    }

    private func firstByte(of code: Int) -> UInt8 {
      var code = code
      while code >= 256 { code = Int(prefixes[code]) }
      return UInt8(code)
    }

    private func write(_ code: Int, to output: inout [UInt8]) {
      let length = code < 256 ? 1 : lengths[code]
      output.append(contentsOf: repeatElement(0, count: length))
      var code = code
      var offset = output.count - 1
      while code >= 256 {
        output[offset] = suffixes[code]
        code = Int(prefixes[code])
        offset -= 1
      }
      output[offset] = UInt8(code)
    }
  }
}
