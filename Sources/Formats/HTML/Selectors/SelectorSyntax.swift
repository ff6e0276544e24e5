/// The newest syntax level that a CSS selector uses, with the cases in order from oldest to newest. It determines which
/// protocol version a cluster node needs in order to support the selector.
package enum SelectorSyntax: Comparable {
  /// None of the features of the later levels.
  case basic
  /// `:contains()`, `::own-text`, `::html` or `::url()`.
  case extended
  case markdown, json

  /// Determines the level of a page selector or an item's field selector. An invalid selector is `basic`.
  package init(of text: String) {
    guard text.utf8.contains(UInt8(ascii: ":")) else {
      self = .basic
      return
    }
    let parts =
      (try? Selector(text)).map { ($0.program, $0.groups.map(\.output)) }
      ?? (try? ItemSelector(text)).map { ($0.program, $0.outputs.map(\.output)) }
    self = max(parts?.0.usesContains == true ? .extended : .basic, parts?.1.map(Self.init).max() ?? .basic)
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
