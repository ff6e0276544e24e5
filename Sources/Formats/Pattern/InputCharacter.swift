/// A character of the searched text, with the Unicode properties that a compiled regular expression (the program)
/// tests.
///
/// The properties are looked up once per character and shared by all threads of `PikeVM`, because a Unicode table
/// lookup takes much longer than one step (the execution of one VM instruction).
struct InputCharacter {
  /// The number of steps charged to the search's budget for looking up the case mappings of a non-ASCII character.
  static let caseLookupSteps = 16
  /// The number of steps charged to the search's budget for looking up the Perl classes of one non-ASCII scalar.
  static let classLookupSteps = 4

  let scalar: UInt32
  /// The lowercase mapping, or `scalar` if the program is case-sensitive.
  let lower: UInt32
  /// The uppercase mapping, or `scalar` if the program is case-sensitive.
  let upper: UInt32
  /// The Perl classes (`\d`, `\w`, `\s` and their negations) of `scalar`. Empty if they were not looked up.
  let classes: PerlClassBits
  /// The union of the Perl classes of `scalar`, `lower` and `upper`. Empty if they were not looked up.
  let foldedClasses: PerlClassBits

  /// Looks up the properties of `scalar` that the program needs.
  ///
  /// - Parameters:
  ///   - foldsCase: Whether to look up the case mappings.
  ///   - needsPerlClasses: Whether to look up the Perl classes. The lookup is always skipped for an ASCII character,
  ///     because `ScalarSet` tests ASCII characters against a precomputed bitmap.
  @inline(__always)
  init(_ scalar: UInt32, foldsCase: Bool, needsPerlClasses: Bool) {
    self.scalar = scalar
    (lower, upper) = foldsCase ? (CaseMapping.lower(scalar), CaseMapping.upper(scalar)) : (scalar, scalar)
    guard needsPerlClasses, scalar >= 0x80 else {
      classes = []
      foldedClasses = []
      return
    }
    classes = PerlClassBits(of: scalar)
    var folded = classes
    if lower != scalar { folded.formUnion(PerlClassBits(of: lower)) }
    if upper != scalar { folded.formUnion(PerlClassBits(of: upper)) }
    foldedClasses = folded
  }
}

/// One-to-one Unicode case mapping. A scalar whose full mapping is several scalars maps to itself. For example, `upper`
/// returns `ß` for `ß`, not `SS`.
enum CaseMapping {
  static func lower(_ scalar: UInt32) -> UInt32 {
    // The ASCII capitals are the 26 codes from 0x41. Setting bit 0x20 makes them lowercase.
    if scalar < 128 { return scalar &- 0x41 < 26 ? scalar | 0x20 : scalar }
    return singleScalar(Unicode.Scalar(scalar)?.properties.lowercaseMapping) ?? scalar
  }

  static func upper(_ scalar: UInt32) -> UInt32 {
    // The ASCII lowercase letters are the 26 codes from 0x61. Clearing bit 0x20 makes them uppercase.
    if scalar < 128 { return scalar &- 0x61 < 26 ? scalar & ~0x20 : scalar }
    return singleScalar(Unicode.Scalar(scalar)?.properties.uppercaseMapping) ?? scalar
  }

  private static func singleScalar(_ mapping: String?) -> UInt32? {
    guard let scalars = mapping?.unicodeScalars, scalars.count == 1 else { return nil }
    return scalars.first?.value
  }
}
