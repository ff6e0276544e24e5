/// The newest level of this project's selector syntax that a CSS selector uses. The cases are ordered from oldest to
/// newest. `NodeFeature` maps the level to the protocol version that a cluster node needs to support the selector.
package enum SelectorSyntax: Comparable {
  /// The selector uses none of the features of the later levels.
  case basic
  /// The selector uses `:contains()`, `::own-text`, `::html` or `::url()`.
  case extended
  /// The selector uses `::markdown` or `::json()`, respectively.
  case markdown, json

  /// Determines the level of `text`, which is parsed as a `Selector` or, if that fails, as an `ItemSelector` (a
  /// selector relative to a repeated element, such as a product in a list). The level is `basic` if both fail.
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
