/// A buffer of received bytes that have not been parsed yet. It is compacted only when more than half has been
/// consumed, so many small messages received together cost no more than the same messages received one by one.
struct WebSocketInputBuffer {
  private(set) var bytes: [UInt8] = []
  private var start = 0

  var isEmpty: Bool { start == bytes.count }

  /// The range of the unconsumed bytes in `bytes`.
  var range: Range<Int> { start..<bytes.count }

  mutating func append(_ more: Span<UInt8>) {
    more.withUnsafeBufferPointer { bytes.append(contentsOf: $0) }  // Guarded by: copied within the call.
  }

  mutating func drop(_ count: Int) {
    start += count
    if start == bytes.count {
      bytes = []
      start = 0
    } else if start > bytes.count / 2 {
      bytes.removeFirst(start)
      start = 0
    }
  }
}
