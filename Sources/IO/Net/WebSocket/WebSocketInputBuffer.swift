/// A buffer of received bytes that have not been parsed yet. Consumed bytes are removed from the front only when they
/// make up more than half of the buffer. Removing them after every message would take quadratic time when many small
/// messages arrive together.
struct WebSocketInputBuffer {
  private(set) var bytes: [UInt8] = []
  private var readerIndex = 0

  var isEmpty: Bool { readerIndex == bytes.count }

  /// The range of the unconsumed bytes in `bytes`.
  var range: Range<Int> { readerIndex..<bytes.count }

  mutating func append(_ more: Span<UInt8>) {
    more.withUnsafeBufferPointer { bytes.append(contentsOf: $0) }  // The bytes are copied while valid.
  }

  /// Marks the next `count` bytes as consumed.
  mutating func drop(_ count: Int) {
    readerIndex += count
    if readerIndex == bytes.count {
      bytes = []
      readerIndex = 0
    } else if readerIndex > bytes.count / 2 {
      bytes.removeFirst(readerIndex)
      readerIndex = 0
    }
  }
}
