/// A validator for chunk extensions, the optional parameters after a chunk size in a chunked HTTP body. The grammar
/// (RFC 9112, section 7.1.1) is `*( BWS ";" BWS token [ BWS "=" BWS ( token / quoted-string ) ] )`, where `BWS` is
/// optional whitespace.
enum ChunkExtensions {
  /// Returns whether the bytes in `range` match the grammar.
  ///
  /// - Parameter range: the rest of the line after the chunk size. The caller must already have rejected control
  ///   characters, because quoted strings are not checked for them here.
  static func areValid(_ span: Span<UInt8>, _ range: Range<Int>) -> Bool {
    var rest = range
    while !rest.isEmpty {
      guard skip(delimiter: Octet.semicolon, span, &rest), skipToken(span, &rest) else { return false }
      guard skip(delimiter: Octet.equals, span, &rest) else { continue }
      guard skipToken(span, &rest) || skipQuotedString(span, &rest) else { return false }
    }
    return true
  }

  /// Skips `delimiter` and the whitespace around it. Returns false and consumes nothing if the delimiter is not next.
  private static func skip(delimiter: UInt8, _ span: Span<UInt8>, _ rest: inout Range<Int>) -> Bool {
    var next = rest.drop { Octet.isWhitespace(span[$0]) }
    guard let index = next.popFirst(), span[index] == delimiter else { return false }
    rest = next.drop { Octet.isWhitespace(span[$0]) }
    return true
  }

  private static func skipToken(_ span: Span<UInt8>, _ rest: inout Range<Int>) -> Bool {
    let start = rest.lowerBound
    rest = rest.drop { Octet.isToken(span[$0]) }
    return rest.lowerBound > start
  }

  private static func skipQuotedString(_ span: Span<UInt8>, _ rest: inout Range<Int>) -> Bool {
    guard let first = rest.popFirst(), span[first] == Octet.quote else { return false }
    while let index = rest.popFirst() {
      if span[index] == Octet.quote { return true }
      if span[index] == Octet.backslash { _ = rest.popFirst() }
    }
    return false
  }
}
