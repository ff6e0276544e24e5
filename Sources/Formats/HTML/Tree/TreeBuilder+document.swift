/// The HTML Standard's insertion modes (the states of the tree construction stage) before and after the body, and those
/// for templates and framesets.
///
/// A method that is named after a mode processes one token. It returns nil if it consumed the token. A token that it
/// returns must be processed again, in the insertion mode that `mode` then holds.
///
/// `editor` holds the tree under construction. `editor.open` is the standard's stack of open elements, and
/// `editor.formatting` is its list of active formatting elements. `consumeSpaces` strips the leading whitespace from a
/// text token, and returns nil if nothing is left.
extension TreeBuilder {
  mutating func initial(_ token: TreeToken) -> TreeToken? {
    guard let token = consumeSpaces(of: token, inserting: false) else { return nil }
    guard case .doctype(let isQuirks) = token else { return reprocess(token, in: .beforeHTML) }
    self.isQuirks = isQuirks
    mode = .beforeHTML
    return nil
  }

  mutating func beforeHTML(_ token: TreeToken) -> TreeToken? {
    guard let token = consumeSpaces(of: token, inserting: false), !isStrayEndTag(token) else { return nil }
    mode = .beforeHead
    if case .start(.html, let tag) = token {
      editor.insert(tag)
      return nil
    }
    editor.insert(StartTag(name: Tag.html.name))
    return token
  }

  mutating func beforeHead(_ token: TreeToken) -> TreeToken? {
    guard let token = consumeSpaces(of: token, inserting: false), !isStrayEndTag(token) else { return nil }
    switch token {
    case .start(.html, _): return inBody(token)
    case .start(.head, let tag):
      head = editor.insert(tag)
      mode = .inHead
      return nil
    default:
      head = editor.insert(StartTag(name: Tag.head.name))
      return reprocess(token, in: .inHead)
    }
  }

  mutating func inHead(_ token: TreeToken) -> TreeToken? {
    guard let token = consumeSpaces(of: token, inserting: true) else { return nil }
    switch token {
    case .start(.html, _): return inBody(token)
    case .start(let kind, let tag) where kind.isMetadata: insertMetadata(kind, tag)
    case .start(.noscript, let tag):
      editor.insert(tag)
      mode = .inHeadNoscript
    case .end(.template, _): closeTemplate()
    case .start(.head, _): break
    case _ where isStrayEndTag(token): break
    default:
      editor.open.pop()
      return reprocess(token, in: .afterHead)
    }
    return nil
  }

  mutating func inHeadNoscript(_ token: TreeToken) -> TreeToken? {
    guard let token = consumeSpaces(of: token, inserting: true) else { return nil }
    switch token {
    case .start(.html, _): return inBody(token)
    case .start(let kind, let tag) where [.basefont, .bgsound, .link, .meta, .noframes, .style].contains(kind):
      insertMetadata(kind, tag)
    case .start(.head, _), .start(.noscript, _): break
    case .end(let kind, _) where kind != .br && kind != .noscript: break
    default:
      editor.open.pop()
      return reprocess(token, in: .inHead)
    }
    return nil
  }

  mutating func afterHead(_ token: TreeToken) -> TreeToken? {
    guard let token = consumeSpaces(of: token, inserting: true), !isStrayEndTag(token) else { return nil }
    switch token {
    case .start(.html, _): return inBody(token)
    case .start(.body, let tag):
      editor.insert(tag)
      allowsFrameset = false
      mode = .inBody
    case .start(.frameset, let tag):
      editor.insert(tag)
      mode = .inFrameset
    case .start(let kind, let tag) where kind.isMetadata:
      let index = editor.open.count
      editor.open.push(OpenElement(head, name: Tag.head.name))
      insertMetadata(kind, tag)
      editor.open.remove(at: index)
    case .start(.head, _), .end(.head, _): break
    default:
      editor.insert(StartTag(name: Tag.body.name))
      return reprocess(token, in: .inBody)
    }
    return nil
  }

  mutating func afterBody(_ token: TreeToken) -> TreeToken? {
    switch token {
    case .text(let text) where isWhitespace(text): return inBody(token)
    case .start(.html, _): return inBody(token)
    case .end(.html, _):
      mode = .afterAfterBody
      return nil
    default: return reprocess(token, in: .inBody)
    }
  }

  mutating func inOrAfterFrameset(_ token: TreeToken) -> TreeToken? {
    switch (token, mode) {
    case (.text(let text), _): insertOnlySpaces(of: text)
    case (.start(.html, _), _), (.start(.noframes, _), _): return inBody(token)
    case (.start(.frameset, let tag), .inFrameset): editor.insert(tag)
    case (.start(.frame, let tag), .inFrameset): editor.insertEmpty(tag)
    case (.end(.frameset, _), .inFrameset):
      editor.open.pop()
      if editor.open.current.tag != .frameset { mode = .afterFrameset }
    case (.end(.html, _), .afterFrameset): mode = .afterAfterFrameset
    default: break
    }
    return nil
  }

  mutating func inTemplate(_ token: TreeToken) -> TreeToken? {
    switch token {
    case .start(let kind, _) where !kind.isMetadata:
      switch kind {
      case .col: mode = .inColumnGroup
      case .tr: mode = .inTableBody
      case .td, .th: mode = .inRow
      default: mode = kind.isTablePart ? .inTable : .inBody
      }
      editor.open.setTemplateMode(mode)
      return token
    case .end(let kind, _) where kind != .template: return nil
    default: return inBody(token)
    }
  }

  /// Inserts an element that follows the "in head" rules wherever it appears, such as `meta`, `title` or `script`.
  mutating func insertMetadata(_ kind: Tag, _ tag: StartTag) {
    switch kind {
    case .title: insert(tag, content: .rcdata)
    case .noframes, .style: insert(tag, content: .rawText)
    case .script: insert(tag, content: .script)
    case .template:
      editor.insert(tag)
      editor.formatting.pushMarker()
      allowsFrameset = false
      mode = .inTemplate
    default: editor.insertEmpty(tag)
    }
  }

  /// Closes the innermost `template`. Returns false if none is open.
  @discardableResult
  mutating func closeTemplate() -> Bool {
    guard editor.open.close(.template, in: []) else { return false }
    editor.formatting.clearToMarker()
    mode = editor.open.insertionMode
    return true
  }

  /// Returns whether the token is an end tag other than `</head>`, `</body>`, `</html>` and `</br>`. Such a tag is
  /// ignored before the body, unless the current mode has a rule for it.
  private func isStrayEndTag(_ token: TreeToken) -> Bool {
    guard case .end(let kind, _) = token else { return false }
    return kind != .head && kind != .body && kind != .html && kind != .br
  }
}
