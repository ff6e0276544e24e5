/// An array stored in chunks of 65,536 elements. Growing it never copies a full chunk, and only the last chunk has
/// unused capacity. A plain array that doubles would block the event loop while it copies ten million tasks, and would
/// briefly need up to three times their memory.
struct Pieces<Element: Sendable>: Sendable, RandomAccessCollection, MutableCollection {
  private static var bits: Int { 16 }
  private static var size: Int { 1 << bits }

  private var pieces: [[Element]] = []
  private(set) var count = 0

  var startIndex: Int { 0 }
  var endIndex: Int { count }

  /// Traps if `index` is out of bounds.
  subscript(index: Int) -> Element {
    get { pieces[index >> Self.bits][index & (Self.size - 1)] }
    _modify { yield &pieces[index >> Self.bits][index & (Self.size - 1)] }
    set { pieces[index >> Self.bits][index & (Self.size - 1)] = newValue }
  }

  mutating func append(_ element: Element) {
    let piece = count >> Self.bits
    if piece == pieces.count {
      pieces.append([])
      // A small batch needs far less than a whole chunk, but an array that has filled one chunk is likely to keep
      // growing.
      if piece > 0 { pieces[piece].reserveCapacity(Self.size) }
    }
    pieces[piece].append(element)
    count += 1
  }

  /// Removes elements from the end until at most `wanted` remain.
  mutating func shorten(to wanted: Int) {
    guard wanted < count else { return }
    pieces.removeLast(pieces.count - (wanted + Self.size - 1) >> Self.bits)
    if case let rest = wanted & (Self.size - 1), rest > 0 {
      pieces[pieces.count - 1].removeLast(pieces[pieces.count - 1].count - rest)
    }
    count = wanted
  }
}
