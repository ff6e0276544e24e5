/// SASLprep (RFC 4013), which normalizes a password for SCRAM. A password that is not UTF-8 or has prohibited
/// characters is used unchanged, as libpq and the PostgreSQL server do.
///
/// The Swift standard library has no NFKC normalization, so only the NFKC mappings for spaces and fullwidth ASCII forms
/// are applied. That covers text typed on a keyboard. If a password needs any other NFKC mapping, the user must supply
/// it already normalized.
enum SASLprep {
  static func prepare(_ password: [UInt8]) -> [UInt8] {
    guard password.contains(where: { $0 >= 0x80 }), let text = String(validating: password, as: UTF8.self) else {
      return password
    }
    let mapped = text.unicodeScalars.compactMap(map)
    if mapped.isEmpty || mapped.contains(where: isProhibited) { return password }
    return Array(String(String.UnicodeScalarView(mapped)).utf8)
  }

  private static func map(_ scalar: Unicode.Scalar) -> Unicode.Scalar? {
    switch scalar.value {
    // Non-ASCII spaces map to a space (RFC 3454, table C.1.2).
    case 0xa0, 0x1680, 0x2000...0x200b, 0x202f, 0x205f, 0x3000: " "
    // These characters map to nothing (table B.1).
    case 0xad, 0x34f, 0x1806, 0x180b...0x180d, 0x200c, 0x200d, 0x2060, 0xfe00...0xfe0f, 0xfeff: nil
    // Fullwidth forms map to their ASCII equivalents.
    case 0xff01...0xff5e: Unicode.Scalar(scalar.value - 0xfee0)
    default: scalar
    }
  }

  /// Returns whether RFC 3454 prohibits the character (tables C.2 to C.9) or it is unassigned in Unicode 3.2 (table
  /// A.1).
  private static func isProhibited(_ scalar: Unicode.Scalar) -> Bool {
    guard let age = scalar.properties.age, (age.major, age.minor) <= (3, 2) else { return true }
    switch scalar.properties.generalCategory {
    case .control, .format, .privateUse, .unassigned, .lineSeparator, .paragraphSeparator: return true
    default: return [0x2ff0...0x2ffb, 0xfffc...0xfffd].contains { $0.contains(scalar.value) }
    }
  }
}
