/// The HTML Standard's rules for the "in body" insertion mode, the parser state that handles most of a page's content.
///
/// `editor` holds the tree, the stack of open elements (`editor.open`) and the list of active formatting elements
/// (`editor.formatting`), which is used to reopen elements such as `b` that were closed early. `allowsFrameset` is the
/// standard's "frameset-ok" flag. A `kind` identifies a tag's name, and a `StartTag` also carries its attributes.
extension TreeBuilder {
  /// Processes a token. Other insertion modes can return a token to have it reprocessed; this mode always returns nil.
  mutating func inBody(_ token: TreeToken) -> TreeToken? {
    switch token {
    case .text(let text):
      editor.reopenFormatting()
      editor.insertText(text)
      if allowsFrameset, !isWhitespace(text) { allowsFrameset = false }
    case .start(let kind, let tag):
      if !startStructure(kind, tag), !startBlock(kind, tag) { startPhrasing(kind, tag) }
    case .end(let kind, let name): handleEndTag(kind, name)
    default: break
    }
    return nil
  }

  private var isInTemplate: Bool { editor.open.index(of: .template) != nil }

  /// Handles a start tag for document structure (`html`, `body`, `frameset`) or metadata, and ignores a misplaced
  /// `frame`, `head` or table part such as `tr`. Returns true for all of these tags and false for any other.
  private mutating func startStructure(_ kind: Tag, _ tag: StartTag) -> Bool {
    var hasBody: Bool { editor.open.count > 1 && editor.open[1].tag == .body }
    switch kind {
    case .html: if !isInTemplate { deferAttributes(of: tag, into: editor.open[0].node) }
    case .body:
      guard hasBody, !isInTemplate else { break }
      allowsFrameset = false
      deferAttributes(of: tag, into: editor.open[1].node)
    case .frameset:
      guard hasBody, allowsFrameset else { break }
      editor.tree.detach(editor.open[1].node)
      editor.open.pop(through: 1)
      editor.insert(tag)
      mode = .inFrameset
    case _ where kind.isMetadata: insertMetadata(kind, tag)
    default: return kind.isTablePart || kind == .frame || kind == .head
    }
    return true
  }

  /// Handles the start tag of a block-level element, which normally closes an open `p` first. Returns false, and does
  /// nothing, for any other tag.
  private mutating func startBlock(_ kind: Tag, _ tag: StartTag) -> Bool {
    switch kind {
    case .p, .plaintext: break
    case .pre, .listing:
      skipsNewline = true
      allowsFrameset = false
    case .table, .hr, .xmp: allowsFrameset = false
    case .form: if form != nil, !isInTemplate { return true }
    case .li, .dd, .dt: closeListItem(before: kind)
    default: guard kind.isBlock || kind.isHeading else { return false }
    }
    if kind != .table || !isQuirks { editor.open.close(.p, in: .buttonScope) }
    switch kind {
    case .plaintext: insert(tag, content: .plainText)
    case .xmp:
      editor.reopenFormatting()
      insert(tag, content: .rawText)
    case .hr:
      if isInSelect { editor.open.generateImpliedEndTags() }
      editor.insertEmpty(tag)
    default:
      if kind.isHeading, editor.open.current.tag.isHeading { editor.open.pop() }
      let node = editor.insert(tag)
      if kind == .form, !isInTemplate { form = node }
      if kind == .table { mode = .inTable }
    }
    return true
  }

  /// Closes the open `li` before a new `li`, or the open `dd` or `dt` before a new `dd` or `dt`.
  private mutating func closeListItem(before kind: Tag) {
    allowsFrameset = false
    let index = editor.open.index(in: []) {
      $0.traits.contains(.special) && $0.tag != .address && $0.tag != .div && $0.tag != .p
    }
    guard let index, case let found = editor.open[index].tag else { return }
    if kind == .li ? found == .li : found == .dd || found == .dt { editor.open.pop(through: index) }
  }

  private var isInSelect: Bool { editor.open.index(of: .select, in: .scope) != nil }

  /// Handles a start tag that neither `startStructure` nor `startBlock` handled. Most of these are phrasing content.
  private mutating func startPhrasing(_ kind: Tag, _ tag: StartTag) {
    switch kind {
    case .param, .source, .track: editor.insertEmpty(tag)
    case .textarea:
      skipsNewline = true
      allowsFrameset = false
      insert(tag, content: .rcdata)
    case .iframe, .noembed:
      if kind == .iframe { allowsFrameset = false }
      insert(tag, content: .rawText)
    case .rb, .rtc, .rp, .rt:
      if editor.open.index(of: .ruby, in: .scope) != nil {
        editor.open.generateImpliedEndTags(except: kind == .rp || kind == .rt ? .rtc : .other)
      }
      editor.insert(tag)
    case .select where isInSelect: editor.open.close(.select)
    default:
      closeConflicting(with: kind)
      editor.reopenFormatting()
      insertPhrasing(kind, tag)
    }
  }

  /// Closes any open elements that a start tag of type `kind` implicitly ends. For example, an `a` ends the previous
  /// `a`, and an `input` ends a `select`.
  private mutating func closeConflicting(with kind: Tag) {
    switch kind {
    case .a:
      guard let entry = editor.formatting.index(of: .a) else { break }
      let node = editor.formatting[entry].node
      editor.closeFormatting(.a)
      if let entry = editor.formatting.index(of: node) { editor.formatting.remove(at: entry) }
      if let index = editor.open.index(of: node) { editor.open.remove(at: index) }
    case .nobr:
      editor.reopenFormatting()
      if editor.open.index(of: .nobr, in: .scope) != nil { editor.closeFormatting(.nobr) }
    case .button: editor.open.close(.button)
    case .input: editor.open.close(.select)
    case .option, .optgroup:
      if isInSelect {
        editor.open.generateImpliedEndTags(except: kind == .option ? .optgroup : .other)
      } else if editor.open.current.tag == .option {
        editor.open.pop()
      }
    default: break
    }
  }

  private mutating func insertPhrasing(_ kind: Tag, _ tag: StartTag) {
    switch kind {
    case .area, .br, .embed, .img, .image, .keygen, .wbr, .input:
      editor.insertEmpty(kind == .image ? StartTag(name: Tag.img.name, attributes: tag.attributes) : tag)
      if allowsFrameset { allowsFrameset = kind == .input && editor.hasAttribute(.type, "hidden", tag) }
    case .applet, .marquee, .object, .button, .select:
      editor.insert(tag)
      if kind != .button, kind != .select { editor.formatting.pushMarker() }
      allowsFrameset = false
    case .svg: insertForeign(tag, namespace: .svg)
    case .math: insertForeign(tag, namespace: .mathML)
    case _ where kind.isFormatting: editor.insertFormatting(tag)
    default: editor.insert(tag)
    }
  }

  private mutating func handleEndTag(_ kind: Tag, _ name: NameID) {
    switch kind {
    case .template: closeTemplate()
    case .body, .html:
      if editor.open.index(of: .body, in: .scope) != nil { mode = kind == .body ? .afterBody : .afterAfterBody }
    case .form: endForm()
    case .p: if !editor.open.close(.p, in: .buttonScope) { editor.insertEmpty(StartTag(name: name)) }
    case .li: editor.open.close(.li, in: .listItemScope)
    case .dd, .dt, .button, .listing, .pre, .select: editor.open.close(kind)
    case .applet, .marquee, .object: if editor.open.close(kind) { editor.formatting.clearToMarker() }
    case .br: startPhrasing(.br, StartTag(name: name))
    case _ where kind.isBlock: editor.open.close(kind)
    case _ where kind.isFormatting: editor.closeFormatting(kind)
    case _ where kind.isHeading:
      if let index = editor.open.index(in: .scope, where: \.tag.isHeading) { editor.open.pop(through: index) }
    default: editor.closeOrdinary(name)
    }
  }

  private mutating func endForm() {
    if isInTemplate {
      editor.open.close(.form)
    } else if let node = form.take(), let index = editor.open.index(in: .scope, where: { $0.node == node }) {
      editor.open.generateImpliedEndTags()
      editor.open.remove(at: index)
    }
  }
}
