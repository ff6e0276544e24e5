/// A streaming decoder that converts chunks of text in a legacy encoding to UTF-8.
package struct CharsetStream {
  /// The maximum number of bytes held back in `pending` while waiting for a line feed. The input is expected to be a
  /// file with shorter lines, such as CSV. A longer line is decoded before it is complete. If a chunk then ends in the
  /// middle of a character, that character is decoded incorrectly.
  private static let maxLineBytes = 1 << 20

  private let charset: Charset
  /// The bytes after the last line feed, which are decoded with a later chunk. Used only for multi-byte encodings. In
  /// those, a chunk may end in the middle of a character, so only complete lines are decoded.
  private var pending: [UInt8] = []
  /// The number of invalid or unmapped sequences that were replaced with U+FFFD.
  package private(set) var replacementCount = 0

  /// Creates a decoder. For a multi-byte encoding, this may block while the decoding tables are built, and returns nil
  /// if the C library's `iconv` does not support the encoding. It also returns nil for UTF-8, UTF-16 and UTF-32, which
  /// the caller must handle without this type.
  package init?(_ charset: Charset) {
    switch charset {
    case .utf8, .utf16, .utf32: return nil
    case .singleByte: break
    case .multiByte(let multiByte): DoubleByteTable.load(multiByte)
    }
    guard CharsetReader([], from: 0, in: charset) != nil else { return nil }
    self.charset = charset
  }

  /// Decodes the next chunk and returns the newly decoded text as UTF-8. The chunk's last, incomplete line may be held
  /// back until a later call.
  ///
  /// - Parameter chunk: The next chunk, or an empty array at the end of the input to flush the bytes that were held
  ///   back.
  package mutating func read(_ chunk: [UInt8]) -> [UInt8] {
    var bytes = pending + chunk
    pending = []
    if case .multiByte = charset, !chunk.isEmpty {
      let lastLineStart = bytes.lastIndex(of: 0x0a).map { $0 + 1 } ?? 0
      if bytes.count - lastLineStart < Self.maxLineBytes {
        pending = Array(bytes[lastLineStart...])
        bytes.removeLast(pending.count)
      }
    }
    guard var reader = CharsetReader(bytes, from: 0, in: charset) else { return [] }
    reader.read(bytes.count)
    replacementCount += reader.replacementCount
    return reader.text
  }
}
