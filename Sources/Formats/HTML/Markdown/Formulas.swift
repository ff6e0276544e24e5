/// Finds the TeX formulas in a text that MathJax or KaTeX would render in the browser. Each range includes the
/// delimiters.
struct TeXScanner {
  private let text: Bytes
  private var offset = 0
  /// The opening delimiters that the rest of the text never closes, each identified by the character after its
  /// backslash. Remembering them keeps the scan linear.
  private var unclosed: [UInt8] = []

  init(_ text: Bytes) { self.text = text }

  mutating func next() -> Range<Int>? {
    while case let start = text.find("\\", "$", "$", from: offset), start + 1 < text.count {
      if let end = "$" ~= text[start] ? endOfDollars(from: start) : endOfBrackets(from: start) {
        offset = end
        return start..<end
      }
      offset = start + 2
    }
    return nil
  }

  /// Returns the end offset of `\(…\)`, `\[…\]` or `\begin{…}…\end{…}`, or nil if none starts here.
  private mutating func endOfBrackets(from start: Int) -> Int? {
    let opening = text[start + 1]
    let isEnvironment = text.has(word: "\\begin{", at: start)
    guard "(" ~= opening || "[" ~= opening || isEnvironment, !unclosed.contains(opening) else { return nil }
    var index = start
    var depth = 0
    while index < text.count {
      if !isEnvironment {
        if text.has("(" ~= opening ? ")" : "]", at: index + 1) { return index + 2 }
        // The closing `\)` would belong to this second `\(`, so the first `\(` is plain text, as in `C:\(x86)`.
        if "(" ~= opening, index > start, text.has("(", at: index + 1) { return nil }
      } else if text.has(word: "\\begin{", at: index) {
        depth += 1
      } else if text.has(word: "\\end{", at: index) {
        depth -= 1
        if depth == 0 { return min(text.find("}", from: index) + 1, text.count) }
      }
      index = text.find("\\", from: min(index + 2, text.count))
    }
    unclosed.append(opening)
    return nil
  }

  /// Returns the end offset of `$…$` or `$$…$$`, or nil if none starts here. Dollar signs also begin prices and shell
  /// variables, so a formula must contain a character typical of TeX and not be followed by a word or number. With
  /// single dollar signs, it also must not start or end with whitespace.
  private func endOfDollars(from start: Int) -> Int? {
    let width = text.has("$", at: start + 1) ? 2 : 1
    let closing = text.find("$", from: start + width)
    let formula = text.part((start + width)..<closing)
    let end = closing + width
    guard text.has("$", at: end - 1), Self.looksLikeTeX(formula) else { return nil }
    if width == 1, text[start + 1].isSpace || text[closing - 1].isSpace { return nil }
    return end < text.count && (text[end].isAlphanumeric || "_{(".utf8.contains(text[end])) ? nil : end
  }

  /// Returns whether the text has a character typical of TeX. An asterisk counts only before a letter or digit, because
  /// one at the end of a word marks a footnote.
  private static func looksLikeTeX(_ formula: Bytes) -> Bool {
    formula.contains(where: "\\^_{".utf8.contains)
      || zip(formula, formula.dropFirst()).contains { "*" ~= $0 && $1.isAlphanumeric }
  }
}

extension HTMLDocument {
  /// Returns whether the node is a `math/tex` script, from which MathJax 2 reads TeX.
  func isFormulaScript(_ node: Node) -> Bool {
    name(of: node) == Tag.script.name && attribute(Tag.type.name, of: node)?.starts(with: "math/tex".utf8) == true
  }

  /// Returns whether the element is a preview of the formula script after it, which is shown until MathJax has loaded.
  func isFormulaPreview(_ node: Node) -> Bool {
    kind(of: node) == .element && nextSibling(of: node).map(isFormulaScript) == true
      && hasAttribute(.class, "mathjax_preview", node)
  }

  /// Returns the TeX source of a `math` element or formula script, or nil if it has none. The source is preferred to
  /// the text content of MathML, which loses fractions and exponents.
  ///
  /// - Parameter work: the remaining work budget, from which the source's length is subtracted.
  func formulaSource(of math: Node, work: inout Int) -> ArraySlice<UInt8>? {
    let annotation = firstElement(in: math).flatMap { children(of: $0).first { name(of: $0) == .annotation } }
    let holder = isFormulaScript(math) ? math : annotation
    let source = attribute(.altText, of: math) ?? holder.flatMap(firstChild).map(data)
    work -= source?.count ?? 0
    return source?.isEmpty == false ? source : nil
  }
}
