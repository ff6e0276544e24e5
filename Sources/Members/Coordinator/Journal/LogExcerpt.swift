import Batch
import Loop

/// A snapshot of byte ranges of a journal log, taken when a read is requested so that another thread can perform the
/// read. It retains the bytes that were in memory, because the log may free them meanwhile. The other bytes are read
/// from the log's file, one range at a time.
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
      // A range that starts before the buffered bytes is read from the file, as far as the file goes.
      let inFile = range.prefix(range.lowerBound >= pieces.start ? 0 : max(0, durable - range.lowerBound))
      let remainder = inFile.upperBound..<range.upperBound
      parts.append(
        Part(
          inFile: inFile,
          inMemory: remainder.isEmpty ? [] : pieces.slices(from: remainder.lowerBound, count: remainder.count)))
    }
    self.parts = parts
  }

  /// Whether all ranges can be read without disk access.
  var isInMemory: Bool { parts.allSatisfy(\.inFile.isEmpty) }

  /// Returns the bytes of the range at this index in the list of ranges. Valid only if that range is entirely in
  /// memory.
  func bytes(of index: Int) -> [UInt8] {
    var bytes: [UInt8] = []
    bytes.reserveCapacity(parts[index].inMemory.reduce(0) { $0 + $1.count })
    for slice in parts[index].inMemory { bytes += slice }
    return bytes
  }

  /// Reads the ranges and passes them to `transform`. Blocks on file I/O.
  ///
  /// - Returns: the result of `transform`, and whether any range could not be read.
  func read<Found>(from path: @autoclosure () -> String, _ transform: (LogRanges) -> Found) -> (
    Found, isUnreadable: Bool
  ) {
    guard !isInMemory else { return (transform(bytes), false) }
    let file = try? File(path())
    var isUnreadable = false
    let found = transform { index in
      let part = parts[index]
      guard !part.inFile.isEmpty else { return bytes(of: index) }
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
