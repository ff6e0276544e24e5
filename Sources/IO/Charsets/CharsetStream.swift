/// A text in a known charset that comes in pieces, as UTF-8.
package struct CharsetStream {
  /// No row of a file is longer; of what is, a letter may be cut in two.
  private static let longestLine = 1 << 20

  private let charset: Charset
  /// What stands behind the last line break, where a letter has several bytes: some may still be to come.
  private var rest: [UInt8] = []
  /// How many bytes stood for nothing.
  package private(set) var flaws = 0

  /// - Returns: nil where this system has no table for the charset, or it is Unicode's own, which tells itself.
  package init?(_ charset: Charset) {
    switch charset {
    case .utf8, .utf16, .utf32: return nil
    case .letters: break
    case .pairs(let pairs): PairTable.learn(pairs)
    }
    guard CharsetReader([], from: 0, in: charset) != nil else { return nil }
    self.charset = charset
  }

  /// - Parameter piece: empty at the end.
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
