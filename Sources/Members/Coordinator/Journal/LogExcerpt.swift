import Batch
import Loop

/// Ranges of a log, as they were when a read was requested. It holds the bytes that were in memory, which may be gone
/// by the time another thread gets to them. The others are read from the file one range at a time.
struct LogExcerpt: Sendable {
  private struct Part: Sendable {
    let inFile: Range<Int>
    let inMemory: [ArraySlice<UInt8>]
  }

  private let parts: [Part]

  /// - Parameter durable: the length of the log's file.
  init(_ ranges: [Range<Int>], of pieces: borrowing LogPieces, durable: Int = 0) {
    var parts: [Part] = []
    parts.reserveCapacity(ranges.count)
    for range in ranges {
      let inFile = range.prefix(range.lowerBound >= pieces.start ? 0 : max(0, durable - range.lowerBound))
      let rest = inFile.upperBound..<range.upperBound
      parts.append(
        Part(inFile: inFile, inMemory: rest.isEmpty ? [] : pieces.slices(from: rest.lowerBound, count: rest.count)))
    }
    self.parts = parts
  }

  /// Whether it needs no disk.
  var isInMemory: Bool { parts.allSatisfy(\.inFile.isEmpty) }

  /// The bytes of the range with this offset. Only for an excerpt that is in memory.
  func bytes(of offset: Int) -> [UInt8] {
    var bytes: [UInt8] = []
    bytes.reserveCapacity(parts[offset].inMemory.reduce(0) { $0 + $1.count })
    for slice in parts[offset].inMemory { bytes += slice }
    return bytes
  }

  /// Blocks.
  ///
  /// - Returns: what `look` made of the bytes, and whether a range could not be read.
  func read<Found>(from path: @autoclosure () -> String, _ look: (LogRanges) -> Found) -> (Found, isUnreadable: Bool) {
    guard !isInMemory else { return (look(bytes), false) }
    let file = try? File(path())
    var isUnreadable = false
    let found = look { offset in
      let part = parts[offset]
      guard !part.inFile.isEmpty else { return bytes(of: offset) }
      guard var bytes = try? file?.read(part.inFile.count, at: part.inFile.lowerBound) else {
        isUnreadable = true
        return nil
      }
      if bytes.count == part.inFile.count { for slice in part.inMemory { bytes += slice } }
      return bytes
    }
    return (found, isUnreadable)
  }
}
