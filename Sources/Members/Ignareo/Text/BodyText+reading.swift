internal import Charsets

extension BodyText {
  /// Of a text at a time: three times as much is set aside for it.
  private static let piece = 256 << 10

  /// Whether decoding must first build a charset's table, which takes too long for an event loop.
  var needsTable: Bool {
    if case .coded(.multiByte(let pairs), _) = self { !DoubleByteTable.isLoaded(pairs) } else { false }
  }

  /// The body in UTF-8; nil if it is not text.
  static func read(_ body: [UInt8], type: ArraySlice<UInt8>?, isJSON: Bool = false) -> [UInt8]? {
    BodyText.of(body, type: type, isJSON: isJSON).decode(body)
  }

  func decode(_ body: [UInt8]) -> [UInt8]? {
    switch self {
    case .plain(let start): return start == 0 ? body : Array(body[start...])
    case .none: return nil
    case .coded(let charset, let start):
      guard var reader = CharsetReader(body, from: start, in: charset) else { return nil }
      while !reader.isAtEnd { reader.read(Self.piece) }
      return reader.result
    }
  }
}

extension CharsetReader {
  /// Nil for what turned out to be no text.
  fileprivate var result: [UInt8]? {
    // Said to be in another charset, and wrong in it, but without a flaw in UTF-8: that is no chance.
    if replacementCount > 0, (try? UTF8Span(validating: bytes.span)) != nil { return bytes }
    return hasNull || replacementCount * 3 > bytes.count ? nil : text
  }
}
