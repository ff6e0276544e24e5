/// The working memory of an `Inflater`: the output buffer, the current block's Huffman tables, and scratch space for
/// building them. It is a single allocation, and a short stream touches only a few of its pages.
///
/// The memory is not cleared between streams. That is safe because no match can reach back before the start of its own
/// stream, and no table is read before it is built.
struct InflateMemory: ~Copyable {
  static let outputBytes = 64 << 10
  /// The size of the sliding window, which is the maximum match distance (RFC 1951, section 3.2.5).
  static let windowBytes = 32 << 10
  /// The maximum number of bytes that one iteration of the decoding loop writes: three literals, the longest match (258
  /// bytes), and up to 16 bytes past the match's end, because matches are copied in whole words.
  static let maxStepBytes = 3 + 258 + 16

  // All these pointers point into one allocation, which this value owns and frees in `deinit`.
  /// The output buffer of `outputBytes` bytes, which also serves as the sliding window.
  let output: UnsafeMutableRawPointer
  /// The lookup table of the literal/length code.
  let literals: UnsafeMutablePointer<UInt32>
  /// The lookup table of the distance code.
  let distances: UnsafeMutablePointer<UInt32>
  /// Scratch space in which the symbols are sorted by code length while a table is built.
  let sorted: UnsafeMutablePointer<UInt16>
  /// The current block's code lengths: the literal/length codes first, then the distance codes.
  let lengths: UnsafeMutablePointer<UInt8>

  init() {
    let entries = (DeflateAlphabets.literals.capacity, DeflateAlphabets.distances.capacity)
    // This is enough for 288 literal/length symbols and 32 distance symbols.
    let symbols = 320
    // A table entry takes 4 bytes. A symbol takes 3: two in `sorted` and one in `lengths`.
    output = .allocate(byteCount: Self.outputBytes + 4 * (entries.0 + entries.1) + 3 * symbols, alignment: 64)
    literals = (output + Self.outputBytes).bindMemory(to: UInt32.self, capacity: entries.0 + entries.1)
    distances = literals + entries.0
    sorted = UnsafeMutableRawPointer(distances + entries.1).bindMemory(to: UInt16.self, capacity: symbols)
    lengths = UnsafeMutableRawPointer(sorted + symbols).bindMemory(to: UInt8.self, capacity: symbols)
  }

  deinit { output.deallocate() }
}
