/// Measures the display width of text in terminal columns. CJK characters and most emoji take two columns.
package enum TextWidth {
  package static func of(_ text: String) -> Int {
    text.utf8.allSatisfy { $0 < 0x80 } ? text.utf8.count : text.reduce(0) { $0 + width(of: $1) }
  }

  /// Returns `text` if it fits in `width` columns. Longer text is truncated and ends in `…`, which counts toward
  /// `width`. The result is empty if `width` is not positive.
  package static func truncate(_ text: String, to width: Int) -> String {
    guard of(text) > width else { return text }
    var remainingWidth = width - 1
    var end = text.startIndex
    while end < text.endIndex, self.width(of: text[end]) <= remainingWidth {
      remainingWidth -= self.width(of: text[end])
      end = text.index(after: end)
    }
    return width > 0 ? text[..<end] + "…" : ""
  }

  private static func width(of character: Character) -> Int {
    guard let scalar = character.unicodeScalars.first else { return 0 }
    return scalar.properties.isEmojiPresentation || isWide(scalar.value) ? 2 : 1
  }

  /// Approximates the Wide and Fullwidth classes of Unicode's East Asian Width property.
  private static func isWide(_ scalar: UInt32) -> Bool {
    switch scalar {
    case 0x1100...0x115f, 0x2e80...0x303e, 0x3041...0xa4cf, 0xa960...0xa97f, 0xac00...0xd7a3, 0xf900...0xfaff,
      0xfe30...0xfe6f, 0xff00...0xff60, 0xffe0...0xffe6, 0x20000...0x3fffd:
      true
    default: false
    }
  }
}
