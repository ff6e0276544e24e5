/// Converts internationalized domain names to ASCII (UTS 46, nontransitional), to the extent that the Swift standard
/// library's Unicode properties allow.
///
/// Uppercase characters are mapped to lowercase and fullwidth characters to ASCII. Most default-ignorable code points,
/// such as the soft hyphen, are removed. The bidi rule for right-to-left labels (RFC 5893) is not checked.
///
/// The standard library does not provide Unicode normalization. A name that would need it, because it has a
/// compatibility character (`ﬁ`, `①`) or a combining accent, is rejected. Guessing the normalized form could produce a
/// different host.
enum IDNA {
  /// The maximum input length in bytes. It is far above the DNS limit of 253 characters, and bounds Punycode's
  /// quadratic running time.
  private static let maxNameLength = 1_024
  private static let prefix = Array("xn--".utf8)

  /// Returns the ASCII form of a UTF-8 domain name, or nil if the name is rejected.
  static func toASCII(_ name: ArraySlice<UInt8>) -> [UInt8]? {
    guard name.count <= maxNameLength, let mapped = mapped(String(decoding: name, as: UTF8.self)) else { return nil }
    var labels: [[UInt8]] = []
    for label in Array(mapped.utf8).split(separator: Octet.dot, omittingEmptySubsequences: false) {
      if label.allSatisfy({ $0 < 0x80 }) {
        labels.append(Array(label))
        continue
      }
      let beginsWithMark = String(decoding: label, as: UTF8.self).unicodeScalars.first.map(isMark) == true
      guard !beginsWithMark, !label.starts(with: prefix) else { return nil }
      labels.append(prefix + Punycode.encode(label))
    }
    return Array(labels.joined(separator: [Octet.dot]))
  }

  private static func mapped(_ name: String) -> String? {
    var result = String.UnicodeScalarView()
    for scalar in name.unicodeScalars {
      switch scalar.value {
      case 0..<0x80: result.append(Unicode.Scalar(Octet.lowercased(UInt8(scalar.value))))
      // Fullwidth forms map to their ASCII equivalents, and ideographic full stops map to a dot.
      case 0xff01...0xff5e: result.append(Unicode.Scalar(Octet.lowercased(UInt8(scalar.value - 0xfee0))))
      case 0x3002, 0xff61: result.append(".")
      // The zero-width joiner (U+200D) is valid only after a virama, the vowel-suppressing mark of Indic scripts. The
      // zero-width non-joiner (U+200C) is valid after a virama or an Arabic-script character (RFC 5892, appendix A).
      case 0x200c, 0x200d:
        guard let previous = result.last else { return nil }
        let isArabic = scalar.value == 0x200c && (0x620...0x6ff).contains(previous.value)
        guard isArabic || previous.properties.canonicalCombiningClass == .virama else { return nil }
        result.append(scalar)
      // Reject combining accents, Hangul jamo and kana voicing marks. They would have to be composed with the preceding
      // character, which requires Unicode normalization.
      case 0x300...0x34e, 0x653...0x655, 0x1161...0x11c2, 0x3099, 0x309a: return nil
      default:
        if isIgnored(scalar) { continue }
        let lowercase = scalar.properties.lowercaseMapping.unicodeScalars
        guard lowercase.allSatisfy(isValid) else { return nil }
        result += lowercase
      }
    }
    return String(result)
  }

  /// Returns whether the code point is removed from a name. This applies to default-ignorable code points, except for
  /// bidi controls, tag characters and unassigned code points, which `isValid` rejects.
  private static func isIgnored(_ scalar: Unicode.Scalar) -> Bool {
    let properties = scalar.properties
    let isTag = (0xe0000...0xe007f).contains(scalar.value)
    return properties.isDefaultIgnorableCodePoint && !properties.isBidiControl && !isTag
      && properties.generalCategory != .unassigned
  }

  private static func isValid(_ scalar: Unicode.Scalar) -> Bool {
    // Case folding changes these two characters, but IDNA 2008 treats them as distinct, valid letters.
    if scalar == "ß" || scalar == "ς" { return true }
    switch scalar.properties.generalCategory {
    case .control, .format, .unassigned, .privateUse, .spaceSeparator, .lineSeparator, .paragraphSeparator: return false
    default: return !scalar.properties.changesWhenNFKCCaseFolded && !(0xfffc...0xfffd).contains(scalar.value)
    }
  }

  private static func isMark(_ scalar: Unicode.Scalar) -> Bool {
    [.nonspacingMark, .spacingMark, .enclosingMark].contains(scalar.properties.generalCategory)
  }
}
