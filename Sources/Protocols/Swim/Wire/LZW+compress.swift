extension LZW {
  /// Compresses `input` to the same bytes as Go's `compress/lzw`. The output starts with a clear code, has another one
  /// whenever the table fills up, and ends with the end code and zero padding to a byte boundary.
  static func compress(_ input: [UInt8]) -> [UInt8] {
    var codes = CodeWriter()
    var words = WordTable()
    codes.write(clear, width: words.width)
    var rest = input[...]
    guard let first = rest.popFirst() else {
      codes.write(end, width: words.width)
      return codes.finish()
    }
    var word = Int(first)
    for byte in rest {
      if let longer = words[word, byte] {
        word = longer
        continue
      }
      codes.write(word, width: words.width)
      if words.takeCode() {
        words[word, byte] = words.newest
      } else {
        codes.write(clear, width: widest)
        words.reset()
      }
      word = Int(byte)
    }
    codes.write(word, width: words.width)
    if !words.takeCode() {
      codes.write(clear, width: widest)
      words.reset()
    }
    codes.write(end, width: words.width)
    return codes.finish()
  }

  private static let widest = 12

  /// A writer that packs variable-width codes into bytes, least significant bit first.
  private struct CodeWriter {
    private var bytes: [UInt8] = []
    private var held: UInt32 = 0
    private var heldBits = 0

    mutating func write(_ code: Int, width: Int) {
      held |= UInt32(code) << UInt32(heldBits)
      heldBits += width
      while heldBits >= 8 {
        bytes.append(UInt8(truncatingIfNeeded: held))
        held >>= 8
        heldBits -= 8
      }
    }

    mutating func finish() -> [UInt8] {
      if heldBits > 0 { bytes.append(UInt8(truncatingIfNeeded: held)) }
      return bytes
    }
  }

  /// The encoder's dictionary, which maps a prefix code and the next byte to a code.
  ///
  /// It is an open-addressing hash table with a load factor of at most 1/4. An entry holds a 20-bit key and a 12-bit
  /// code. Zero marks an empty slot, because no dictionary entry has code 0.
  private struct WordTable {
    private static let places = 1 << 14
    private var entries = [UInt32](repeating: 0, count: places)
    private(set) var width = 9
    private(set) var newest = end

    /// Allocates the next code and increases the code width if needed. Returns false if the codes are exhausted.
    mutating func takeCode() -> Bool {
      newest += 1
      if newest == 1 << width { width += 1 }
      return newest < tableSize - 1
    }

    mutating func reset() {
      entries = [UInt32](repeating: 0, count: Self.places)
      width = 9
      newest = end
    }

    subscript(prefix: Int, last: UInt8) -> Int? {
      get {
        let entry = entries[place(of: prefix, last)]
        return entry == 0 ? nil : Int(entry & 0xfff)
      }
      set { entries[place(of: prefix, last)] = key(prefix, last) << 12 | UInt32(newValue ?? 0) }
    }

    private func key(_ prefix: Int, _ last: UInt8) -> UInt32 { UInt32(prefix) << 8 | UInt32(last) }

    /// Returns the slot that holds the key, or the empty slot where it belongs (linear probing).
    private func place(of prefix: Int, _ last: UInt8) -> Int {
      let key = key(prefix, last)
      var place = Int((key >> 12 ^ key) & UInt32(Self.places - 1))
      while entries[place] != 0, entries[place] >> 12 != key { place = (place + 1) & (Self.places - 1) }
      return place
    }
  }
}
