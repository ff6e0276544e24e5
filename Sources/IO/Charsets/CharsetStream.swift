/// A streaming decoder that converts chunks of text in a legacy encoding to UTF-8.
package struct CharsetStream {
  /// The maximum number of bytes held back while waiting for a line feed. No row of an input file is expected to be
  /// longer; in a longer line, a character may be split between chunks.
  private static let longestLine = 1 << 20

  private let charset: Charset
  /// The bytes after the last line feed, held back in a multi-byte encoding because their last character may be
  /// incomplete.
  private var rest: [UInt8] = []
  /// The number of invalid or unmapped sequences that were replaced with U+FFFD.
  package private(set) var flaws = 0

  /// Creates a decoder. Returns nil if the C library has no table for the encoding, and for the Unicode encodings,
  /// which callers detect from the data.
  package init?(_ charset: Charset) {
    switch charset {
    case .utf8, .utf16, .utf32: return nil
    case .letters: break
    case .pairs(let pairs): PairTable.learn(pairs)
    }
    guard CharsetReader([], from: 0, in: charset) != nil else { return nil }
    self.charset = charset
  }

  /// Decodes the next chunk and returns the UTF-8 that is complete so far.
  ///
  /// - Parameter piece: The next chunk, or an empty array at the end of the input to flush the remaining bytes.
  package mutating func read(_ piece: [UInt8]) -> [UInt8] {
    var bytes = rest + piece
    rest = []
    if case .pairs = charset, !piece.isEmpty {
      let line = bytes.lastIndex(of: 0x0a).map { $0 + 1 } ?? 0
      if bytes.count - line < Self.longestLine {
        rest = Array(bytes[line...])
        bytes.removeLast(rest.count)
      }
    }
    guard var reader = CharsetReader(bytes, from: 0, in: charset) else { return [] }
    reader.read(bytes.count)
    flaws += reader.flaws
    return reader.text
  }
}
