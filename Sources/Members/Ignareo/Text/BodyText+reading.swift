internal import Charsets

/// Converts a response body to UTF-8, using the charset that `BodyText` has detected.
extension BodyText {
  /// The number of input bytes decoded per step. The decoder reserves three times as much for the output.
  private static let chunkBytes = 256 << 10

  /// Whether decoding must first build a charset's table, which takes too long for an event loop.
  var needsTable: Bool {
    if case .coded(.multiByte(let pairs), _) = self { !DoubleByteTable.isLoaded(pairs) } else { false }
  }

  /// Returns the body as UTF-8, or nil if the body is not text.
  static func read(_ body: [UInt8], type: ArraySlice<UInt8>?, isJSON: Bool = false) -> [UInt8]? {
    BodyText.of(body, type: type, isJSON: isJSON).decode(body)
  }

  func decode(_ body: [UInt8]) -> [UInt8]? {
    switch self {
    case .plain(let start): return start == 0 ? body : Array(body[start...])
    case .none: return nil
    case .coded(let charset, let start):
      guard var reader = CharsetReader(body, from: start, in: charset) else { return nil }
      while !reader.isAtEnd { reader.read(Self.chunkBytes) }
      return reader.result
    }
  }
}

extension CharsetReader {
  /// The decoded text, or nil if the input is binary: it contains a NUL, or more than a third of it is invalid.
  fileprivate var result: [UInt8]? {
    // Bytes that are invalid in the declared charset but valid as UTF-8 are almost certainly mislabeled UTF-8.
    if replacementCount > 0, (try? UTF8Span(validating: bytes.span)) != nil { return bytes }
    return hasNull || replacementCount * 3 > bytes.count ? nil : text
  }
}
