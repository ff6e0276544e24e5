/// A fenced code block for Markdown output: the text of a preformatted element, such as `pre`, and the language given
/// to its syntax highlighter.
///
/// A `work` parameter is the remaining work budget, which bounds the CPU time per page. Each function subtracts its
/// cost from that budget.
package struct CodeBlock {
  private static let languagePrefixes = ["language-", "lang-", "highlight-source-", "highlight-"].map { Array($0.utf8) }
  /// The values that highlighters use in place of a language when there is none.
  private static let unnamedLanguages = ["default", "none"].map { ArraySlice($0.utf8) }
  /// The classes that highlighters give to the line number gutter.
  private static let gutterClasses = ["gutter", "line-number", "lineno", "linenos", "linenumber", "ln", "lnt"].map {
    ArraySlice($0.utf8)
  }
  /// The number of ancestors of `pre` to search for a language or a gutter class. Highlighters put the language on
  /// `pre`, on the `code` inside it, or on one of its two nearest ancestors.
  private static let wrappers = 2
  /// The maximum number of attributes, and of bytes per value, that are read from an element. Many code blocks can
  /// share one ancestor, so reading all of that ancestor's attributes for every block could take quadratic time.
  private static let attributeLimit = (count: 16, bytes: 200)

  /// The code. If it comes from an HTML element, its leading and trailing blank lines are removed.
  private(set) var text: ArraySlice<UInt8>
  private var language: ArraySlice<UInt8> = []

  package init(plain text: [UInt8]) { self.text = text.dropLast(text.last == 0x0A ? 1 : 0) }

  /// Reads the code in `element`, without line numbers and without the descendants for which `isOmitted` returns true.
  init(_ element: Node, in document: HTMLDocument, isOmitted: (Node) -> Bool, work: inout Int) {
    var text: [UInt8] = []
    document.walk(element) { node, visit in
      work -= 1 + document.data(of: node).count
      let role = ElementRole(of: node, in: document)
      if node != element, role == .hidden || role == .control || isOmitted(node) { return false }
      if visit == .start, Self.isLineNumber(node, in: document) { return false }
      if role == .text { text += document.data(of: node) }
      if role == .lineBreak && visit == .start || role.isBlock && text.last ?? 0x0A != 0x0A { text.append(0x0A) }
      return role != .text
    }
    // Carriage returns become spaces. A Markdown parser treats a carriage return as a line break, and the new line
    // would lack the prefix of the enclosing block quote or list item.
    for index in text.indices where text[index] == 0x0D { text[index] = 0x20 }
    let first = text.firstIndex { !$0.isSpace } ?? 0
    let last = text.lastIndex { !$0.isSpace }
    let start = text[..<first].lastIndex(of: 0x0A).map { $0 + 1 } ?? 0
    self.text = last.map { text[start..<(text[$0...].firstIndex(of: 0x0A) ?? text.count)] } ?? []
    let wrappers = sequence(first: element, next: document.parent).prefix(1 + Self.wrappers)
    if self.text.allSatisfy(\.isDigitOrSpace), wrappers.contains(where: { Self.isGutter($0, in: document) }) {
      self.text = []
    }
    let candidates = [document.firstElement(in: element)].compactMap(\.self) + wrappers
    language = candidates.lazy.compactMap { Self.language(of: $0, in: document) }.first ?? []
  }

  /// The block as Markdown. The fence is longer than any run of backticks in the code.
  package var markup: [UInt8] {
    let fence = [UInt8](repeating: UInt8(ascii: "`"), count: max(3, text.longestRun(of: UInt8(ascii: "`")) + 1))
    return Array([fence[...], language, [0x0A], text, [0x0A], fence[...]].joined())
  }

  private static func isLineNumber(_ node: Node, in document: HTMLDocument) -> Bool {
    guard let child = document.firstChild(of: node), child == document.lastChild(of: node) else { return false }
    let text = document.data(of: document.firstChild(of: child) ?? child)
    return (1...8).contains(text.count) && text.allSatisfy(\.isDigitOrSpace) && isGutter(node, in: document)
  }

  /// Returns whether the element has the class of a line number gutter. Some highlighters give that class to the code
  /// as well, so callers must also check that the text is only digits and whitespace.
  private static func isGutter(_ node: Node, in document: HTMLDocument) -> Bool {
    document.attributes(of: node).prefix(attributeLimit.count).contains { name, value in
      name == .class
        && value.prefix(attributeLimit.bytes).split(whereSeparator: \.isSpace).contains(where: gutterClasses.contains)
    }
  }

  private static func language(of node: Node, in document: HTMLDocument) -> ArraySlice<UInt8>? {
    let names = document.attributes(of: node).prefix(attributeLimit.count).flatMap { name, value in
      let words = value.prefix(attributeLimit.bytes).split(whereSeparator: \.isSpace)
      if name == .dataLanguage || name == .dataLang { return words }
      guard name == .class else { return [] }
      return words.compactMap { word in languagePrefixes.first(where: word.starts).map { word.dropFirst($0.count) } }
    }
    return names.first { name in
      !name.isEmpty && !unnamedLanguages.contains(name)
        && name.allSatisfy { $0.isAlphanumeric || "+#._-".utf8.contains($0) }
    }
  }
}

extension UInt8 {
  fileprivate var isDigitOrSpace: Bool { self &- 0x30 < 10 || isSpace }
}
