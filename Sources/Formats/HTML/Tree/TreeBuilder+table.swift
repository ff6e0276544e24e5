/// The HTML Standard's insertion modes (the states of the tree construction stage) for tables.
///
/// A method that is named after a mode processes one token. It returns nil if it consumed the token. A token that it
/// returns must be processed again, in the insertion mode that `mode` then holds.
///
/// `editor` holds the tree under construction. `editor.open` is the standard's stack of open elements, and
/// `editor.formatting` is its list of active formatting elements, such as an unclosed `b`. A marker in that list keeps
/// earlier entries from being reopened inside a cell or caption.
extension TreeBuilder {
  mutating func inTable(_ token: TreeToken) -> TreeToken? {
    let current = editor.open.current.tag
    switch token {
    case .text(let text) where (current.isTablePart || current == .table || current == .template) && isWhitespace(text):
      editor.insertText(text)
    case .start(let kind, let tag) where kind.isTablePart:
      editor.open.clear { $0 == .table }
      // A `col` implies a `colgroup`, and a row or cell implies a `tbody`. The token is then reprocessed inside the
      // implied element.
      let child: Tag = kind == .col ? .colgroup : kind == .tr || kind.isCell ? .tbody : kind
      editor.insert(child == kind ? tag : StartTag(name: child.name))
      if child == .caption { editor.formatting.pushMarker() }
      mode = editor.open.insertionMode
      if child != kind { return token }
    case .start(.table, _), .end(.table, _):
      guard editor.open.close(.table, in: .tableScope) else { break }
      mode = editor.open.insertionMode
      if case .start = token { return token }
    case .end(let kind, _) where kind.isTablePart || kind == .body || kind == .html: break
    case .start(.style, _), .start(.script, _), .start(.template, _), .end(.template, _): return inBody(token)
    case .start(.input, let tag) where editor.hasAttribute(.type, "hidden", tag): editor.insertEmpty(tag)
    case .start(.form, let tag):
      if form == nil, editor.open.index(of: .template) == nil { form = editor.insertEmpty(tag) }
    default:
      // Content that a table cannot hold is inserted before the table, which the standard calls foster parenting.
      editor.isFosterParenting = true
      defer { editor.isFosterParenting = false }
      return inBody(token)
    }
    return nil
  }

  mutating func inCaption(_ token: TreeToken) -> TreeToken? {
    switch token {
    case .start(let kind, _) where kind.isTablePart: return closeCaption() ? token : nil
    case .end(.table, _): return closeCaption() ? token : nil
    case .end(.caption, _): _ = closeCaption()
    case .end(let kind, _) where kind.isTablePart || kind == .body || kind == .html: break
    default: return inBody(token)
    }
    return nil
  }

  mutating func inColumnGroup(_ token: TreeToken) -> TreeToken? {
    guard let token = consumeSpaces(of: token, inserting: true) else { return nil }
    switch token {
    case .start(.html, _), .start(.template, _), .end(.template, _): return inBody(token)
    case .start(.col, let tag): editor.insertEmpty(tag)
    case .end(.col, _): break
    case _ where editor.open.current.tag == .colgroup:
      editor.open.pop()
      return reprocess(token, in: .inTable)
    case .text(let text): insertOnlySpaces(of: text)
    default: break
    }
    return nil
  }

  mutating func inTableBody(_ token: TreeToken) -> TreeToken? {
    switch token {
    case .start(let kind, let tag) where kind == .tr || kind.isCell:
      editor.open.clear(to: \.isTableSection)
      editor.insert(kind == .tr ? tag : StartTag(name: Tag.tr.name))
      mode = .inRow
      return kind == .tr ? nil : token
    case .end(let kind, _) where kind.isTableSection:
      if editor.open.close(kind, in: .tableScope) { mode = .inTable }
      return nil
    case .start(let kind, _) where kind.isTablePart: return closeSection() ? token : nil
    case .end(.table, _): return closeSection() ? token : nil
    default: return inTable(token)
    }
  }

  mutating func inRow(_ token: TreeToken) -> TreeToken? {
    switch token {
    case .start(let kind, let tag) where kind.isCell:
      editor.open.clear { $0 == .tr }
      editor.insert(tag)
      editor.formatting.pushMarker()
      mode = .inCell
    case .end(.tr, _): _ = closeRow()
    case .start(let kind, _) where kind.isTablePart: return closeRow() ? token : nil
    case .end(.table, _): return closeRow() ? token : nil
    case .end(let kind, _) where kind.isTableSection: return isInTableScope(kind) && closeRow() ? token : nil
    default: return inTable(token)
    }
    return nil
  }

  mutating func inCell(_ token: TreeToken) -> TreeToken? {
    switch token {
    case .start(let kind, _) where kind.isTablePart: return closeCell() ? token : nil
    case .end(let kind, _) where kind == .table || kind == .tr || kind.isTableSection || kind.isCell:
      return isInTableScope(kind) && closeCell() && !kind.isCell ? token : nil
    case .end(let kind, _) where kind.isTablePart || kind == .body || kind == .html: return nil
    default: return inBody(token)
    }
  }

  private func isInTableScope(_ kind: Tag) -> Bool { editor.open.index(of: kind, in: .tableScope) != nil }

  private mutating func closeCaption() -> Bool { close({ $0 == .caption }, hasMarker: true, then: .inTable) }
  private mutating func closeSection() -> Bool { close(\.isTableSection, hasMarker: false, then: .inTable) }
  private mutating func closeRow() -> Bool { close({ $0 == .tr }, hasMarker: false, then: .inTableBody) }
  private mutating func closeCell() -> Bool { close(\.isCell, hasMarker: true, then: .inRow) }

  /// Closes the innermost matching element and switches to the mode `next`. Does nothing and returns false if no
  /// matching element is in table scope.
  ///
  /// - Parameter hasMarker: Whether opening the element added a marker to the list of active formatting elements. If
  ///   so, the list is cleared up to that marker.
  private mutating func close(_ matches: (Tag) -> Bool, hasMarker: Bool, then next: InsertionMode) -> Bool {
    guard let index = editor.open.index(in: .tableScope, where: { matches($0.tag) }) else { return false }
    editor.open.pop(through: index)
    if hasMarker { editor.formatting.clearToMarker() }
    mode = next
    return true
  }
}
