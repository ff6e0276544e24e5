import JSON
import Messages
import Net

/// Incrementally splits a node's streamed response to a shard into lines, and parses them.
///
/// Guarded by: its current owner. The event loop and a parsing thread take turns, and never use it concurrently.
final class ShardLines: @unchecked Sendable {
  enum ParsedLine: Sendable {
    case line(ShardLine)
    /// A line that is malformed or too long. `index` is its task, if that can be determined. `isCut` is true if the
    /// line exceeded the length limit.
    case invalid(index: Int?, reason: String, isCut: Bool)
  }

  /// The typical line length, used to reserve array capacity and so avoid reallocations.
  private static let usualLineBytes = 160
  /// Lines that average more than this length count as long in `cost`.
  private static let longLineBytes = 8 << 10
  /// How many times cheaper a byte of a long line is to parse than a byte of a short line.
  private static let longLineDiscount = 64

  private var lines = LineSplitter(limit: CoordinatorLimits.maxResultLineBytes)

  /// Whether these bytes complete a line so long that parsing it would block the event loop.
  func endsLongLine(with bytes: [UInt8]) -> Bool {
    lines.bufferedBytes + bytes.count > CoordinatorLimits.maxInlineResultLineBytes
      && LineSplitter.lineBreak(in: bytes[...], from: 0) != nil
  }

  /// Estimates the cost of parsing these bytes, as the equivalent number of bytes in short lines. A long line is mostly
  /// one string, which is far cheaper to parse.
  func cost(of bytes: [UInt8]) -> Int {
    var start = 0
    // Search for slightly more line breaks than the chunk would have if all its lines were `longLineBytes` long. If
    // there are fewer, the lines are long on average and get the discount. Bytes buffered from earlier chunks count too
    // if this chunk completes their line (`start > 0`).
    for _ in 0...bytes.count / Self.longLineBytes + 1 {
      guard let end = LineSplitter.lineBreak(in: bytes[...], from: start) else {
        return (bytes.count + (start > 0 ? lines.bufferedBytes : 0)) / Self.longLineDiscount
      }
      start = end + 1
    }
    return bytes.count
  }

  /// - Returns: the lines that these bytes complete.
  func parse(_ bytes: [UInt8]) -> [ParsedLine] {
    var parsedLines: [ParsedLine] = []
    parsedLines.reserveCapacity(cost(of: bytes) / Self.usualLineBytes)
    do throws(LineSplitter.TooLong) { try lines.feed(bytes) { line, _ in parsedLines.append(Self.read(line)) } } catch {
      let reason = "it responded with a line of more than \(lines.limit) bytes"
      parsedLines.append(.invalid(index: ShardLine.index(atBeginningOf: error.beginning), reason: reason, isCut: true))
    }
    return parsedLines
  }

  private static func read(_ line: ArraySlice<UInt8>) -> ParsedLine {
    if let read = ShardLine(line) { return .line(read) }
    let reason = "it responded with a line that is not a valid result"
    return .invalid(index: ShardLine.index(atBeginningOf: line), reason: reason, isCut: false)
  }
}
