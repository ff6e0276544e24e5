/// Scans text for TeX formulas, such as `$x^2$`, that MathJax or KaTeX would render in a browser. `next()` returns the
/// range of each formula, including its delimiters. `MarkdownWriter` writes these ranges as code spans, so that the TeX
/// needs no escaping.
struct TeXScanner {
  private let text: Bytes
  private var offset = 0
  /// The opening delimiters for which a search reached the end of the text without finding the closing delimiter. Each
  /// is stored as the character after its backslash: `(`, `[`, or `b` for `\begin{`. They are not searched for again,
  /// which keeps the scan linear.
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

  /// Returns the offset after the `\(…\)`, `\[…\]` or `\begin{…}…\end{…}` that begins at `start`, or nil if there is no
  /// such formula.
  private mutating func endOfBrackets(from start: Int) -> Int? {
    let opening = text[start + 1]
    let isEnvironment = text.has(word: "\\begin{", at: start)
    guard "(" ~= opening || "[" ~= opening || isEnvironment, !unclosed.contains(opening) else { return nil }
    var index = start
    var depth = 0
    while index < text.count {
      if !isEnvironment {
        if text.has("(" ~= opening ? ")" : "]", at: index + 1) { return index + 2 }
        // A second `\(` came before any `\)`. A later `\)` would close the second one, so the `\(` at `start` is plain
        // text, as in the path `C:\(x86)`.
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

  /// Returns the offset after the `$…$` or `$$…$$` that begins at `start`, or nil if there is no such formula.
  ///
  /// Dollar signs also begin prices and shell variables, so a formula must meet these conditions:
  /// - Its content passes `looksLikeTeX`.
  /// - The closing `$` is not directly followed by a letter, a digit, `_`, `{` or `(`.
  /// - Between single dollar signs, its content does not start or end with whitespace.
  private func endOfDollars(from start: Int) -> Int? {
    let width = text.has("$", at: start + 1) ? 2 : 1
    let closing = text.find("$", from: start + width)
    let formula = text.part((start + width)..<closing)
    let end = closing + width
    guard text.has("$", at: end - 1), Self.looksLikeTeX(formula) else { return nil }
    if width == 1, text[start + 1].isSpace || text[closing - 1].isSpace { return nil }
    return end < text.count && (text[end].isAlphanumeric || "_{(".utf8.contains(text[end])) ? nil : end
  }

  /// Returns whether `formula` has a character typical of TeX. An asterisk counts only before a letter or digit,
  /// because an asterisk at the end of a word usually marks a footnote.
  private static func looksLikeTeX(_ formula: Bytes) -> Bool {
    formula.contains(where: "\\^_{".utf8.contains)
      || zip(formula, formula.dropFirst()).contains { "*" ~= $0 && $1.isAlphanumeric }
  }
}

extension HTMLDocument {
  /// Returns whether the node is a `<script type="math/tex">`, which holds the TeX source of a formula for MathJax 2.
  func isFormulaScript(_ node: Node) -> Bool {
    name(of: node) == Tag.script.name && attribute(Tag.type.name, of: node)?.starts(with: "math/tex".utf8) == true
  }

  /// Returns whether the node is a MathJax preview: an element that replaces the formula script after it until
  /// MathJax has loaded.
  func isFormulaPreview(_ node: Node) -> Bool {
    kind(of: node) == .element && nextSibling(of: node).map(isFormulaScript) == true
      && hasAttribute(.class, "mathjax_preview", node)
  }

  /// Returns the TeX source of a `math` element or formula script, or nil if it has none. The source is more useful
  /// than the text content of a `math` element, in which fractions and exponents are no longer recognizable.
  ///
  /// - Parameter work: the remaining work budget, which bounds the CPU time per page. The source's length is subtracted
  ///   from it.
  func formulaSource(of math: Node, work: inout Int) -> ArraySlice<UInt8>? {
    let annotation = firstElement(in: math).flatMap { children(of: $0).first { name(of: $0) == .annotation } }
    let holder = isFormulaScript(math) ? math : annotation
    let source = attribute(.altText, of: math) ?? holder.flatMap(firstChild).map(data)
    work -= source?.count ?? 0
    return source?.isEmpty == false ? source : nil
  }
}
