extension PatternParser {
  /// Parses an escape sequence outside a character class. The backslash at `start` has already been consumed.
  mutating func escape(from start: Int) throws(PatternError) -> PatternNode {
    guard let character = next else { throw error(.trailingBackslash, at: start) }
    if let (kind, isNegated) = Self.perlClass(character) {
      advance()
      return .set(.perlClass(kind, isNegated: isNegated))
    }
    if let assertion = Self.assertion(character) {
      advance()
      return .assertion(assertion)
    }
    if ("1"..."9").contains(character) || character == "k" || character == "g" {
      throw error(.backreference, at: start)
    }
    return literal(try escapedScalar(from: start))
  }

  /// Returns the Perl class that `character` denotes after a backslash, as in `\d`, or nil if it denotes none.
  static func perlClass(_ character: Unicode.Scalar) -> (PerlClass, isNegated: Bool)? {
    switch character {
    case "d": (.digit, false)
    case "D": (.digit, true)
    case "w": (.word, false)
    case "W": (.word, true)
    case "s": (.space, false)
    case "S": (.space, true)
    default: nil
    }
  }

  /// Returns the assertion that `character` denotes after a backslash, as in `\b`, or nil if it denotes none.
  private static func assertion(_ character: Unicode.Scalar) -> PatternNode.Assertion? {
    switch character {
    case "b": .wordBoundary
    case "B": .noWordBoundary
    case "A": .textStart
    case "z", "Z": .textEnd
    default: nil
    }
  }

  /// Parses an escape that denotes a single character: escaped punctuation, a control character such as `\n`, or a
  /// hexadecimal code point. The backslash at `start` must already have been consumed.
  mutating func escapedScalar(from start: Int) throws(PatternError) -> UInt32 {
    guard next != nil else { throw error(.trailingBackslash, at: start) }
    switch advance() {
    case "n": return 0x0a
    case "r": return 0x0d
    case "t": return 0x09
    case "f": return 0x0c
    case "v": return 0x0b
    case "a": return 0x07
    case "e": return 0x1b
    case "0": return 0x00
    case "x": return try codePoint(digits: 2, from: start)
    case "u": return try codePoint(digits: 4, from: start)
    case "U": return try codePoint(digits: 8, from: start)
    case let punctuation:
      guard punctuation.isASCII, !PerlClass.word.contains(punctuation.value) || punctuation == "_" else {
        throw error(.unknownEscape, at: start)
      }
      return punctuation.value
    }
  }

  /// Parses a code point written as exactly `digits` hexadecimal digits, or as one to eight digits in braces.
  private mutating func codePoint(digits: Int, from start: Int) throws(PatternError) -> UInt32 {
    let inBraces = consume("{")
    var value: UInt32 = 0
    var count = 0
    while count < (inBraces ? 8 : digits), let digit = next.flatMap({ Character($0).hexDigitValue }), next!.isASCII {
      advance()
      value = value << 4 | UInt32(digit)
      count += 1
    }
    let isComplete = inBraces ? count > 0 && consume("}") : count == digits
    guard isComplete, Unicode.Scalar(value) != nil else { throw error(.badCodePoint, at: start) }
    return value
  }
}
