extension LZW {
  /// Compresses `input`, producing the same bytes as Go's `compress/lzw`. The output starts with a clear code, has
  /// another one whenever the dictionary (`CodeTable`) fills up, and ends with the end code and zero padding to a byte
  /// boundary.
  static func compress(_ input: [UInt8]) -> [UInt8] {
    var codes = CodeWriter()
    var table = CodeTable()
    codes.write(clearCode, width: table.width)
    var rest = input[...]
    guard let first = rest.popFirst() else {
      codes.write(endCode, width: table.width)
      return codes.finish()
    }
    var prefixCode = Int(first)
    for byte in rest {
      if let extendedCode = table[prefixCode, byte] {
        prefixCode = extendedCode
        continue
      }
      codes.write(prefixCode, width: table.width)
      if table.allocateCode() {
        table[prefixCode, byte] = table.lastCode
      } else {
        codes.write(clearCode, width: maxCodeWidth)
        table.reset()
      }
      prefixCode = Int(byte)
    }
    codes.write(prefixCode, width: table.width)
    // The decoder allocates a code after every data code, including the last, which may increase its code width.
    // Allocate one here too, so that the end code is written with the width that the decoder expects.
    if !table.allocateCode() {
      codes.write(clearCode, width: maxCodeWidth)
      table.reset()
    }
    codes.write(endCode, width: table.width)
    return codes.finish()
  }

  private static let maxCodeWidth = 12

  /// A writer that packs variable-width codes into bytes, least significant bit first.
  private struct CodeWriter {
    private var bytes: [UInt8] = []
    private var bitBuffer: UInt32 = 0
    private var bitCount = 0

    mutating func write(_ code: Int, width: Int) {
      bitBuffer |= UInt32(code) << UInt32(bitCount)
      bitCount += width
      while bitCount >= 8 {
        bytes.append(UInt8(truncatingIfNeeded: bitBuffer))
        bitBuffer >>= 8
        bitCount -= 8
      }
    }

    mutating func finish() -> [UInt8] {
      if bitCount > 0 { bytes.append(UInt8(truncatingIfNeeded: bitBuffer)) }
      return bytes
    }
  }

  /// The encoder's dictionary, which maps a prefix code and the next byte to a code.
  ///
  /// It is an open-addressing hash table with a load factor of at most 1/4. An entry holds the key (a 12-bit prefix
  /// code and the byte) in its upper 20 bits, and the code in its lower 12. Zero marks an empty slot, because no
  /// dictionary entry has code 0.
  private struct CodeTable {
    private static let slotCount = 1 << 14
    private var entries = [UInt32](repeating: 0, count: slotCount)
    /// The current code width in bits.
    private(set) var width = 9
    private(set) var lastCode = endCode

    /// Allocates the next code and increases the code width if needed. Returns false if the codes are exhausted.
    mutating func allocateCode() -> Bool {
      lastCode += 1
      if lastCode == 1 << width { width += 1 }
      return lastCode < tableSize - 1
    }

    mutating func reset() {
      entries = [UInt32](repeating: 0, count: Self.slotCount)
      width = 9
      lastCode = endCode
    }

    subscript(prefix: Int, last: UInt8) -> Int? {
      get {
        let entry = entries[slot(of: prefix, last)]
        return entry == 0 ? nil : Int(entry & 0xfff)
      }
      set { entries[slot(of: prefix, last)] = key(prefix, last) << 12 | UInt32(newValue ?? 0) }
    }

    private func key(_ prefix: Int, _ last: UInt8) -> UInt32 { UInt32(prefix) << 8 | UInt32(last) }

    /// Returns the slot that holds the key for `prefix` and `last`, or the empty slot where that key belongs (linear
    /// probing).
    private func slot(of prefix: Int, _ last: UInt8) -> Int {
      let key = key(prefix, last)
      var slot = Int((key >> 12 ^ key) & UInt32(Self.slotCount - 1))
      while entries[slot] != 0, entries[slot] >> 12 != key { slot = (slot + 1) & (Self.slotCount - 1) }
      return slot
    }
  }
}
