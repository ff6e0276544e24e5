/// Converts internationalized domain names to ASCII (UTS 46, nontransitional), to the extent that the Swift standard
/// library's Unicode properties allow.
///
/// Uppercase and fullwidth characters are mapped to their lowercase and ASCII forms, and invisible characters are
/// removed. The standard library has no normalization, so a name with a compatibility character (`ﬁ`, `①`) or a
/// combining accent is rejected, because guessing its normalized form could produce a different host. The bidi rule for
/// right-to-left labels (RFC 5893) is not checked.
enum IDNA {
  /// The maximum input length in bytes. It is far above the DNS limit of 253 characters, and bounds Punycode's
  /// quadratic running time.
  private static let maxNameLength = 1_024
  private static let prefix = Array("xn--".utf8)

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
      // The zero-width non-joiner (U+200C) and joiner (U+200D) are valid only after a virama, the vowel-suppressing
      // mark of Indic scripts. The non-joiner is also valid in Arabic script (RFC 5892, appendix A).
      case 0x200c, 0x200d:
        guard let previous = result.last else { return nil }
        let isArabic = scalar.value == 0x200c && (0x620...0x6ff).contains(previous.value)
        guard isArabic || previous.properties.canonicalCombiningClass == .virama else { return nil }
        result.append(scalar)
      // Reject combining accents, Hangul jamo and kana voicing marks. Normalization would compose them with the
      // preceding character, and it is not available here.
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

  /// Returns whether the character is invisible and is removed from a name.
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
