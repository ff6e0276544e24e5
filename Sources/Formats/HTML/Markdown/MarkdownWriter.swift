/// Converts HTML elements to CommonMark, with GitHub's extensions for tables and strikethrough. The output contains
/// HTML tags only where Markdown syntax cannot be used: `sup`, `sub`, `del` (where `~~` would be read as text), and
/// `br` (in a table cell). It produces the values of `::markdown` selectors and the Markdown of a page's main content.
///
/// Each node is handled according to its role (`ElementRole`), which is its function in the text, such as heading, link
/// or list item. This is not the ARIA role.
struct MarkdownWriter {
  /// What to do when the traversal reaches the end of an element. Most cases name the construct to finish. In
  /// particular:
  /// - `space` separates the words around an element such as a button.
  /// - `division` ends a `div` or similar element (see `endDivision`).
  /// - `container` closes a block quote or list item.
  private enum EndAction {
    case nothing, space, division, block, heading, container, list, table, tableSection, row, caption
    case style(InlineText.Style)
    case cell(Node)
  }

  private let document: HTMLDocument
  private let isOmitted: (Node) -> Bool
  /// The remaining work budget, which bounds the CPU time per page. Each operation subtracts its cost from it.
  private var work: Int
  /// The output, to which each finished block is written.
  private var blocks = BlockWriter()
  /// The inline content of the current paragraph, heading or cell.
  private var line = InlineText()
  /// The action to perform at the end of each open element, outermost first.
  private var endActions: [EndAction] = []
  private var lists: [OpenList] = []
  /// The level (1 to 6) of the open heading. Nil if no heading is open or its text has already been written.
  private var headingLevel: Int?
  /// The open data table, or nil if there is none. A table used only for page layout gets no grid. A Markdown cell
  /// cannot contain blocks, so all content of a data table's cells is written inline.
  private var grid: TableGrid?
  private var isInCell = false
  /// Supplies the text for a table cell that contains only icons.
  private var icons = IconNames()

  /// Converts the subtrees at `roots` to Markdown. The result is incomplete if the `work` budget becomes negative.
  ///
  /// - Parameter omitted: for each node ID, whether to omit that node and its subtree. The roots are never omitted. If
  ///   this is nil, `noscript` elements are omitted, as they are by a `::text` selector. Elements with the role
  ///   `ElementRole.hidden` are omitted in either case.
  static func markdown(
    of roots: [Node], in document: HTMLDocument, work: inout Int, resolve: URLResolver,
    omitting omitted: [Bool]? = nil
  ) -> String {
    let isOmitted = { (node: Node) in omitted?[Int(node)] ?? (document.name(of: node) == Tag.noscript.name) }
    var writer = MarkdownWriter(document: document, isOmitted: isOmitted, work: work)
    for root in roots {
      document.walk(root) { node, visit in
        guard visit == .end else { return writer.work >= 0 && writer.start(node, isRoot: node == root, resolve) }
        writer.end()
        return false
      }
      writer.endBlock()
    }
    work = writer.work
    return writer.blocks.text
  }

  /// Handles the start of a node. Returns whether to visit the node's children and its end.
  private mutating func start(_ node: Node, isRoot: Bool, _ resolve: URLResolver) -> Bool {
    work -= 1 + document.data(of: node).count + document.attributes(of: node).count
    let role = ElementRole(of: node, in: document)
    guard isRoot || role != .hidden else { return false }
    guard isRoot || !isOmitted(node) else {
      // An omitted block leaves a space, so that the words around it do not run together. An omitted cell leaves an
      // empty cell, so that later cells stay in their columns.
      if role.isBlock { line.separate(by: .space) }
      if role == .cell, !isInCell { addCell(node) }
      return false
    }
    if role == .text { document.data(of: node).withUnsafeBufferPointer { append(text: $0) } }
    // A MathJax preview is skipped, because it duplicates the formula that follows it.
    if document.isFormulaPreview(node) { return false }
    let isCodeBlock = role == .preformatted || role == .code && isMultilineCode(node)
    if isCodeBlock { write(CodeBlock(node, in: document, isOmitted: isOmitted, work: &work)) }
    guard role != .text, !isCodeBlock else { return false }
    // A root that is a list item is written as an ordinary block, because its list is not part of the output.
    let endAction =
      role.isBlock ? startBlock(node, isRoot && role == .item ? .division : role) : startInline(node, role, resolve)
    if let endAction { endActions.append(endAction) }
    return endAction != nil
  }

  private mutating func end() {
    switch endActions.removeLast() {
    case .nothing: break
    case .space: line.separate(by: .space)
    case .style(let style): line.end(style)
    case .division: endDivision()
    case .block: endBlock()
    case .heading:
      endBlock()
      headingLevel = nil
    case .container:
      endBlock()
      blocks.close()
    case .list:
      endBlock()
      if lists.removeLast().hasOpenItem { blocks.close() }
    case .caption:
      isInCell = false
      endBlock()
    case .cell(let node):
      if line.isEmpty { icons.text(of: node, in: document, work: &work).withUnsafeBufferPointer { line.append($0) } }
      addCell(node)
    case .row: grid?.endRow()
    case .tableSection: grid?.endRowGroup()
    case .table:
      if let markup = grid?.markup(work: &work), !markup.isEmpty { blocks.write(markup, as: .other, work: &work) }
      grid = nil
    }
  }

  // MARK: Inline elements

  /// Starts an inline element and returns the action for its end. Returns nil if the element has been handled
  /// completely, so that its children must be skipped.
  private mutating func startInline(_ node: Node, _ role: ElementRole, _ resolve: URLResolver) -> EndAction? {
    switch role {
    case .strong: return begin(.strong)
    case .emphasis: return begin(.emphasis)
    case .strikethrough: return begin(.strikethrough)
    case .superscript: return begin(.superscript)
    case .subscript: return begin(.subscript)
    case .code: return begin(.code)
    case .link:
      return url(document.attribute(.href, of: node), of: node, resolve).map { begin(.link($0)) } ?? .nothing
    case .image:
      guard let url = imageURL(of: node, resolve) else { return nil }
      let description = document.attribute(.alt, of: node) ?? []
      description.withUnsafeBufferPointer { line.appendImage(url, description: $0) }
    case .math:
      guard let source = document.formulaSource(of: node, work: &work) else { return .nothing }
      source.withUnsafeBufferPointer { append(code: $0) }
    case .lineBreak: if line.gap == .line, headingLevel == nil { endBlock() } else { line.separate(by: .line) }
    case .control:
      line.separate(by: .space)
      return .space
    default: return .nothing
    }
    return nil
  }

  private mutating func begin(_ style: InlineText.Style) -> EndAction { line.begin(style) ? .style(style) : .nothing }

  /// Appends text, writing TeX formulas as code spans so that they need no escaping.
  private mutating func append(text: Bytes) {
    var formulas = TeXScanner(text)
    var start = 0
    while let formula = formulas.next() {
      line.append(text.part(start..<formula.lowerBound))
      append(code: text.part(formula))
      start = formula.upperBound
    }
    line.append(text.part(start..<text.count))
  }

  private mutating func append(code: Bytes) {
    let isOutermost = line.begin(.code)
    line.append(code)
    if isOutermost { line.end(.code) }
  }

  /// Returns the image's URL, or nil if it has no usable one. Attributes such as `data-src` take precedence over `src`,
  /// because pages that load images lazily put a placeholder in `src`.
  private mutating func imageURL(of node: Node, _ resolve: URLResolver) -> String? {
    for name in [NameID.dataSource, .dataOriginal, .dataLazySource, .source, .dataSourceSet, .sourceSet] {
      guard var reference = document.attribute(name, of: node) else { continue }
      // Some scripts store a flag or a title in `data-original` instead of a URL.
      if name == .dataOriginal, !reference.prefix(2_048).contains(where: "./".utf8.contains) { continue }
      if name == .dataSourceSet || name == .sourceSet {
        work -= reference.count
        reference = reference.drop(while: \.isSpace).prefix { !$0.isSpace }
        if reference.last == UInt8(ascii: ",") { reference.removeLast() }
      }
      // An empty URL is valid for a link, where it refers to the page itself, but not for an image.
      if !reference.isEmpty, let url = url(reference, of: node, resolve) { return url }
    }
    return nil
  }

  private mutating func url(_ reference: ArraySlice<UInt8>?, of node: Node, _ resolve: URLResolver) -> String? {
    guard let reference, reference.isLinkable else { return nil }
    let url = resolve(String(decoding: reference, as: UTF8.self), document.bases(of: node, work: &work))
    work -= SelectorOutput.urlResolutionCost + reference.count + url.utf8.count
    return url.utf8.isLinkable ? url : nil
  }

  // MARK: Blocks

  private mutating func startBlock(_ node: Node, _ role: ElementRole) -> EndAction {
    if role == .division {
      endDivision()
      return .division
    }
    endBlock()
    guard !isInCell else { return .block }
    switch role {
    case .heading:
      headingLevel = Int(document.name(of: node).index - Tag.h1.name.index) + 1
      return .heading
    case .quote: return blocks.open(.quote) ? .container : .block
    case .list:
      lists.append(OpenList(node, in: document))
      return .list
    case .item: return startItem(node)
    case .rule: blocks.writeRule(work: &work)
    case .table where TablePurpose(of: node, in: document) == .data:
      grid = TableGrid()
      headingLevel = nil
      return .table
    case .tableSection where grid != nil: return .tableSection
    case .row where grid != nil: return .row
    case .cell where grid != nil, .caption where grid != nil:
      isInCell = true
      return role == .cell ? .cell(node) : .caption
    default: break
    }
    return .block
  }

  private mutating func startItem(_ node: Node) -> EndAction {
    guard let last = lists.indices.last else { return blocks.open(.item(list: 0, number: nil)) ? .container : .block }
    let item = lists[last].startItem(node, in: document)
    guard lists[last].element == document.parent(of: node) else { return blocks.open(item) ? .container : .block }
    if lists[last].hasOpenItem { blocks.close() }
    lists[last].hasOpenItem = blocks.open(item)
    return .block
  }

  /// Returns whether a `code` element's first child element is a `div`, which makes the `code` a code block. Some
  /// syntax highlighters omit `pre` and wrap each line in a `div` instead.
  private func isMultilineCode(_ code: Node) -> Bool {
    document.firstElement(in: code).map(document.name) == Tag.div.name
  }

  private mutating func write(_ code: CodeBlock) {
    endBlock()
    guard isInCell else {
      if !code.text.isEmpty { blocks.write(code.markup, as: .other, work: &work) }
      return
    }
    for text in code.text.split(separator: 0x0A) {
      text.withUnsafeBufferPointer { append(code: $0) }
      line.separate(by: .line)
    }
  }

  private mutating func addCell(_ node: Node) {
    guard grid != nil else { return }
    let columns = document.number(in: .colspan, of: node)
    let rows = document.number(in: .rowspan, of: node)
    let markup = takeLine(in: .cell)
    grid?.addCell(markup, columns: columns ?? 1, rows: rows ?? 1)
    isInCell = false
  }

  /// Handles the start or end of a `div` or similar element. It ends the current block, except inside a heading, where
  /// it only separates words.
  ///
  /// Other block elements do end a heading. That keeps a heading whose end tag is missing from absorbing the rest of
  /// the page.
  private mutating func endDivision() { if headingLevel == nil { endBlock() } else { line.separate(by: .space) } }

  private mutating func endBlock() {
    guard !line.isEmpty else { return }
    guard !isInCell else { return line.separate(by: .line) }
    guard let level = headingLevel.take() else {
      return blocks.write(takeLine(in: .paragraph), as: .paragraph, work: &work)
    }
    let marker = repeatElement(UInt8(ascii: "#"), count: level) + [0x20]
    blocks.write(marker + takeLine(in: .heading), as: .other, work: &work)
  }

  private mutating func takeLine(in context: InlineMarkup.Context) -> [UInt8] {
    line.closeSpans()
    defer { line.clear() }
    return InlineMarkup.of(line, in: context, work: &work)
  }
}

extension Collection<UInt8> {
  /// Whether the URL is safe to link to: it is relative or has one of the allowed schemes. This excludes `javascript:`
  /// and `data:` URLs, for example.
  fileprivate var isLinkable: Bool {
    let url = drop { $0 <= 0x20 }
    let scheme = url.prefix { !(":" ~= $0 || "/" ~= $0 || "?" ~= $0 || "#" ~= $0) }
    guard scheme.endIndex < url.endIndex, ":" ~= url[scheme.endIndex] else { return true }
    return scheme.equals("https") || scheme.equals("http") || scheme.equals("mailto") || scheme.equals("tel")
      || scheme.equals("ftp")
  }
}
