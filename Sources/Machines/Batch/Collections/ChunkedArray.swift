/// An array stored in chunks of 65,536 elements. Growing it never copies a full chunk, and only the last chunk has
/// unused capacity. A plain array that doubles would block the event loop while it copies ten million tasks, and would
/// briefly need up to three times their memory.
struct ChunkedArray<Element: Sendable>: Sendable, RandomAccessCollection, MutableCollection {
  private static var chunkBits: Int { 16 }
  private static var chunkSize: Int { 1 << chunkBits }

  private var chunks: [[Element]] = []
  private(set) var count = 0

  var startIndex: Int { 0 }
  var endIndex: Int { count }

  /// Traps if `index` is out of bounds.
  subscript(index: Int) -> Element {
    get { chunks[index >> Self.chunkBits][index & (Self.chunkSize - 1)] }
    _modify { yield &chunks[index >> Self.chunkBits][index & (Self.chunkSize - 1)] }
    set { chunks[index >> Self.chunkBits][index & (Self.chunkSize - 1)] = newValue }
  }

  mutating func append(_ element: Element) {
    let chunk = count >> Self.chunkBits
    if chunk == chunks.count {
      chunks.append([])
      // A small batch needs far less than a whole chunk, but an array that has filled one chunk is likely to keep
      // growing.
      if chunk > 0 { chunks[chunk].reserveCapacity(Self.chunkSize) }
    }
    chunks[chunk].append(element)
    count += 1
  }

  /// Removes elements from the end until at most `newCount` remain.
  mutating func truncate(to newCount: Int) {
    guard newCount < count else { return }
    // Keep `newCount / chunkSize` chunks, rounded up.
    chunks.removeLast(chunks.count - (newCount + Self.chunkSize - 1) >> Self.chunkBits)
    if case let remainder = newCount & (Self.chunkSize - 1), remainder > 0 {
      chunks[chunks.count - 1].removeLast(chunks[chunks.count - 1].count - remainder)
    }
    count = newCount
  }
}
