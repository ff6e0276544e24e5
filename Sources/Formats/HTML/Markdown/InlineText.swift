/// Collects the text of one paragraph, heading or table cell while `MarkdownWriter` converts HTML to Markdown. The text
/// has collapsed whitespace and properly nested spans. A span is a range of the text that has one `Style`, such as the
/// content of a `b` element.
///
/// A span opens at its first character and closes after its last, so it has no leading or trailing whitespace. Only the
/// span of an image can be empty. The active styles (those between `begin` and `end`) persist across `clear()`, because
/// an HTML link may contain several paragraphs.
struct InlineText {
  /// An inline style. The value of `link` and `image` is the URL.
  enum Style: Equatable {
    case strong, emphasis, strikethrough, superscript, `subscript`, code
    case link(String)
    case image(String)

    /// Whether omitting the style changes only the appearance.
    var isCosmetic: Bool { self == .strong || self == .emphasis }
    var isLink: Bool { if case .link = self { true } else { false } }
  }

  /// The start or the end of a span.
  struct Mark {
    let style: Style
    /// The byte offset in `text`.
    let offset: Int
    /// The index of the matching start mark; nil if this is a start mark.
    let startMarkIndex: Int?
    /// Whether the span's Markdown delimiters, such as `**`, must not be written. It is set only on a start mark.
    var isSuppressed = false
  }

  /// The whitespace between two pieces of content: none, a space or a hard line break.
  enum Gap: Comparable { case none, space, line }

  /// The unescaped text. A line feed is a hard line break.
  private(set) var text: [UInt8] = []
  private(set) var marks: [Mark] = []
  /// The pending whitespace, which is written only if more content follows.
  private(set) var gap = Gap.none
  /// The active styles, outermost first. `.code` is always last, because a Markdown code span cannot contain markup.
  private var styles: [Style] = []
  /// The indexes in `marks` of the open spans' start marks, outermost first.
  private var open: [Int] = []
  /// The number of open spans, counted from the outermost, whose HTML elements have not ended since content was last
  /// appended. Only these spans may extend across whitespace.
  private var continuingSpanCount = 0

  var isEmpty: Bool { text.isEmpty && marks.isEmpty }

  /// Activates a style and returns true, in which case the caller must call `end` later. Returns false if the style
  /// would have no effect: it is already active, is a link inside a link, or is cosmetic inside code.
  mutating func begin(_ style: Style) -> Bool {
    let isCode = styles.last == .code
    if styles.contains(where: { $0 == style || $0.isLink && style.isLink }) || isCode && style.isCosmetic {
      return false
    }
    // If an open span has an equal style, its value is reused. Equal link URLs then share their storage, so comparing
    // them for each text node takes constant time.
    let style = open.lazy.map { [marks] in marks[$0].style }.first { $0 == style } ?? style
    styles.insert(style, at: styles.count - (isCode ? 1 : 0))
    return true
  }

  mutating func end(_ style: Style) {
    guard let index = styles.lastIndex(of: style) else { return }
    styles.remove(at: index)
    continuingSpanCount = min(continuingSpanCount, index)
  }

  /// Requests whitespace before the next content. Of several requests, the largest gap wins.
  mutating func separate(by gap: Gap) { self.gap = max(self.gap, gap) }

  mutating func append(_ source: Bytes) {
    var isPrepared = false
    source.forEachWord { word in
      if word.lowerBound > 0 { separate(by: .space) }
      if isPrepared { text.append(0x20) } else { prepare(styles) }
      text += source.part(word)
      isPrepared = true
      gap = .none
    }
    if source.endsInSpace { separate(by: .space) }
  }

  mutating func appendImage(_ url: String, description: Bytes) {
    prepare(styles.filter { $0 != .code } + [.image(url)])
    let start = text.count
    description.forEachWord { word in
      if text.count > start { text.append(0x20) }
      text += description.part(word)
    }
    close(keeping: open.count - 1)
  }

  /// Closes all open spans. Call this before reading `marks`.
  mutating func closeSpans() { close(keeping: 0) }

  mutating func clear() {
    text.removeAll(keepingCapacity: true)
    marks.removeAll(keepingCapacity: true)
  }

  /// Prepares for content with the `wanted` styles: closes the spans that do not continue, writes the pending
  /// whitespace, and opens the missing spans.
  private mutating func prepare(_ wanted: [Style]) {
    var kept = 0
    while kept < min(open.count, wanted.count), marks[open[kept]].style == wanted[kept] { kept += 1 }
    if gap != .none { kept = min(kept, continuingSpanCount) }
    if gap == .line, kept > 0, wanted[kept - 1] == .code { kept -= 1 }
    if gap == .none, kept < open.count, continueCode(wanted) { return }
    close(keeping: kept)
    if gap != .none, !isEmpty { text.append(gap == .line ? 0x0A : 0x20) }
    for style in wanted[kept...] {
      open.append(marks.count)
      marks.append(Mark(style: style, offset: text.count, startMarkIndex: nil))
    }
    gap = .none
    continuingSpanCount = open.count
  }

  /// Extends the open code span to the new content, instead of starting a second code span directly after it. The
  /// extended span loses any emphasis that does not cover all of it.
  ///
  /// Two adjacent code spans would be separated only by emphasis delimiters. Those may be omitted from the output, and
  /// the backticks of the two spans would then merge.
  ///
  /// - Returns: false if the span was not extended, because the new content is not code, or because its styles differ
  ///   from those of the open spans in more than emphasis.
  private mutating func continueCode(_ wanted: [Style]) -> Bool {
    let current = open.map { marks[$0].style }
    guard wanted.last == .code, current.filter({ !$0.isCosmetic }) == wanted.filter({ !$0.isCosmetic }) else {
      return false
    }
    for start in open where !wanted.contains(marks[start].style) { marks[start].isSuppressed = true }
    return true
  }

  private mutating func close(keeping count: Int) {
    while open.count > count, let start = open.popLast() {
      marks.append(Mark(style: marks[start].style, offset: text.count, startMarkIndex: start))
    }
  }
}

extension UnsafeBufferPointer<UInt8> {
  /// Calls `body` with the range of each word. Spaces, control characters and U+00A0 separate words.
  @inline(__always)
  fileprivate func forEachWord(_ body: (Range<Int>) -> Void) {
    var start = 0
    var index = 0
    while index < count {
      let width = self[index] <= 0x20 ? 1 : isNoBreakSpace(at: index) ? 2 : 0
      if width > 0 {
        if start < index { body(start..<index) }
        start = index &+ width
      }
      index &+= Swift.max(1, width)
    }
    if start < count { body(start..<count) }
  }

  fileprivate var endsInSpace: Bool { last.map { $0 <= 0x20 } == true || count > 1 && isNoBreakSpace(at: count - 2) }

  private func isNoBreakSpace(at index: Int) -> Bool {
    self[index] == 0xC2 && index + 1 < count && self[index + 1] == 0xA0
  }
}
