import Clockwork
import Loop

/// What of an answer is written and does not fit into its connection's queue: copied there at once, a value of 60 MiB
/// would keep all others waiting.
struct AnswerBacklog {
  /// What is not longer is queued as it comes.
  static let pieceBytes = 128 << 10

  private var parts = FIFO<ArraySlice<UInt8>>()
  /// Of the first of them, so much has left.
  private var start = 0
  private(set) var bytes = 0

  var isEmpty: Bool { bytes == 0 }

  mutating func append(_ part: ArraySlice<UInt8>) {
    parts.append(part)
    bytes += part.count
  }

  /// Takes the next piece out.
  mutating func next() -> ArraySlice<UInt8>? {
    guard let first = parts.first else { return nil }
    let piece = first.dropFirst(start).prefix(Self.pieceBytes)
    start += piece.count
    bytes -= piece.count
    if start == first.count {
      _ = parts.popFirst()
      start = 0
    }
    return piece
  }
}
