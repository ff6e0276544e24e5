/// A streaming DEFLATE decompressor (RFC 1951). The input may be split at any byte.
struct Inflater: ~Copyable {
  enum StopReason {
    /// The input is exhausted. Any unconsumed bits remain in the reader's bit buffer.
    case needsInput
    case outputIsFull
    case ended
  }

  private enum State {
    case blockHeader
    case storedLength
    case stored(remaining: Int)
    /// Reading a dynamic block's `HLIT`, `HDIST` and `HCLEN` fields.
    case counts
    /// Reading the code lengths of the "code length code". That Huffman code is used to compress the code lengths that
    /// follow in `lengths`. `read` is the number of lengths read so far.
    case lengthCode(Counts, read: Int)
    /// Reading the code lengths of the literal/length and distance codes. `read` is the number of lengths read so far.
    case lengths(Counts, read: Int)
    /// Decoding the block's literals and matches.
    case symbols
    case ended
  }

  /// The number of codes in each alphabet of a dynamic block, decoded from `HLIT`, `HDIST` and `HCLEN`.
  private struct Counts {
    let literals: Int
    let distances: Int
    let lengths: Int
  }

  /// The Huffman codes of the current block. Their tables are either owned by `memory` or are the fixed tables, which
  /// are never freed.
  struct Codes {
    var literals: PrefixCode
    var distances: PrefixCode
  }

  private let memory = InflateMemory()
  private var state = State.blockHeader
  private var isFinalBlock = false
  private var codes: Codes
  /// The offset in the output buffer where the current stream starts. Matches must not refer to earlier bytes. It is 0
  /// once `slideWindow` has discarded the first bytes of the stream.
  private var start = 0
  /// The offset in the output buffer where the output ends.
  private(set) var end = 0
  /// Whether the most recent block was an empty stored block, the marker of a sync flush: the sender has flushed all
  /// its pending data.
  private(set) var isFlushed = false

  init() {
    codes = Codes(literals: DeflateAlphabets.fixed.literals, distances: DeflateAlphabets.fixed.distances)
  }

  /// The order in which the code lengths for the code length alphabet are transmitted (section 3.2.7).
  private static let lengthOrder: InlineArray<19, UInt8> = [
    16, 17, 18, 0, 8, 7, 9, 6, 10, 5, 11, 4, 12, 3, 13, 2, 14, 1, 15,
  ]

  /// Starts a new stream whose output follows that of the previous stream. Matches in the new stream cannot refer to
  /// the previous stream's output.
  mutating func beginStream() {
    state = .blockHeader
    start = end
    isFlushed = false
  }

  /// Discards all output and starts a new stream.
  mutating func reset() {
    end = 0
    beginStream()
  }

  /// Returns the bytes of the output buffer from `offset` to `end`. They are valid until the next mutating call.
  func output(from offset: Int) -> UnsafeRawBufferPointer {
    UnsafeRawBufferPointer(start: memory.output + offset, count: end - offset)
  }

  /// If the output buffer is full, moves the last 32 KiB of output (the window) to the start of the buffer and discards
  /// all earlier output. Returns the number of bytes by which the window moved, or 0 if the buffer is not full.
  mutating func slideWindow() -> Int {
    guard isFull else { return 0 }
    let shift = end - InflateMemory.windowBytes
    memory.output.copyMemory(from: memory.output + shift, byteCount: InflateMemory.windowBytes)
    start = max(0, start - shift)
    end = InflateMemory.windowBytes
    return shift
  }

  private var isFull: Bool { end >= Self.fullOffset }
  /// The offset at which the output buffer counts as full, because another decoding step might not fit.
  static let fullOffset = InflateMemory.outputBytes - InflateMemory.maxStepBytes

  /// Decompresses until the input is exhausted, the output buffer is full, or the final block has ended.
  mutating func run(_ reader: inout BitReader) throws(InflateError) -> StopReason {
    while true {
      let hadEnoughInput: Bool
      switch state {
      case .ended: return .ended
      case .blockHeader: hadEnoughInput = try beginBlock(&reader)
      case .storedLength: hadEnoughInput = try readStoredLength(&reader)
      case .stored(let remaining):
        if isFull { return .outputIsFull }
        hadEnoughInput = copyStored(remaining, &reader)
      case .counts: hadEnoughInput = try readCounts(&reader)
      case .lengthCode(let counts, let read): hadEnoughInput = try readLengthCode(counts, read, &reader)
      case .lengths(let counts, let read): hadEnoughInput = try readLengths(counts, read, &reader)
      case .symbols:
        switch try Self.decode(codes, memory.output, from: start, &end, &reader) {
        case .needsInput: hadEnoughInput = false
        case .outputIsFull: return .outputIsFull
        case .ended:
          endBlock()
          hadEnoughInput = true
        }
      }
      if !hadEnoughInput { return .needsInput }
    }
  }

  private mutating func endBlock() { state = isFinalBlock ? .ended : .blockHeader }

  // Each of the following state handlers returns false if it ran out of input.

  private mutating func beginBlock(_ reader: inout BitReader) throws(InflateError) -> Bool {
    // The header is `BFINAL` (1 bit) and `BTYPE` (2 bits): 0 is stored, 1 uses fixed codes and 2 dynamic codes.
    guard let header = reader.readBits(3) else { return false }
    isFinalBlock = header & 1 == 1
    isFlushed = false
    switch header >> 1 {
    case 0:
      reader.alignToByte()
      state = .storedLength
    case 1:
      codes = Codes(literals: DeflateAlphabets.fixed.literals, distances: DeflateAlphabets.fixed.distances)
      state = .symbols
    case 2: state = .counts
    default: throw .invalidBlockType
    }
    return true
  }

  private mutating func readStoredLength(_ reader: inout BitReader) throws(InflateError) -> Bool {
    // The low 16 bits are the length (`LEN`), and the high 16 bits are its one's complement (`NLEN`).
    guard let word = reader.readBits(32) else { return false }
    let length = word & 0xffff
    guard length == ~word >> 16 & 0xffff else { throw .storedLengthMismatch }
    state = .stored(remaining: length)
    if length == 0 {
      endBlock()
      isFlushed = true
    }
    return true
  }

  private mutating func copyStored(_ remaining: Int, _ reader: inout BitReader) -> Bool {
    // The destination is valid: it ends at or before `fullOffset`, which is within the output buffer.
    let destination = UnsafeMutableRawBufferPointer(
      start: memory.output + end, count: min(remaining, Self.fullOffset - end))
    let copied = reader.copy(to: destination)
    end += copied
    state = .stored(remaining: remaining - copied)
    if copied == remaining { endBlock() }
    return copied == destination.count
  }

  private mutating func readCounts(_ reader: inout BitReader) throws(InflateError) -> Bool {
    // The fields are `HLIT` (5 bits), `HDIST` (5 bits) and `HCLEN` (4 bits). Each holds a count minus the minimum for
    // that count: 257, 1 and 4, respectively.
    guard let word = reader.readBits(14) else { return false }
    let counts = Counts(literals: word & 31 + 257, distances: word >> 5 & 31 + 1, lengths: word >> 10 + 4)
    guard counts.literals <= DeflateAlphabets.literalCount, counts.distances <= DeflateAlphabets.distanceCount else {
      throw .tooManyCodes
    }
    memory.lengths.update(repeating: 0, count: Self.lengthOrder.count)
    state = .lengthCode(counts, read: 0)
    return true
  }

  private mutating func readLengthCode(
    _ counts: Counts, _ alreadyRead: Int, _ reader: inout BitReader
  ) throws(InflateError) -> Bool {
    var read = alreadyRead
    while read < counts.lengths {
      guard let length = reader.readBits(3) else {
        state = .lengthCode(counts, read: read)
        return false
      }
      memory.lengths[Int(Self.lengthOrder[read])] = UInt8(length)
      read += 1
    }
    // The table for the code length code temporarily uses the memory of the distance table.
    codes.distances = try PrefixCode(
      memory.lengths, Self.lengthOrder.count, DeflateAlphabets.codeLengths, in: memory.distances, sorted: memory.sorted)
    state = .lengths(counts, read: 0)
    return true
  }

  private mutating func readLengths(
    _ counts: Counts, _ alreadyRead: Int, _ reader: inout BitReader
  ) throws(InflateError) -> Bool {
    let total = counts.literals + counts.distances
    let read = try Self.readLengths(memory.lengths, alreadyRead, total, codes.distances, &reader)
    guard read == total else {
      state = .lengths(counts, read: read)
      return false
    }
    // Symbol 256 is the end-of-block symbol.
    guard memory.lengths[256] > 0 else { throw .missingEndOfBlock }
    codes.literals = try PrefixCode(
      memory.lengths, counts.literals, DeflateAlphabets.literals, in: memory.literals, sorted: memory.sorted)
    codes.distances = try PrefixCode(
      memory.lengths + counts.literals, counts.distances, DeflateAlphabets.distances, in: memory.distances,
      sorted: memory.sorted)
    state = .symbols
    return true
  }

  /// Decodes code lengths into `lengths`, starting at index `alreadyRead`. Returns the number read so far, including
  /// `alreadyRead`. The result is less than `total` if the input ran out.
  private static func readLengths(
    _ lengths: UnsafeMutablePointer<UInt8>, _ alreadyRead: Int, _ total: Int, _ code: PrefixCode,
    _ callerReader: inout BitReader
  ) throws(InflateError) -> Int {
    var read = alreadyRead
    var reader = callerReader
    defer { callerReader = reader }
    while read < total {
      // One symbol takes at most 14 bits: a 7-bit code and 7 extra bits.
      if reader.count < 14 { reader.refill() }
      let entry = code.entry(reader.bits)
      let used = Int(entry & 0xff)
      guard used <= reader.count else { return read }
      guard entry & PrefixCode.literal != 0 else { throw .invalidSymbol }
      let symbol = UInt8(truncatingIfNeeded: entry >> 16)
      if symbol < 16 {
        reader.drop(used)
        lengths[read] = symbol
        read += 1
        continue
      }
      // Symbol 16 repeats the previous length, and symbols 17 and 18 repeat a length of zero. The repeat count is a
      // base value plus the value of the extra bits.
      let (base, extra) = symbol == 16 ? (3, 2) : symbol == 17 ? (3, 3) : (11, 7)
      guard used + extra <= reader.count else { return read }
      let count = base + Int(reader.bits >> UInt64(used) & (1 << UInt64(extra) - 1))
      guard read + count <= total, symbol != 16 || read > 0 else { throw .badRepeat }
      (lengths + read).update(repeating: symbol == 16 ? lengths[read - 1] : 0, count: count)
      reader.drop(used + extra)
      read += count
    }
    return read
  }
}
