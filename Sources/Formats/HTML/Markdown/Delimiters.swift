/// Chooses the Markdown delimiters for each span of an `InlineText`. A span is a pair of marks: a start and an end.
///
/// Whether `*`, `_` and `~` are delimiters or text depends on the adjacent characters (the flanking rules of
/// CommonMark, section 6.2). They are used only where every version of those rules reads them as delimiters.
struct Delimiters {
  enum Form {
    /// The default delimiters, such as `*` for emphasis, `**` for strong emphasis and `~~` for strikethrough.
    case usual
    /// `_` for emphasis, where its `*` would merge with the `**` of strong emphasis. `<del>` for strikethrough, where
    /// `~~` would be read as text. Strikethrough is never omitted, because an old price would then look current.
    case alternative
    /// No delimiters: the text is written without the style.
    case omitted
  }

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

  /// Omits code span delimiters that would turn a paragraph into a link reference definition, as in ``[`a]: b`](url)``.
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

  /// Returns whether another span ends at the offset of the start mark at `index`. The two delimiters could then merge
  /// into one run, because they may use the same character and any opening delimiters between them may be omitted.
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

  /// Classifies the character next to a mark in the direction of `step`. Skips other emphasis and strikethrough marks,
  /// which may be omitted.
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
