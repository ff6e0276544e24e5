/// The result lines of a shard, retained so that a coordinator can read them again after it reconnects.
///
/// Lines are numbered from 1 in arrival order. A reader can resume at any retained line; the oldest lines may have been
/// discarded.
struct KeptLines {
  /// A group of lines that are appended together and discarded together.
  private struct Piece {
    /// The number of the group's first line.
    let first: Int
    let count: Int
    let parts: [ArraySlice<UInt8>]
    /// The memory footprint in bytes. It includes a fixed overhead per part, so that small parts are not undercounted.
    let weight: Int

    var last: Int { first + count - 1 }
  }

  private var pieces: [Piece] = []
  /// The number of lines ever appended, including discarded lines.
  private(set) var count = 0
  /// The memory footprint of the retained lines, in bytes.
  private(set) var weight = 0

  /// The number of the last discarded line, or 0 if no line was discarded.
  var forgotten: Int { pieces.first.map { $0.first - 1 } ?? count }

  /// - Parameter parts: buffers that together contain exactly `lines` complete lines, at least one.
  mutating func append(_ parts: [ArraySlice<UInt8>], count lines: Int) {
    let piece = Piece(first: count + 1, count: lines, parts: parts, weight: parts.reduce(0) { $0 + $1.capacity + 64 })
    pieces.append(piece)
    count += lines
    weight += piece.weight
  }

  /// Returns the next group of lines after line `number`, and the number of the group's last line. Returns nil if no
  /// lines follow.
  func next(after number: Int) -> (parts: [ArraySlice<UInt8>], last: Int)? {
    guard number < count, let place = place(after: number) else { return nil }
    let piece = pieces[place]
    let skipped = number - piece.first + 1
    guard skipped > 0 else { return (piece.parts, piece.last) }
    var rest = ArraySlice(piece.parts.joined())
    for _ in 0..<skipped { rest = rest.drop { $0 != 0x0a }.dropFirst() }
    return ([rest], piece.last)
  }

  /// Returns the index of the first group that has a line after line `number`.
  private func place(after number: Int) -> Int? {
    var (low, high) = (0, pieces.count)
    while low < high {
      let middle = (low + high) / 2
      if pieces[middle].last <= number { low = middle + 1 } else { high = middle }
    }
    return low < pieces.count ? low : nil
  }

  /// Returns the memory footprint of the groups that end at or before line `number`.
  func weight(through number: Int) -> Int {
    pieces.prefix { $0.last <= number }.reduce(0) { $0 + $1.weight }
  }

  /// Discards the oldest groups until at most `limit` bytes remain. Never discards a line after line `number`.
  mutating func forget(through number: Int, downTo limit: Int) {
    var gone = 0
    while gone < pieces.count, weight > limit, pieces[gone].last <= number {
      weight -= pieces[gone].weight
      gone += 1
    }
    pieces.removeFirst(gone)
  }
}
