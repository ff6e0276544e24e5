/// The construction of a Huffman code's lookup table: a root table that is indexed by the first `rootBits` input bits,
/// and subtables for longer codes.
///
/// In an entry, bits 0-7 count all input bits that the symbol consumes: its code and any extra bits. Bits 8-11 count
/// the code alone, so that the decoder can find the extra bits. The flag `exception` marks an entry that is not a
/// literal, length or distance. `PrefixCode` has the whole layout.
extension PrefixCode {
  /// The symbols of a Huffman code and the size parameters of its lookup table.
  struct Alphabet {
    /// A partial table entry for each symbol. Bits 0-7 hold only the number of extra bits; `Builder` adds the code
    /// length. The array is never freed, so it lives as long as the process.
    let symbols: UnsafePointer<UInt32>
    let count: Int
    /// The maximum number of input bits that index the root table.
    let rootBits: Int

    init(_ symbols: [UInt32], rootBits: Int) {
      let copy = UnsafeMutablePointer<UInt32>.allocate(capacity: symbols.count)
      copy.initialize(from: symbols, count: symbols.count)
      self.symbols = UnsafePointer(copy)
      count = symbols.count
      self.rootBits = rootBits
    }

    /// An upper bound on the number of table entries, including subtables.
    ///
    /// A subtable with n index bits has 2^n entries. It holds at least n + 1 codes, because only a complete Huffman
    /// code (one with no unused bit pattern) has subtables. Each symbol thus needs at most 2^n / (n + 1) subtable
    /// entries. That ratio grows with n, so the bound uses the largest possible n.
    var capacity: Int {
      let subtableBits = PrefixCode.maxBits - rootBits
      return 1 << rootBits + count * (1 << subtableBits) / (subtableBits + 1)
    }
  }

  /// Builds the lookup table for the canonical Huffman code with the given code lengths.
  ///
  /// - Parameters:
  ///   - lengths: the code length of each of the first `count` symbols of `alphabet`, or 0 for an unused symbol.
  ///   - table: the storage for the table, with at least `alphabet.capacity` entries.
  ///   - sorted: scratch space for `count` symbols.
  init(
    _ lengths: UnsafePointer<UInt8>, _ count: Int, _ alphabet: Alphabet, in table: UnsafeMutablePointer<UInt32>,
    sorted: UnsafeMutablePointer<UInt16>
  ) throws(InflateError) {
    precondition(count <= alphabet.count)
    var counts = InlineArray<16, Int>(repeating: 0)
    Self.forEachCode(lengths, count) { _, length in counts[length] += 1 }
    var maxLength = Self.maxBits
    while maxLength > 0, counts[maxLength] == 0 { maxLength -= 1 }
    let isComplete = try Self.isComplete(counts)
    // An incomplete code is allowed only if it is a single one-bit code or has no codes at all.
    guard isComplete || maxLength <= 1 else { throw .badCode }
    rootBits = max(1, min(alphabet.rootBits, maxLength))
    entries = UnsafePointer(table)
    // The root table of an incomplete code has two entries, and at least one stays unused. Both are first marked as
    // invalid one-bit codes.
    if !isComplete { table.update(repeating: Self.exception | 1 << 8 | 1, count: 2) }
    if maxLength == 0 { return }
    var builder = Builder(table, alphabet, sorted: sorted, counts: counts, maxLength: maxLength, rootBits: rootBits)
    builder.sort(lengths, count)
    builder.fillRoot()
    if maxLength > rootBits { builder.fillSubtables() }
  }

  /// Calls `body` for each symbol whose code length is not 0. Unused symbols are skipped eight at a time, because
  /// typical data leaves long runs of symbols unused.
  @inline(__always) private static func forEachCode(
    _ lengths: UnsafePointer<UInt8>, _ count: Int, _ body: (_ symbol: Int, _ length: Int) -> Void
  ) {
    var symbol = 0
    while symbol < count {
      if count - symbol >= 8, UnsafeRawPointer(lengths + symbol).loadUnaligned(as: UInt64.self) == 0 {
        symbol += 8
        continue
      }
      if lengths[symbol] > 0 { body(symbol, Int(lengths[symbol])) }
      symbol += 1
    }
  }

  /// Returns whether a Huffman code is complete, that is, leaves no bit pattern unused. `counts[n]` is the number of
  /// n-bit codes. Throws if there are more codes than bit patterns (the code is over-subscribed).
  private static func isComplete(_ counts: InlineArray<16, Int>) throws(InflateError) -> Bool {
    var unusedCodes = 1
    for length in 1...maxBits {
      unusedCodes = unusedCodes << 1 - counts[length]
      guard unusedCodes >= 0 else { throw .badCode }
    }
    return unusedCodes == 0
  }

  /// Fills a lookup table in canonical code order. The current code is kept bit-reversed, because DEFLATE input is read
  /// least significant bit first.
  ///
  /// The pointers are borrowed from `PrefixCode.init` and are valid until it returns. That initializer has verified
  /// that the lengths form a prefix code, so every index is within the table.
  private struct Builder {
    private let table: UnsafeMutablePointer<UInt32>
    private let symbols: UnsafePointer<UInt32>
    private let sorted: UnsafeMutablePointer<UInt16>
    private let capacity: Int
    private let maxLength: Int
    private let rootBits: Int
    /// The number of codes of each length, indexed by length.
    private let counts: InlineArray<16, Int>
    /// The code of the next symbol, bit-reversed.
    private var code = 0
    /// The index in `sorted` of the next symbol.
    private var next = 0

    init(
      _ table: UnsafeMutablePointer<UInt32>, _ alphabet: Alphabet, sorted: UnsafeMutablePointer<UInt16>,
      counts: InlineArray<16, Int>, maxLength: Int, rootBits: Int
    ) {
      self.table = table
      symbols = alphabet.symbols
      self.sorted = sorted
      capacity = alphabet.capacity
      self.counts = counts
      self.maxLength = maxLength
      self.rootBits = rootBits
    }

    /// Writes the symbols that have codes to `sorted`, ordered by code length (a counting sort).
    func sort(_ lengths: UnsafePointer<UInt8>, _ count: Int) {
      var offsets = InlineArray<16, Int>(repeating: 0)
      for length in 2...PrefixCode.maxBits { offsets[length] = offsets[length - 1] + counts[length - 1] }
      PrefixCode.forEachCode(lengths, count) { symbol, length in
        sorted[offsets[length]] = UInt16(truncatingIfNeeded: symbol)
        offsets[length] += 1
      }
    }

    /// Returns the table entry of the next symbol in `sorted`, with the code length added to both bit counts.
    private mutating func nextEntry(_ length: Int) -> UInt32 {
      let symbol = symbols[Int(sorted[next])]
      next &+= 1
      return symbol &+ UInt32(truncatingIfNeeded: length &<< 8 | length)
    }

    /// Increments the bit-reversed `code`. `size` is 2^n for a code length of n bits.
    @inline(__always) private mutating func incrementCode(_ size: Int) {
      // In reversed order, adding 1 sets the highest zero bit and clears all bits above it.
      let free = ~code & (size &- 1)
      guard free != 0 else { return }
      let bit = 1 &<< (Int.bitWidth &- 1 &- free.leadingZeroBitCount)
      code = code & (bit &- 1) | bit
    }

    /// Fills the root table by repeated doubling. For each length n, the table built so far is duplicated to 2^n
    /// entries, and the n-bit codes are then written to the entries that are still unused.
    mutating func fillRoot() {
      var size = 2
      for length in 1...rootBits {
        for _ in 0..<counts[length] {
          table[code] = nextEntry(length)
          incrementCode(size)
        }
        guard length < rootBits else { break }
        (table + size).update(from: table, count: size)
        size &<<= 1
      }
    }

    /// Fills the subtables for codes longer than `rootBits`. Codes with the same root prefix are consecutive and fill
    /// one subtable completely.
    mutating func fillSubtables() {
      let rootSize = 1 << rootBits
      var prefix = -1
      var start = 0
      var bits = 0
      var end = rootSize
      for length in rootBits + 1...maxLength {
        for done in 0..<counts[length] {
          if code & (rootSize - 1) != prefix {
            prefix = code & (rootSize - 1)
            start = end
            bits = subtableBits(length, remaining: counts[length] - done)
            end = start + 1 << bits
            precondition(end <= capacity)
            table[prefix] =
              PrefixCode.exception | PrefixCode.subtable | UInt32(start) << 16 | UInt32(bits) << 8
              | UInt32(rootBits)
          }
          let entry = nextEntry(length)
          var index = start + code >> rootBits
          while index < end {
            table[index] = entry
            index += 1 << (length - rootBits)
          }
          incrementCode(1 << length)
        }
      }
    }

    /// Returns the number of index bits for a new subtable whose first code has `length` bits. `remaining` is the
    /// number of codes of that length that are not in the table yet, including that first code.
    private func subtableBits(_ length: Int, remaining: Int) -> Int {
      var bits = length - rootBits
      var unusedCodes = 1 << (length - rootBits) - remaining
      while unusedCodes > 0, bits + rootBits < maxLength {
        bits += 1
        unusedCodes = unusedCodes << 1 - counts[bits + rootBits]
      }
      return bits
    }
  }
}
