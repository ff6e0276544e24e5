import Net

/// Takes a stream of bytes apart into lines, whatever pieces it comes in.
struct AnswerLines {
  private var pending: [UInt8] = []

  var isWithinLine: Bool { !pending.isEmpty }

  /// Calls `body` with each whole line, its line break taken off; the rest waits for the next piece.
  mutating func feed<Failure: Error>(
    _ piece: [UInt8], _ body: (ArraySlice<UInt8>) throws(Failure) -> Void
  ) throws(Failure) {
    var start = piece.startIndex
    while let end = LineSplitter.lineBreak(in: piece[...], from: start) {
      if pending.isEmpty {
        try body(piece[start..<end])
      } else {
        pending += piece[start..<end]
        defer { pending.removeAll(keepingCapacity: true) }
        try body(pending[...])
      }
      start = end + 1
    }
    pending += piece[start...]
  }
}
