/// The result lines of a shard, retained so that a coordinator can read them again after it reconnects.
///
/// Lines are numbered from 1 in arrival order. A reader can resume at any retained line; the oldest lines may have been
/// discarded.
struct RetainedLines {
  /// A group of lines that are appended together and discarded together.
  private struct Chunk {
    /// The number of the group's first line.
    let first: Int
    let count: Int
    let parts: [ArraySlice<UInt8>]
    /// The memory footprint in bytes. It includes a fixed overhead per part, so that small parts are not undercounted.
    let footprint: Int

    var last: Int { first + count - 1 }
  }

  private var chunks: [Chunk] = []
  /// The number of lines ever appended, including discarded lines.
  private(set) var count = 0
  /// The memory footprint of the retained lines, in bytes.
  private(set) var footprint = 0

  /// The number of the last discarded line, or 0 if no line was discarded.
  var lastDiscardedLine: Int { chunks.first.map { $0.first - 1 } ?? count }

  /// - Parameter parts: buffers that together contain exactly `lines` complete lines, at least one.
  mutating func append(_ parts: [ArraySlice<UInt8>], count lines: Int) {
    let chunk = Chunk(
      first: count + 1, count: lines, parts: parts, footprint: parts.reduce(0) { $0 + $1.capacity + 64 })
    chunks.append(chunk)
    count += lines
    footprint += chunk.footprint
  }

  /// Returns the next group of lines after line `number`, and the number of the group's last line. Returns nil if no
  /// lines follow.
  func next(after number: Int) -> (parts: [ArraySlice<UInt8>], last: Int)? {
    guard number < count, let index = chunkIndex(after: number) else { return nil }
    let chunk = chunks[index]
    let skipped = number - chunk.first + 1
    // If the reader resumes in the middle of a group, the lines that it already has are cut off.
    guard skipped > 0 else { return (chunk.parts, chunk.last) }
    var remaining = ArraySlice(chunk.parts.joined())
    for _ in 0..<skipped { remaining = remaining.drop { $0 != 0x0a }.dropFirst() }
    return ([remaining], chunk.last)
  }

  /// Returns the index of the first group that has a line after line `number`.
  private func chunkIndex(after number: Int) -> Int? {
    var low = 0
    var high = chunks.count
    while low < high {
      let middle = (low + high) / 2
      if chunks[middle].last <= number { low = middle + 1 } else { high = middle }
    }
    return low < chunks.count ? low : nil
  }

  /// Returns the memory footprint of the groups that end at or before line `number`.
  func footprint(through number: Int) -> Int {
    chunks.prefix { $0.last <= number }.reduce(0) { $0 + $1.footprint }
  }

  /// Discards the oldest groups until at most `limit` bytes remain. Never discards a line after line `number`.
  mutating func discard(through number: Int, downTo limit: Int) {
    var discardCount = 0
    while discardCount < chunks.count, footprint > limit, chunks[discardCount].last <= number {
      footprint -= chunks[discardCount].footprint
      discardCount += 1
    }
    chunks.removeFirst(discardCount)
  }
}
