/// The newest syntax that a selector uses, which older nodes lack.
package enum SelectorSyntax: Comparable {
  case basic
  /// `:contains()`, `::own-text`, `::html` or `::url()`.
  case extended
  case markdown, json

  /// For the selector of a page or of an item's field. An invalid one is basic.
  package init(of text: String) {
    guard text.utf8.contains(UInt8(ascii: ":")) else {
      self = .basic
      return
    }
    let parts =
      (try? Selector(text)).map { ($0.program, $0.groups.map(\.output)) }
      ?? (try? ItemSelector(text)).map { ($0.program, $0.outputs.map(\.output)) }
    self = max(parts?.0.readsText == true ? .extended : .basic, parts?.1.map(Self.init).max() ?? .basic)
  }

  private init(_ output: SelectorOutput) {
    self =
      switch output {
      case .text, .attribute: .basic
      case .ownText, .html, .url: .extended
      case .markdown: .markdown
      case .json: .json
      }
  }
}
