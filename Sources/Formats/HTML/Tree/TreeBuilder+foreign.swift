/// The HTML Standard's rules for parsing tokens in foreign content (SVG and MathML). Unlike the standard, this parser
/// does not restore the case of names such as `foreignObject`: all names stay lowercase.
///
/// `editor` holds the tree and the stack of open elements (`editor.open`). An SVG or MathML element `containsHTML` if
/// it is one of the standard's integration points, such as `foreignObject`, whose content is parsed as HTML.
extension TreeBuilder {
  /// Returns whether the rules for foreign content apply to the token. The current node (the innermost open element)
  /// must be an SVG or MathML element.
  func followsForeignRules(_ token: TreeToken) -> Bool {
    let current = editor.open.current
    switch token {
    case .text: return !current.containsHTML
    case .start(.mglyph, _), .start(.malignmark, _): return !current.traits.contains(.htmlIntegrationPoint)
    case .start(.svg, _) where current.namespace == .mathML && Tag(current.name) == .annotationXML: return false
    case .start: return !current.containsHTML
    case .end: return true
    default: return false
    }
  }

  /// Processes a token in foreign content. Returns nil if the token was consumed. Otherwise returns the token, which
  /// the caller must process by the rules of the current insertion mode.
  mutating func inForeignContent(_ token: TreeToken) -> TreeToken? {
    switch token {
    case .text(let text):
      editor.insertText(text)
      if allowsFrameset, !isWhitespace(text) { allowsFrameset = false }
      return nil
    case .start(let kind, let tag) where !kind.endsForeignContent && !isHTMLFont(kind, tag):
      insertForeign(tag, namespace: editor.open.current.namespace)
      return nil
    case .end(let kind, let name) where kind != .br && kind != .p:
      guard editor.open.contains(name: name),
        let index = editor.open.index(in: [], where: { $0.name == name || $0.namespace == .html }),
        editor.open[index].namespace != .html
      else { return token }
      editor.open.pop(through: index)
      return nil
    default:
      while !editor.open.current.containsHTML { editor.open.pop() }
      return token
    }
  }

  mutating func insertForeign(_ tag: StartTag, namespace: OpenElement.Namespace) {
    if tag.isSelfClosing { editor.insertEmpty(tag) } else { editor.insert(tag, namespace: namespace) }
  }

  /// Returns whether the tag is a `font` with a `color`, `face` or `size` attribute. Such a tag is HTML's `font` rather
  /// than SVG's, so it ends foreign content.
  private func isHTMLFont(_ kind: Tag, _ tag: StartTag) -> Bool {
    kind == .font && [Tag.color, .face, .size].contains { editor.tree.attribute($0.name, in: tag.attributes) != nil }
  }
}
