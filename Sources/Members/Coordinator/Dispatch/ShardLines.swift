import JSON
import Messages
import Net

/// Reads the lines of a node's answer to a shard as its bytes come.
///
/// Guarded by: whoever has it: the loop, or the thread that reads a piece for it, one after the other.
final class ShardLines: @unchecked Sendable {
  enum Found: Sendable {
    case line(ShardLine)
    /// A line that is no result, or is longer than any: of which task, where that can be seen.
    case senseless(index: Int?, why: String, isCut: Bool)
  }

  /// To make room for all at once: an array that grows copies what it has.
  private static let usualLineBytes = 160
  private static let longLineBytes = 8 << 10
  private static let longLineDiscount = 64

  private var lines = LineSplitter(limit: CoordinatorLimits.resultLineBytes)

  /// Whether these bytes end a line so long that others would have to wait until it is read.
  func endsLongLine(with bytes: [UInt8]) -> Bool {
    lines.bufferedBytes + bytes.count > CoordinatorLimits.resultLineAtOnce
      && LineSplitter.lineBreak(in: bytes[...], from: 0) != nil
  }

  /// The work of reading these bytes, in bytes of short lines. A long line is mostly one string, which costs far less.
  func cost(of bytes: [UInt8]) -> Int {
    var start = 0
    for _ in 0...bytes.count / Self.longLineBytes + 1 {
      guard let end = LineSplitter.lineBreak(in: bytes[...], from: start) else {
        return (bytes.count + (start > 0 ? lines.bufferedBytes : 0)) / Self.longLineDiscount
      }
      start = end + 1
    }
    return bytes.count
  }

  /// - Returns: all that has come in full.
  func take(_ bytes: [UInt8]) -> [Found] {
    var found: [Found] = []
    found.reserveCapacity(cost(of: bytes) / Self.usualLineBytes)
    do throws(LineSplitter.TooLong) { try lines.feed(bytes) { line, _ in found.append(Self.read(line)) } } catch {
      let why = "it responded with a line of more than \(lines.limit) bytes"
      found.append(.senseless(index: ShardLine.index(atBeginningOf: error.beginning), why: why, isCut: true))
    }
    return found
  }

  private static func read(_ line: ArraySlice<UInt8>) -> Found {
    if let read = ShardLine(line) { return .line(read) }
    let why = "it responded with a line that is not a valid result"
    return .senseless(index: ShardLine.index(atBeginningOf: line), why: why, isCut: false)
  }
}
