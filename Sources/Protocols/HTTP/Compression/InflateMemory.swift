/// What an inflater works in: the text that it has decoded, the tables of the present block's codes, and what these are
/// made from. One piece of memory, of which the system gives a small text only the first pages.
///
/// It is not cleared from one stream to the next: no copy reaches further back than its own stream's beginning, and no
/// code is looked up before its table is made.
struct InflateMemory: ~Copyable {
  static let textBytes = 64 << 10
  /// The furthest copy: RFC 1951, section 3.2.5.
  static let historyBytes = 32 << 10
  /// What one step of decoding may write: three literals, the longest copy, and what a copy by words writes too much.
  static let stepBytes = 3 + 258 + 16

  // All of them lie in one block of memory, which this value owns and frees at its end.
  /// `textBytes` long.
  let text: UnsafeMutableRawPointer
  let literals: UnsafeMutablePointer<UInt32>
  let distances: UnsafeMutablePointer<UInt32>
  let sorted: UnsafeMutablePointer<UInt16>
  /// Of a block's codes, literals first.
  let lengths: UnsafeMutablePointer<UInt8>

  init() {
    let entries = (DeflateAlphabets.literals.capacity, DeflateAlphabets.distances.capacity)
    let symbols = 320
    text = .allocate(byteCount: Self.textBytes + 4 * (entries.0 + entries.1) + 3 * symbols, alignment: 64)
    literals = (text + Self.textBytes).bindMemory(to: UInt32.self, capacity: entries.0 + entries.1)
    distances = literals + entries.0
    sorted = UnsafeMutableRawPointer(distances + entries.1).bindMemory(to: UInt16.self, capacity: symbols)
    lengths = UnsafeMutableRawPointer(sorted + symbols).bindMemory(to: UInt8.self, capacity: symbols)
  }

  deinit { text.deallocate() }
}
