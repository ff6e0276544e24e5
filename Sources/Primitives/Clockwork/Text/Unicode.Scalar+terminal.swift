extension Unicode.Scalar {
  /// Whether terminals obey it instead of showing it: control characters, an escape sequence's first one among them,
  /// and those that break lines or turn the direction of text. Text of others is shown without them, or one who wrote
  /// it could repaint the window.
  package var isObeyedByTerminals: Bool {
    switch value {
    case ..<0x20, 0x7f...0x9f, 0x2028, 0x2029: true
    case ..<0x600: false
    default: properties.isBidiControl
    }
  }
}

extension String {
  /// With blanks for what terminals obey: then it can neither move the cursor nor break its line.
  package var printable: String {
    guard unicodeScalars.contains(where: \.isObeyedByTerminals) else { return self }
    return String(UnicodeScalarView(unicodeScalars.map { $0.isObeyedByTerminals ? " " : $0 }))
  }
}
