import Glibc

/// An incremental line splitter for NDJSON and plain text, which accepts input in chunks of any size. It skips blank
/// lines and strips a carriage return before the newline.
package struct LineSplitter {
  /// The error for a line that is longer than `limit`. The splitter must not be used after it has thrown this error.
  package struct TooLong: Error {
    /// The 1-based line number.
    package let line: Int
    /// The first bytes of the line, which may help to identify it.
    package let beginning: ArraySlice<UInt8>
  }

  private static let maxBeginningBytes = 64

  /// The maximum line length in bytes, excluding the line ending.
  package let limit: Int
  /// The buffered start of a line whose newline has not arrived.
  private var partialLine: [UInt8] = []
  /// The 1-based number of the last line read. Blank lines are counted.
  package private(set) var number = 0

  /// Creates a splitter.
  ///
  /// - Parameter limit: the maximum line length in bytes, excluding the line ending. The limit is checked after a chunk
  ///   is buffered, so the buffer can exceed it by about one chunk. With the default, lines are effectively unlimited
  ///   and no method throws.
  package init(limit: Int = .max - 1) { self.limit = limit }

  /// The number of bytes buffered for an incomplete line.
  package var bufferedBytes: Int { partialLine.count }

  /// Calls `body` with each non-blank line that `bytes` completes, and with its line number. An incomplete last line is
  /// buffered for the next call.
  package mutating func feed(
    _ bytes: [UInt8], _ body: (ArraySlice<UInt8>, Int) -> Void
  ) throws(TooLong) {
    _ = try feed(bytes[...]) { line, number in
      body(line, number)
      return true
    }
  }

  /// Calls `body` with each non-blank line that `bytes` completes, and with its line number, until `body` returns
  /// false.
  ///
  /// - Returns: the bytes after the line for which `body` returned false. If it never returned false, the result is
  ///   empty, and an incomplete last line is buffered for the next call.
  package mutating func feed(
    _ bytes: ArraySlice<UInt8>, while body: (ArraySlice<UInt8>, Int) -> Bool
  ) throws(TooLong) -> ArraySlice<UInt8> {
    var start = bytes.startIndex
    while let end = Self.lineBreak(in: bytes, from: start) {
      if end == start, partialLine.isEmpty {
        // Skip runs of newlines in bulk. One megabyte of compressed input can expand to a gigabyte of newlines, and
        // handling them one by one would take far more CPU time than real content does.
        let newlineCount = Self.countNewlines(in: bytes, from: start)
        number += newlineCount
        start += newlineCount
        continue
      }
      number += 1
      var shouldContinue = true
      if partialLine.isEmpty {
        try emit(bytes[start..<end]) { shouldContinue = body($0, $1) }
      } else {
        partialLine += bytes[start..<end]
        let line = partialLine
        partialLine = []
        try emit(line[...]) { shouldContinue = body($0, $1) }
      }
      start = end + 1
      if !shouldContinue { return bytes[start...] }
    }
    guard start < bytes.endIndex else { return [] }
    if partialLine.isEmpty, bytes.endIndex - start > 4_096 { partialLine.reserveCapacity(2 * (bytes.endIndex - start)) }
    partialLine += bytes[start...]
    // Allow one extra byte, which may be the carriage return of a CRLF.
    if partialLine.count > limit + 1 {
      number += 1
      throw TooLong(line: number, beginning: partialLine.prefix(Self.maxBeginningBytes))
    }
    return []
  }

  /// Returns the number of consecutive newlines at `start`.
  private static func countNewlines(in bytes: ArraySlice<UInt8>, from start: Int) -> Int {
    bytes.withUnsafeBytes { buffer in
      let first = start - bytes.startIndex
      var offset = first
      // Compare eight bytes at a time with eight newlines (0x0a).
      while offset + 8 <= buffer.count,
        buffer.loadUnaligned(fromByteOffset: offset, as: UInt64.self) == 0x0a0a_0a0a_0a0a_0a0a
      { offset += 8 }
      while offset < buffer.count, buffer[offset] == 0x0a { offset += 1 }
      return offset - first
    }
  }

  /// Returns the index of the first newline at or after `start`, or nil if there is none. Uses `memchr`, which is
  /// vectorized and so faster than a loop over the bytes.
  package static func lineBreak(in bytes: ArraySlice<UInt8>, from start: Int) -> Int? {
    bytes.withUnsafeBytes { buffer in
      let offset = start - bytes.startIndex
      guard offset < buffer.count, let base = buffer.baseAddress,
        let found = memchr(base + offset, 0x0a, buffer.count - offset)
      else { return nil }
      return start + (UnsafeRawPointer(found) - (base + offset))
    }
  }

  /// Calls `body` with the last line if it has no trailing newline. Call it at the end of the input.
  package mutating func finish(_ body: (ArraySlice<UInt8>, Int) -> Void) throws(TooLong) {
    let line = partialLine
    partialLine = []
    number += 1
    try emit(line[...], body)
  }

  /// Strips a trailing carriage return from `line`, checks its length against `limit`, and passes it to `body`. A blank
  /// line, which has only spaces, tabs and carriage returns, is skipped.
  private func emit(_ line: ArraySlice<UInt8>, _ body: (ArraySlice<UInt8>, Int) -> Void) throws(TooLong) {
    var line = line.last == 0x0d ? line.dropLast() : line
    // Strip the UTF-8 byte order mark that Windows editors put at the start of a file. This precedes the check for a
    // blank line, because some programs export an empty table as a file that contains only the mark.
    if number == 1, line.starts(with: [0xef, 0xbb, 0xbf] as [UInt8]) { line = line.dropFirst(3) }
    guard line.count <= limit else {
      throw TooLong(line: number, beginning: line.prefix(Self.maxBeginningBytes))
    }
    if line.contains(where: { $0 != 0x20 && $0 != 0x09 && $0 != 0x0d }) { body(line, number) }
  }
}
