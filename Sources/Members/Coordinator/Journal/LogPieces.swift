/// The bytes of a log from some place on, in pieces: neither growing nor letting go of the oldest copies what is there,
/// and a record of 60 MiB is taken as it comes.
struct LogPieces {
  private struct Piece {
    let start: Int
    var bytes: [UInt8]
    /// Whether short records are still appended to it.
    var isOpen = true

    var end: Int { start + bytes.count }
  }

  /// Short records share a piece of up to so many bytes.
  static let pieceBytes = 256 << 10

  /// Records of so many bytes are a piece of their own, and are never copied.
  private static let ownPieceBytes = 96 << 10
  /// The same for records whose buffer has little spare capacity.
  private static let ownFittedPieceBytes = 8 << 10

  private var pieces: [Piece] = []
  /// The offset in the log of the first byte that is here.
  private(set) var start: Int
  private(set) var end: Int

  init(from start: Int = 0) { (self.start, end) = (start, start) }

  mutating func append(_ bytes: [UInt8]) {
    guard !bytes.isEmpty else { return }
    // By its place: a copy of the last piece would be a second owner, and cost a copy of its bytes.
    let last = pieces.count - 1
    let isFitted = bytes.capacity <= bytes.count + bytes.count / 2
    let hasSpace =
      last >= 0 && pieces[last].isOpen && pieces[last].bytes.capacity >= pieces[last].bytes.count + bytes.count
    if bytes.count >= (isFitted && !hasSpace ? Self.ownFittedPieceBytes : Self.ownPieceBytes) {
      pieces.append(Piece(start: end, bytes: bytes, isOpen: false))
    } else if last >= 0, pieces[last].isOpen, pieces[last].bytes.count + bytes.count <= Self.pieceBytes {
      pieces[last].bytes += bytes
    } else {
      pieces.append(Piece(start: end, bytes: bytes))
      // A small log stays small.
      if last >= 0, pieces[last].isOpen { pieces[last + 1].bytes.reserveCapacity(Self.pieceBytes) }
    }
    end += bytes.count
  }

  /// Up to `count` bytes, fewer only where the log ends.
  func read(from offset: Int, count wanted: Int) -> [UInt8] {
    var bytes: [UInt8] = []
    bytes.reserveCapacity(max(0, min(wanted, end - offset)))
    visit(from: offset, count: wanted) { slice, _ in bytes += slice }
    return bytes
  }

  /// The same in slices. Only a piece that still grows is copied: a slice would make its next append copy all of it.
  func slices(from offset: Int, count: Int) -> [ArraySlice<UInt8>] {
    var slices: [ArraySlice<UInt8>] = []
    visit(from: offset, count: count) { slice, grows in
      slices.append(grows ? slice.withUnsafeBufferPointer { ArraySlice($0) } : slice)
    }
    return slices
  }

  /// Whether all of these ranges are here, and so short that the event loop may search them itself.
  func isQuick(toRead ranges: [Range<Int>]) -> Bool {
    ranges.allSatisfy { $0.lowerBound >= start }
      && ranges.reduce(0) { $0 + $1.clamped(to: start..<end).count } <= JournalLimits.lookedAtOnce
  }

  private func visit(from offset: Int, count: Int, _ body: (ArraySlice<UInt8>, _ grows: Bool) -> Void) {
    var (index, done) = (piece(of: offset), 0)
    while index < pieces.count, done < count {
      let slice = pieces[index].bytes.dropFirst(max(0, offset + done - pieces[index].start)).prefix(count - done)
      body(slice, index == pieces.count - 1 && pieces[index].isOpen)
      (index, done) = (index + 1, done + slice.count)
    }
  }

  /// Takes away what stands behind an offset, which may lie before all that is here.
  mutating func cut(at offset: Int) {
    guard offset < end else { return }
    pieces.removeAll { $0.start >= offset }
    if let last = pieces.indices.last, pieces[last].end > offset {
      pieces[last].bytes.removeSubrange((offset - pieces[last].start)...)
    }
    (start, end) = (min(start, offset), offset)
  }

  /// Lets go of what stands before an offset, or of most of it: a long piece goes once little of it is still wanted.
  mutating func forget(before offset: Int) {
    pieces.removeFirst(pieces.prefix { $0.end <= offset }.count)
    if let first = pieces.first, first.start < offset, first.end - offset <= Self.pieceBytes {
      pieces[0] = Piece(start: offset, bytes: Array(first.bytes[(offset - first.start)...]))
    }
    start = pieces.first?.start ?? end
  }

  private func piece(of offset: Int) -> Int {
    var (low, high) = (0, pieces.count)
    while low < high {
      let middle = (low + high) / 2
      if pieces[middle].start <= offset { low = middle + 1 } else { high = middle }
    }
    return max(0, low - 1)
  }
}
