/// A Perl character class, with Unicode semantics: `\d` matches any decimal digit, `\w` any letter, number or `_`, and
/// `\s` any whitespace.
enum PerlClass: UInt8, Sendable {
  case word, digit, space

  /// Returns the bit for this class or its negation. Bits 0 to 2 are `\w`, `\d` and `\s`; bits 3 to 5 are `\W`, `\D`
  /// and `\S`.
  func bit(isNegated: Bool) -> PerlClassBits { PerlClassBits(rawValue: 1 << (rawValue + (isNegated ? 3 : 0))) }

  func contains(_ scalar: UInt32) -> Bool { PerlClassBits(of: scalar).contains(bit(isNegated: false)) }
}

/// A bit set over the three Perl classes and their negations.
///
/// The bit set of a Unicode scalar has exactly three bits set: one of `\w` and `\W`, one of `\d` and `\D`, and one of
/// `\s` and `\S`. The bit set of a character class such as `[\d\s]` has a bit for each Perl class listed in it. A
/// scalar therefore matches one of the listed classes if the two bit sets intersect.
struct PerlClassBits: OptionSet, Sendable {
  let rawValue: UInt8

  init(rawValue: UInt8) { self.rawValue = rawValue }

  init(of scalar: UInt32) {
    let (isWord, isDigit, isSpace) =
      scalar < 0x80 ? Self.ascii(UInt8(scalar)) : Self.nonASCII(Unicode.Scalar(scalar) ?? "\u{fffd}")
    self = [
      PerlClass.word.bit(isNegated: !isWord), PerlClass.digit.bit(isNegated: !isDigit),
      PerlClass.space.bit(isNegated: !isSpace),
    ]
  }

  private static func ascii(_ byte: UInt8) -> (isWord: Bool, isDigit: Bool, isSpace: Bool) {
    // The wrapping subtraction makes each range check a single comparison, and `| 0x20` lowercases a letter.
    let isDigit = byte &- UInt8(ascii: "0") < 10
    let isWord = isDigit || (byte | 0x20) &- UInt8(ascii: "a") < 26 || byte == UInt8(ascii: "_")
    return (isWord, isDigit, byte == 0x20 || (0x09...0x0d).contains(byte))
  }

  private static func nonASCII(_ scalar: Unicode.Scalar) -> (isWord: Bool, isDigit: Bool, isSpace: Bool) {
    let category = scalar.properties.generalCategory
    switch category {
    case .uppercaseLetter, .lowercaseLetter, .titlecaseLetter, .modifierLetter, .otherLetter, .decimalNumber,
      .letterNumber, .otherNumber:
      return (true, category == .decimalNumber, false)
    default: return (false, false, scalar.properties.isWhitespace)
    }
  }
}
