/// A streaming decoder that converts chunks of text in a legacy encoding to UTF-8.
package struct CharsetStream {
  /// The maximum number of bytes held back while waiting for a line feed. No row of an input file is expected to be
  /// longer; in a longer line, a character may be split between chunks.
  private static let maxLineBytes = 1 << 20

  private let charset: Charset
  /// The bytes after the last line feed, held back in a multi-byte encoding because their last character may be
  /// incomplete.
  private var pending: [UInt8] = []
  /// The number of invalid or unmapped sequences that were replaced with U+FFFD.
  package private(set) var replacementCount = 0

  /// Creates a decoder. Returns nil if the C library has no table for the encoding, and for the Unicode encodings,
  /// which callers detect from the data.
  package init?(_ charset: Charset) {
    switch charset {
    case .utf8, .utf16, .utf32: return nil
    case .singleByte: break
    case .multiByte(let multiByte): DoubleByteTable.load(multiByte)
    }
    guard CharsetReader([], from: 0, in: charset) != nil else { return nil }
    self.charset = charset
  }

  /// Decodes the next chunk and returns the UTF-8 that is complete so far.
  ///
  /// - Parameter chunk: The next chunk, or an empty array at the end of the input to flush the remaining bytes.
  package mutating func read(_ chunk: [UInt8]) -> [UInt8] {
    var bytes = pending + chunk
    pending = []
    if case .multiByte = charset, !chunk.isEmpty {
      let line = bytes.lastIndex(of: 0x0a).map { $0 + 1 } ?? 0
      if bytes.count - line < Self.maxLineBytes {
        pending = Array(bytes[line...])
        bytes.removeLast(pending.count)
      }
    }
    guard var reader = CharsetReader(bytes, from: 0, in: charset) else { return [] }
    reader.read(bytes.count)
    replacementCount += reader.replacementCount
    return reader.text
  }
}
