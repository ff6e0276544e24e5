/// Chooses the Markdown delimiters that `InlineMarkup` writes for each span of an `InlineText` (the text of one
/// paragraph, heading or table cell). A span is a range of text with a style, such as emphasis or a link. It is stored
/// as two marks, one for its start and one for its end. Only the end mark has a `startMarkIndex`. Emphasis and strong
/// emphasis are "cosmetic" styles: omitting them changes only the appearance.
///
/// Whether a parser reads `*`, `_` and `~` as delimiters or as text depends on the adjacent characters (the flanking
/// rules of CommonMark, section 6.2). Those rules differ between CommonMark versions, so a delimiter is written only
/// where every version recognizes it.
struct Delimiters {
  enum Form {
    /// The default delimiters, such as `*` for emphasis, `**` for strong emphasis and `~~` for strikethrough.
    case usual
    /// `_` for emphasis that overlaps strong emphasis, because `*` could merge with `**`. `<del>` for strikethrough
    /// where `~~` would be read as text. Strikethrough is never omitted, because that changes the meaning: a struck-out
    /// price would look current.
    case alternative
    /// No delimiters: the text is written without the style.
    case omitted
  }

  /// The class of the character next to a delimiter, for the flanking rules. `other` includes non-ASCII symbols.
  private enum Neighbor { case space, punctuation, word, other }

  private let line: InlineText
  /// The form of each mark in `line.marks`.
  private(set) var forms: [Form]

  init(_ line: InlineText, isParagraph: Bool) {
    self.line = line
    forms = Array(repeating: .usual, count: line.marks.count)
    if isParagraph { omitAmbiguousCode() }
    var strong = Int?.none
    var emphasis = Int?.none
    for (index, mark) in line.marks.enumerated() where mark.style.followsFlankingRules {
      if mark.style == .strong { strong = mark.startMarkIndex == nil ? index : nil }
      if mark.style == .emphasis { emphasis = mark.startMarkIndex == nil ? index : nil }
      if strong != nil, let emphasis { forms[emphasis] = .alternative }
      guard let start = mark.startMarkIndex else { continue }
      let worksInsideWord = forms[start] == .usual
      if line.marks[start].isSuppressed || followsEnd(start) || !isDelimiter(start, inward: 1, worksInsideWord)
        || !isDelimiter(index, inward: -1, worksInsideWord)
      {
        forms[start] = mark.style.isCosmetic ? .omitted : .alternative
      }
      forms[index] = forms[start]
    }
  }

  /// Omits the backticks of a code span that contains `]:` and is inside a link at the start of the paragraph. With the
  /// backticks, ``[`a]: b`](url)`` would parse as a link reference definition. Without them, the `]` is escaped like
  /// any other text.
  private mutating func omitAmbiguousCode() {
    // A definition must start with `[`. Emphasis marks before the link are skipped, because their delimiters may be
    // omitted.
    guard let link = line.marks.firstIndex(where: { !$0.style.isCosmetic }), line.marks[link].style.isLink,
      line.marks[link].offset == 0
    else { return }
    for (index, mark) in line.marks.enumerated().prefix(while: { $1.startMarkIndex != link }) where mark.style == .code
    {
      guard let start = mark.startMarkIndex, case let code = line.text[line.marks[start].offset..<mark.offset],
        zip(code, code.dropFirst()).contains(where: { "]" ~= $0 && ":" ~= $1 })
      else { continue }
      forms[start] = .omitted
      forms[index] = .omitted
    }
  }

  /// Returns whether another emphasis or strikethrough span ends exactly where the span with the start mark `index`
  /// begins. Its closing delimiter could then merge with this span's opening delimiter, as in `*a**b*`. Other start
  /// marks between the two are skipped, because their delimiters may be omitted.
  private func followsEnd(_ index: Int) -> Bool {
    line.marks[..<index].reversed().lazy.prefix {
      $0.style.followsFlankingRules && $0.offset == line.marks[index].offset
    }
    .contains { $0.startMarkIndex != nil }
  }

  /// Returns whether a parser would read the mark at `index` as a delimiter.
  ///
  /// - Parameters:
  ///   - inward: the direction toward the span's content: 1 for a start mark, -1 for an end mark.
  ///   - worksInsideWord: whether the delimiter works inside a word, which an underscore does not.
  private func isDelimiter(_ index: Int, inward: Int, _ worksInsideWord: Bool) -> Bool {
    let inner = neighbor(of: index, step: inward)
    let outer = neighbor(of: index, step: -inward)
    if outer.kind == .space || outer.kind == .punctuation { return inner.kind != .space }
    return worksInsideWord && inner.kind == .word && inner.isAdjacent
  }

  /// Classifies the character before (`step` is -1) or after (`step` is 1) the mark at `index`.
  ///
  /// The markup of a link, code span or similar at the same offset counts as punctuation. Emphasis and strikethrough
  /// marks are skipped, because their delimiters may not be written. `isAdjacent` is false if there is any other mark
  /// at the same offset in that direction.
  private func neighbor(of index: Int, step: Int) -> (kind: Neighbor, isAdjacent: Bool) {
    let offset = line.marks[index].offset
    var next = index + step
    while line.marks.indices.contains(next), line.marks[next].offset == offset {
      if !line.marks[next].style.followsFlankingRules, forms[next] != .omitted { return (.punctuation, false) }
      next += step
    }
    let scalars = String(
      decoding: step > 0 ? line.text[offset...].prefix(4) : line.text[..<offset].suffix(4), as: UTF8.self
    )
    .unicodeScalars
    return ((step > 0 ? scalars.first : scalars.last).map(Self.kind) ?? .space, next == index + step)
  }

  private static func kind(of scalar: Unicode.Scalar) -> Neighbor {
    if scalar.isASCII {
      return scalar <= " "
        ? .space : UInt8(scalar.value).isAlphanumeric ? .word : scalar == "\u{7F}" ? .other : .punctuation
    }
    return switch scalar.properties.generalCategory {
    case .spaceSeparator: .space
    case .connectorPunctuation, .dashPunctuation, .openPunctuation, .closePunctuation, .initialPunctuation,
      .finalPunctuation, .otherPunctuation:
      .punctuation
    case .uppercaseLetter, .lowercaseLetter, .otherLetter, .modifierLetter, .decimalNumber, .nonspacingMark: .word
    default: .other
    }
  }
}

extension InlineText.Style {
  fileprivate var followsFlankingRules: Bool { isCosmetic || self == .strikethrough }
}
