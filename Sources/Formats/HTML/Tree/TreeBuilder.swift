/// The HTML Standard's insertion modes, which are the states of the tree builder. The standard's "in table text" mode
/// is left out. It only collects consecutive characters, and a text token in this parser is already a whole run of
/// characters.
enum InsertionMode {
  case initial, beforeHTML, beforeHead, inHead, inHeadNoscript, afterHead, inBody, text
  case inTable, inCaption, inColumnGroup, inTableBody, inRow, inCell, inTemplate
  case afterBody, afterAfterBody, inFrameset, afterFrameset, afterAfterFrameset
}

/// The tree construction stage of the HTML Standard, with scripting disabled.
///
/// Each insertion mode is handled by a method. Where the standard says to reprocess a token, the method returns that
/// token instead of recursing. It returns nil if the token has been consumed.
struct TreeBuilder {
  /// Holds the tree (`editor.tree`), the stack of open elements (`editor.open`) and the list of active formatting
  /// elements, such as `b` (`editor.formatting`).
  var editor: TreeEditor
  var mode = InsertionMode.initial
  /// Whether the document is in quirks mode, which a missing or legacy doctype selects.
  var isQuirks = true
  /// The standard's "frameset-ok" flag: whether a `frameset` start tag may still replace the body.
  var allowsFrameset = true
  /// Whether to drop a newline at the start of the next token, as after `<pre>`, `<listing>` and `<textarea>`.
  var skipsNewline = false
  /// The standard's "head element pointer", or -1 until the `head` element exists.
  var head: Node = -1
  /// The standard's "form element pointer". While it is set, `form` start tags outside templates are ignored.
  var form: Node?
  private var reader: TokenReader
  /// Whether the input is XHTML, in which CDATA sections are recognized and `<script/>` is an empty element.
  private var isXHTML = false
  /// The standard's "original insertion mode": the mode to return to after a text-only element such as `script`.
  private var modeAfterText = InsertionMode.inBody
  /// The attributes of repeated `html` and `body` start tags, as ranges of `NodeArena.attributes`, keyed by the element
  /// that receives them. Every merge copies all of the element's attributes, so they are merged only once, at the end
  /// of the input.
  private var pendingAttributes: [Node: [Range<Int>]] = [:]

  /// Parses `source` into a document.
  ///
  /// - Parameter shouldStop: lets the caller end parsing early. It is called with the partial tree at checkpoints. The
  ///   first is at or after the input offset `Limits.firstCheckpoint`, and the offset at least doubles from one to the
  ///   next. A checkpoint is skipped unless `isAppendOnly` is true. If the closure returns true, the partial tree is
  ///   returned. The exception is when the rest of the input may have an `html` or `body` tag, which could add
  ///   attributes to the partial tree. In that case the whole input is parsed, without further calls.
  static func build(_ source: Bytes, isXHTML: Bool, collectsLinks: Bool, until shouldStop: ((HTMLDocument) -> Bool)?)
    -> HTMLDocument
  {
    var builder = TreeBuilder(source.part(0..<min(source.count, Limits.inputBytes)), collectsLinks: collectsLinks)
    builder.isXHTML = isXHTML
    var checkpoint = shouldStop == nil ? Int.max : Limits.firstCheckpoint
    while builder.processNextToken() {
      guard builder.reader.offset >= checkpoint, builder.mode == .inBody, builder.editor.formatting.indices.isEmpty
      else { continue }
      checkpoint = 2 * builder.reader.offset
      let partialDocument = HTMLDocument(builder.editor.tree, openElement: builder.editor.open.current.node)
      guard builder.isAppendOnly, shouldStop?(partialDocument) == true else { continue }
      guard builder.reader.mayHaveRootTags else { return partialDocument }
      checkpoint = .max
    }
    for (node, ranges) in builder.pendingAttributes.sorted(by: { $0.key < $1.key }) {
      builder.editor.tree.addAttributes(ranges, to: node)
    }
    builder.editor.tree.mergeText()
    return HTMLDocument(builder.editor.tree, links: builder.reader.links?.result)
  }

  /// Whether the remaining input can only append nodes to the tree. It is false in these cases:
  /// - A table or template is open. Later markup could insert nodes before an open table.
  /// - A formatting element is open. Later markup could move nodes out of it.
  /// - A `frameset` could still replace the body.
  /// - There are `pendingAttributes` left to merge.
  private var isAppendOnly: Bool {
    let blockingElement = editor.open.index(in: []) {
      $0.tag == .table || $0.tag.isTablePart || $0.tag == .template || $0.tag.isFormatting
    }
    return blockingElement == nil && !allowsFrameset && pendingAttributes.isEmpty
  }

  private init(_ source: Bytes, collectsLinks: Bool) {
    editor = TreeEditor(inputBytes: source.count)
    reader = TokenReader(source, collectsLinks: collectsLinks)
  }

  /// Processes one token. Returns false at the end of the input.
  private mutating func processNextToken() -> Bool {
    let isForeign = editor.open.isInForeignElement
    let containsHTML = !isForeign || editor.open.current.containsHTML
    var token = reader.next(into: &editor.tree, allowsCDATA: isForeign || isXHTML, containsHTML: containsHTML)
    let dropsLeadingNewline = skipsNewline
    skipsNewline = false
    switch token {
    case .text(var text):
      if dropsLeadingNewline, !text.isEmpty, editor.tree.bytes[text.lowerBound] == 0x0A { text = text.dropFirst() }
      if text.isEmpty { return true }
      token = .text(text)
    case .start where editor.open.count >= Limits.openElements:
      // The stack of open elements is full, so entries in its middle are dropped to free up space. The dropped elements
      // stay in the tree.
      editor.open.remove(Limits.droppedElements)
      mode = editor.open.insertionMode
    case .endOfFile:
      finish()
      return false
    default: break
    }
    var pending = isForeign && followsForeignRules(token) ? inForeignContent(token) : token
    while let token = pending { pending = process(token) }
    if isXHTML, !isForeign, case .start(let tag, let start) = token, start.isSelfClosing {
      closeSelfClosingElement(tag, start.name)
    }
    return true
  }

  /// Closes an XHTML element that was written as `<name/>`, by processing an end tag for it. Does nothing if the start
  /// tag did not leave the element open, as with `br`.
  private mutating func closeSelfClosingElement(_ tag: Tag, _ name: NameID) {
    guard editor.tree[editor.open.current.node].name == name else { return }
    reader.readContent(as: .data)
    var pending: TreeToken? = .end(tag, name)
    while let token = pending { pending = process(token) }
  }

  /// Handles the end of the input. Closes an open raw text element and any open templates, and then creates whichever
  /// of the `html`, `head` and `body` elements are still missing.
  private mutating func finish() {
    if mode == .text { _ = inText(.endOfFile) }
    while editor.open.contains(name: Tag.template.name), closeTemplate() {}
    while [.initial, .beforeHTML, .beforeHead, .inHead, .inHeadNoscript, .afterHead].contains(mode) {
      _ = process(.endOfFile)
    }
  }

  private mutating func process(_ token: TreeToken) -> TreeToken? {
    if case .comment(let data) = token {
      editor.tree.insertComment(data, at: .init(parent: commentParent))
      return nil
    }
    if case .doctype = token, mode != .initial { return nil }
    switch mode {
    case .initial: return initial(token)
    case .beforeHTML: return beforeHTML(token)
    case .beforeHead: return beforeHead(token)
    case .inHead: return inHead(token)
    case .inHeadNoscript: return inHeadNoscript(token)
    case .afterHead: return afterHead(token)
    case .inBody: return inBody(token)
    case .text: return inText(token)
    case .inTable: return inTable(token)
    case .inCaption: return inCaption(token)
    case .inColumnGroup: return inColumnGroup(token)
    case .inTableBody: return inTableBody(token)
    case .inRow: return inRow(token)
    case .inCell: return inCell(token)
    case .inTemplate: return inTemplate(token)
    case .afterBody, .afterAfterBody: return afterBody(token)
    case .inFrameset, .afterFrameset, .afterAfterFrameset: return inOrAfterFrameset(token)
    }
  }

  private var commentParent: Node {
    if editor.open.isInForeignElement { return editor.open.current.node }
    switch mode {
    case .initial, .beforeHTML, .afterAfterBody, .afterAfterFrameset: return 0
    case .afterBody: return editor.open[0].node
    default: return editor.open.current.node
    }
  }

  private mutating func inText(_ token: TreeToken) -> TreeToken? {
    if case .text(let text) = token {
      editor.insertText(text)
    } else {
      editor.open.pop()
      mode = modeAfterText
    }
    return nil
  }

  /// Inserts an element that contains text rather than markup, such as `textarea`. The `content` parameter is the
  /// tokenizer state in which that text is read.
  mutating func insert(_ tag: StartTag, content: Tokenizer.State) {
    editor.insert(tag)
    reader.readContent(as: content)
    if content != .plainText {
      modeAfterText = mode
      mode = .text
    }
  }

  /// Records the tag's attributes, which are added to `node` at the end of the input.
  mutating func deferAttributes(of tag: StartTag, into node: Node) {
    if !tag.attributes.isEmpty { pendingAttributes[node, default: []].append(tag.attributes) }
  }

  mutating func reprocess(_ token: TreeToken, in mode: InsertionMode) -> TreeToken? {
    self.mode = mode
    return token
  }

  func leadingSpaces(of text: Range<Int>) -> Range<Int> {
    text.lowerBound..<(text.first { !editor.tree.bytes[$0].isSpace } ?? text.upperBound)
  }

  func isWhitespace(_ text: Range<Int>) -> Bool { leadingSpaces(of: text) == text }

  /// Removes the leading whitespace from a text token, because many insertion modes treat it differently from the text
  /// after it. Returns the rest of the token, or nil if nothing is left. Any other kind of token is returned unchanged.
  ///
  /// - Parameter inserting: whether the whitespace is inserted into the tree rather than discarded.
  mutating func consumeSpaces(of token: TreeToken, inserting: Bool) -> TreeToken? {
    guard case .text(let text) = token else { return token }
    let spaces = leadingSpaces(of: text)
    if inserting { editor.insertText(spaces) }
    return spaces == text ? nil : .text(spaces.upperBound..<text.upperBound)
  }

  /// Inserts only the whitespace of `text`, for the insertion modes that ignore all other characters.
  mutating func insertOnlySpaces(of text: Range<Int>) {
    var end = text.lowerBound
    for index in text where editor.tree.bytes[index].isSpace {
      editor.tree.bytes[end] = editor.tree.bytes[index]
      end += 1
    }
    editor.insertText(text.lowerBound..<end)
  }
}
