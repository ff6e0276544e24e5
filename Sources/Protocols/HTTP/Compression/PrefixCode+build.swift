extension PrefixCode {
  /// The symbols of a code, and how large a table of it may be.
  struct Alphabet {
    /// The entry of each symbol without its code: the extra bits are counted in bits 0-7.
    /// Guarded by: it lives as long as the process.
    let symbols: UnsafePointer<UInt32>
    let count: Int
    let rootBits: Int

    init(_ symbols: [UInt32], rootBits: Int) {
      let copy = UnsafeMutablePointer<UInt32>.allocate(capacity: symbols.count)
      copy.initialize(from: symbols, count: symbols.count)
      (self.symbols, count, self.rootBits) = (UnsafePointer(copy), symbols.count, rootBits)
    }

    /// Entries of the largest table. A further table of n bits holds more than n codes, since it is full: no more than
    /// 2^n / (n + 1) entries go with each, and n is largest for the longest codes.
    var capacity: Int {
      let further = PrefixCode.mostBits - rootBits
      return 1 << rootBits + count * (1 << further) / (further + 1)
    }
  }

  /// Makes the code of these lengths, 0 for a symbol without one.
  ///
  /// - Parameters:
  ///   - table: with room for the alphabet's capacity.
  ///   - sorted: with room for as many symbols as there are lengths.
  init(
    _ lengths: UnsafePointer<UInt8>, _ count: Int, _ alphabet: Alphabet, in table: UnsafeMutablePointer<UInt32>,
    sorted: UnsafeMutablePointer<UInt16>
  ) throws(InflateFlaw) {
    precondition(count <= alphabet.count)
    var counts = InlineArray<16, Int>(repeating: 0)
    Self.forEachCode(lengths, count) { _, length in counts[length] += 1 }
    var longest = Self.mostBits
    while longest > 0, counts[longest] == 0 { longest -= 1 }
    let isFull = try Self.isFull(counts)
    // A code of one symbol alone may have one bit and leave the other unused, and there may be no code at all.
    guard isFull || longest <= 1 else { throw .badCode }
    rootBits = max(1, min(alphabet.rootBits, longest))
    entries = UnsafePointer(table)
    if !isFull { table.update(repeating: Self.exception | 1 << 8 | 1, count: 2) }
    if longest == 0 { return }
    var builder = Builder(table, alphabet, sorted: sorted, counts: counts, longest: longest, rootBits: rootBits)
    builder.sort(lengths, count)
    builder.fillRoot()
    if longest > rootBits { builder.fillFurtherTables() }
  }

  /// Most texts use few of the symbols, and their codes stand together.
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

  private static func isFull(_ counts: InlineArray<16, Int>) throws(InflateFlaw) -> Bool {
    var room = 1
    for length in 1...mostBits {
      room = room << 1 - counts[length]
      guard room >= 0 else { throw .badCode }
    }
    return room == 0
  }

  /// Fills a table in the order of the codes, which are counted up with their first bit lowest.
  ///
  /// Guarded by: the pointers are the caller's, and valid until its call returns. Each code's place lies within the
  /// table, since the lengths were found to make a prefix code.
  private struct Builder {
    private let table: UnsafeMutablePointer<UInt32>
    private let symbols: UnsafePointer<UInt32>
    private let sorted: UnsafeMutablePointer<UInt16>
    private let capacity: Int
    private let longest: Int
    private let rootBits: Int
    private let counts: InlineArray<16, Int>
    private var code = 0
    /// The next symbol among the sorted ones.
    private var next = 0

    init(
      _ table: UnsafeMutablePointer<UInt32>, _ alphabet: Alphabet, sorted: UnsafeMutablePointer<UInt16>,
      counts: InlineArray<16, Int>, longest: Int, rootBits: Int
    ) {
      (self.table, symbols, self.sorted, capacity) = (table, alphabet.symbols, sorted, alphabet.capacity)
      (self.counts, self.longest, self.rootBits) = (counts, longest, rootBits)
    }

    /// The symbols that have codes, by the length of these.
    func sort(_ lengths: UnsafePointer<UInt8>, _ count: Int) {
      var places = InlineArray<16, Int>(repeating: 0)
      for length in 2...PrefixCode.mostBits { places[length] = places[length - 1] + counts[length - 1] }
      PrefixCode.forEachCode(lengths, count) { symbol, length in
        sorted[places[length]] = UInt16(truncatingIfNeeded: symbol)
        places[length] += 1
      }
    }

    private mutating func takeEntry(_ length: Int) -> UInt32 {
      let symbol = symbols[Int(sorted[next])]
      next &+= 1
      return symbol &+ UInt32(truncatingIfNeeded: length &<< 8 | length)
    }

    /// To the next code among those of `size` places.
    @inline(__always) private mutating func countUp(_ size: Int) {
      let free = ~code & (size &- 1)
      guard free != 0 else { return }
      let bit = 1 &<< (Int.bitWidth &- 1 &- free.leadingZeroBitCount)
      code = code & (bit &- 1) | bit
    }

    /// A table for codes of up to n bits is that for n - 1 bits twice, with the codes of n bits where none was yet.
    mutating func fillRoot() {
      var size = 2
      for length in 1...rootBits {
        for _ in 0..<counts[length] {
          table[code] = takeEntry(length)
          countUp(size)
        }
        guard length < rootBits else { break }
        (table + size).update(from: table, count: size)
        size &<<= 1
      }
    }

    /// Codes that begin alike stand one behind the other, and fill their table.
    mutating func fillFurtherTables() {
      let rootSize = 1 << rootBits
      var (prefix, start, bits, end) = (-1, 0, 0, rootSize)
      for length in rootBits + 1...longest {
        for done in 0..<counts[length] {
          if code & (rootSize - 1) != prefix {
            prefix = code & (rootSize - 1)
            (start, bits) = (end, furtherBits(length, left: counts[length] - done))
            end = start + 1 << bits
            precondition(end <= capacity)
            table[prefix] =
              PrefixCode.exception | PrefixCode.furtherTable | UInt32(start) << 16 | UInt32(bits) << 8
              | UInt32(rootBits)
          }
          let entry = takeEntry(length)
          var place = start + code >> rootBits
          while place < end {
            table[place] = entry
            place += 1 << (length - rootBits)
          }
          countUp(1 << length)
        }
      }
    }

    /// How many bits the table needs that begins with a code of this length, of which so many are left.
    private func furtherBits(_ length: Int, left: Int) -> Int {
      var (bits, room) = (length - rootBits, 1 << (length - rootBits) - left)
      while room > 0, bits + rootBits < longest {
        bits += 1
        room = room << 1 - counts[bits + rootBits]
      }
      return bits
    }
  }
}
