/// An in-memory buffer for the end of a journal log, addressed by log offset. The bytes are stored in separate pieces,
/// so that appending or freeing the oldest bytes does not copy the whole buffer, and a large record (even 60 MiB) is
/// stored without a copy.
struct LogPieces {
  private struct Piece {
    let start: Int
    var bytes: [UInt8]
    /// Whether short records may still be appended to this piece.
    var isOpen = true

    var end: Int { start + bytes.count }
  }

  /// The maximum size of a piece that short records share.
  static let pieceBytes = 256 << 10

  /// An append of at least this size becomes a separate piece, without a copy.
  private static let ownPieceBytes = 96 << 10
  /// A lower threshold for a separate piece. It applies if the appended array has little spare capacity and does not
  /// fit in the last piece's capacity.
  private static let ownPieceBytesIfCompact = 8 << 10

  private var pieces: [Piece] = []
  /// The log offset of the first buffered byte.
  private(set) var start: Int
  private(set) var end: Int

  init(from start: Int = 0) {
    self.start = start
    end = start
  }

  mutating func append(_ bytes: [UInt8]) {
    guard !bytes.isEmpty else { return }
    // Access the last piece by index. A local copy would add a reference, and the append would then copy its bytes.
    let last = pieces.count - 1
    let isCompact = bytes.capacity <= bytes.count + bytes.count / 2
    let hasSpace =
      last >= 0 && pieces[last].isOpen && pieces[last].bytes.capacity >= pieces[last].bytes.count + bytes.count
    // Store a large array as its own piece, which avoids a copy. The threshold is lower if keeping the array wastes
    // little capacity (`isCompact`) and copying it would need an allocation (`!hasSpace`).
    if bytes.count >= (isCompact && !hasSpace ? Self.ownPieceBytesIfCompact : Self.ownPieceBytes) {
      pieces.append(Piece(start: end, bytes: bytes, isOpen: false))
    } else if last >= 0, pieces[last].isOpen, pieces[last].bytes.count + bytes.count <= Self.pieceBytes {
      pieces[last].bytes += bytes
    } else {
      pieces.append(Piece(start: end, bytes: bytes))
      // Reserve full capacity only after a shared piece has filled up, so that a small log uses little memory.
      if last >= 0, pieces[last].isOpen { pieces[last + 1].bytes.reserveCapacity(Self.pieceBytes) }
    }
    end += bytes.count
  }

  /// Returns `count` bytes from `offset`, or fewer if the log ends first.
  func read(from offset: Int, count wanted: Int) -> [UInt8] {
    var bytes: [UInt8] = []
    bytes.reserveCapacity(max(0, min(wanted, end - offset)))
    visit(from: offset, count: wanted) { slice, _ in bytes += slice }
    return bytes
  }

  /// Like `read`, but returns slices. Only a piece that can still grow is copied, because a slice of it would make the
  /// next append copy the whole piece.
  func slices(from offset: Int, count: Int) -> [ArraySlice<UInt8>] {
    var slices: [ArraySlice<UInt8>] = []
    visit(from: offset, count: count) { slice, grows in
      slices.append(grows ? slice.withUnsafeBufferPointer { ArraySlice($0) } : slice)
    }
    return slices
  }

  /// Whether all of these ranges are buffered, and are small enough to process on the event loop.
  func isQuick(toRead ranges: [Range<Int>]) -> Bool {
    ranges.allSatisfy { $0.lowerBound >= start }
      && ranges.reduce(0) { $0 + $1.clamped(to: start..<end).count } <= JournalLimits.maxInlineReadBytes
  }

  private func visit(from offset: Int, count: Int, _ body: (ArraySlice<UInt8>, _ grows: Bool) -> Void) {
    var index = piece(of: offset)
    var done = 0
    while index < pieces.count, done < count {
      let slice = pieces[index].bytes.dropFirst(max(0, offset + done - pieces[index].start)).prefix(count - done)
      body(slice, index == pieces.count - 1 && pieces[index].isOpen)
      index = index + 1
      done = done + slice.count
    }
  }

  /// Removes all bytes from `offset` on. The offset may precede the buffered bytes.
  mutating func truncate(at offset: Int) {
    guard offset < end else { return }
    pieces.removeAll { $0.start >= offset }
    if let last = pieces.indices.last, pieces[last].end > offset {
      pieces[last].bytes.removeSubrange((offset - pieces[last].start)...)
    }
    start = min(start, offset)
    end = offset
  }

  /// Frees the bytes before `offset`. A large piece that spans the offset is retained until only a small part of it is
  /// still needed.
  mutating func discard(before offset: Int) {
    pieces.removeFirst(pieces.prefix { $0.end <= offset }.count)
    if let first = pieces.first, first.start < offset, first.end - offset <= Self.pieceBytes {
      pieces[0] = Piece(start: offset, bytes: Array(first.bytes[(offset - first.start)...]))
    }
    start = pieces.first?.start ?? end
  }

  /// Returns the index of the piece that contains `offset`, by binary search.
  private func piece(of offset: Int) -> Int {
    var low = 0
    var high = pieces.count
    while low < high {
      let middle = (low + high) / 2
      if pieces[middle].start <= offset { low = middle + 1 } else { high = middle }
    }
    return max(0, low - 1)
  }
}
