extension Unicode.Scalar {
  /// Whether a terminal interprets this scalar instead of displaying it: C0 and C1 control characters (including ESC),
  /// DEL, line and paragraph separators, and bidirectional controls. These scalars must be replaced or escaped in
  /// untrusted text before it is shown, because they would let the text's author redraw the screen.
  package var isTerminalControl: Bool {
    switch value {
    case ..<0x20, 0x7f...0x9f, 0x2028, 0x2029: true
    // There are no bidirectional controls below U+0600, so the Unicode property lookup can be skipped.
    case ..<0x600: false
    default: properties.isBidiControl
    }
  }
}

extension String {
  /// The string with each terminal control character replaced by a space. Printing the result cannot reposition the
  /// cursor or start a new line.
  package var printable: String {
    guard unicodeScalars.contains(where: \.isTerminalControl) else { return self }
    return String(UnicodeScalarView(unicodeScalars.map { $0.isTerminalControl ? " " : $0 }))
  }
}
