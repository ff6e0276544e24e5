/// An input character with the Unicode properties that the program's instructions test.
///
/// The properties are looked up once per character and shared by all threads, because a Unicode table lookup takes much
/// longer than one VM step.
struct InputCharacter {
  /// The steps charged for looking up the case mappings of a non-ASCII character.
  static let caseSteps = 16
  /// The steps charged for looking up the classes of one non-ASCII scalar.
  static let classSteps = 4

  let scalar: UInt32
  /// The lowercase and uppercase mappings. Both equal `scalar` if the program does not fold case.
  let lower: UInt32
  let upper: UInt32
  /// The Perl classes of the scalar (`classes`) and of all its case variants (`foldedClasses`). Both are empty if they
  /// were not looked up.
  let classes: ClassBits
  let foldedClasses: ClassBits

  /// Looks up the properties of `scalar` that the program needs.
  ///
  /// - Parameters:
  ///   - foldsCase: Whether to look up the case mappings.
  ///   - needsClasses: Whether to look up the Perl classes. This is skipped for ASCII, which sets test with a bitmap.
  @inline(__always)
  init(_ scalar: UInt32, foldsCase: Bool, needsClasses: Bool) {
    self.scalar = scalar
    (lower, upper) = foldsCase ? (CaseMapping.lower(scalar), CaseMapping.upper(scalar)) : (scalar, scalar)
    guard needsClasses, scalar >= 0x80 else {
      classes = []
      foldedClasses = []
      return
    }
    classes = ClassBits(of: scalar)
    var folded = classes
    if lower != scalar { folded.formUnion(ClassBits(of: lower)) }
    if upper != scalar { folded.formUnion(ClassBits(of: upper)) }
    foldedClasses = folded
  }
}

/// One-to-one Unicode case mapping. A scalar that would map to several, such as `ß` in uppercase, maps to itself.
enum CaseMapping {
  static func lower(_ scalar: UInt32) -> UInt32 {
    if scalar < 128 { return scalar &- 0x41 < 26 ? scalar | 0x20 : scalar }
    return single(Unicode.Scalar(scalar)?.properties.lowercaseMapping) ?? scalar
  }

  static func upper(_ scalar: UInt32) -> UInt32 {
    if scalar < 128 { return scalar &- 0x61 < 26 ? scalar & ~0x20 : scalar }
    return single(Unicode.Scalar(scalar)?.properties.uppercaseMapping) ?? scalar
  }

  private static func single(_ mapping: String?) -> UInt32? {
    guard let scalars = mapping?.unicodeScalars, scalars.count == 1 else { return nil }
    return scalars.first?.value
  }
}
