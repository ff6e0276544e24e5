/// The tree under construction and its stack of open elements. Implements the HTML standard's algorithms for inserting
/// nodes and repairing misnested formatting elements; `TreeBuilder` decides which of them to run for a token.
struct TreeEditor {
  var tree = NodeArena()
  var open = OpenElements()
  /// The standard's list of active formatting elements: those, such as `b`, whose end tag has not been seen. If one is
  /// closed implicitly, a clone of it is opened for the text that follows.
  var formatting = FormattingElements()
  /// Whether foster parenting is enabled: content that a table cannot hold is inserted before the table.
  var isFosterParenting = false
  /// The number of formatting elements that may still be cloned. The limit keeps misnested tags from producing a tree
  /// that is far larger than the input.
  private var remainingClones: Int

  init(inputBytes: Int) {
    remainingClones = Limits.clones(inputBytes: inputBytes)
    tree.bytes.reserveCapacity(inputBytes)
  }

  /// Inserts an element and pushes it onto the stack of open elements.
  @discardableResult
  mutating func insert(_ tag: StartTag, namespace: OpenElement.Namespace = .html) -> Node {
    var element = OpenElement(insertEmpty(tag), name: tag.name, namespace: namespace)
    if namespace == .mathML, Tag(tag.name) == .annotationXML,
      hasAttribute(.encoding, "text/html", tag) || hasAttribute(.encoding, "application/xhtml+xml", tag)
    {
      element.traits.insert(.htmlIntegrationPoint)
    }
    open.push(element)
    return element.node
  }

  /// Inserts an element without pushing it onto the stack of open elements, so later nodes do not become its children.
  @discardableResult
  mutating func insertEmpty(_ tag: StartTag) -> Node {
    let node = tree.makeElement(tag.name, attributes: tag.attributes)
    tree.insert(node, at: open.count == 0 ? .init(parent: 0) : position(in: open.current))
    return node
  }

  /// Inserts text, given as a range of `tree.bytes`.
  mutating func insertText(_ text: Range<Int>) { tree.insertText(text, at: position(in: open.current)) }

  /// Inserts and opens a formatting element, such as `b`, and adds it to the list of active formatting elements.
  mutating func insertFormatting(_ tag: StartTag) {
    var signature: UInt64 = 0
    // The signature lets the list detect repeated elements with equal attributes. It is the sum of an FNV-style hash of
    // each attribute, so the order of the attributes does not matter. An `a` element needs no signature: a new `a`
    // closes the previous one, so it never repeats in the list.
    for index in tag.attributes where Tag(tag.name) != .a {
      let attribute = tree.attributes[index]
      let seed = UInt64(attribute.name.index + 1) &* 0x9E37_79B9_7F4A_7C15
      signature &+= tree.bytes[attribute.value.range].reduce(seed) { ($0 ^ UInt64($1)) &* 0x0100_0000_01B3 }
    }
    formatting.push(.init(node: insert(tag), tag: Tag(tag.name), signature: signature))
  }

  /// Returns whether `tag` has `attribute` with the given value, ignoring ASCII case. `value` must be lowercase.
  func hasAttribute(_ attribute: Tag, _ value: StaticString, _ tag: StartTag) -> Bool {
    tree.attribute(attribute.name, in: tag.attributes)?.withUnsafeBufferPointer { $0.equals(value) } ?? false
  }

  /// Opens a clone of each active formatting element that is no longer open, such as the `b` in `<p><b>x</p>y`. The
  /// standard calls this "reconstruct the active formatting elements".
  mutating func reopenFormatting() {
    let indices = formatting.indices
    var first = indices.upperBound
    while first > indices.lowerBound, !open.contains(formatting[first - 1].node) { first -= 1 }
    for index in first..<indices.upperBound where remainingClones > 0 {
      let node = clone(formatting[index].node)
      tree.insert(node, at: position(in: open.current))
      open.push(OpenElement(node, name: formatting[index].tag.name))
      formatting.replaceNode(at: index, with: node)
    }
  }

  /// Handles an end tag that has no rule of its own (the standard's "any other end tag").
  mutating func closeOrdinary(_ name: NameID) {
    guard open.contains(name: name) else { return }
    if let index = open.index(in: .special, where: { $0.name == name && $0.namespace == .html }) {
      open.pop(through: index)
    }
  }

  /// Handles the end tag of a formatting element with the standard's "adoption agency algorithm", which repairs
  /// misnested markup such as `<b><p></b></p>`. The limits of 8 outer and 3 inner iterations are the standard's.
  mutating func closeFormatting(_ tag: Tag) {
    if open.current.tag == tag, formatting.index(of: open.current.node) == nil { return open.pop() }
    for _ in 0..<8 {
      guard let entry = formatting.index(of: tag) else { return closeOrdinary(tag.name) }
      let node = formatting[entry].node
      guard open.contains(node) else { return formatting.remove(at: entry) }
      guard let index = open.index(in: .scope, where: { $0.node == node }) else { return }
      guard let block = (index + 1..<open.count).first(where: { open[$0].traits.contains(.special) }) else {
        open.pop(through: index)
        return formatting.remove(at: entry)
      }
      guard remainingClones > 0 else { return formatting.remove(at: entry) }
      adopt(block: block, from: index, entry: entry)
    }
  }

  /// Moves the "furthest block" out of the formatting element, and wraps the block's children in a clone of the
  /// formatting element. The furthest block is the standard's term for the outermost open element that is inside the
  /// formatting element and has the `special` trait.
  ///
  /// - Parameters:
  ///   - blockIndex: The index of the furthest block in `open`.
  ///   - index: The index of the formatting element in `open`.
  ///   - entry: The index of the formatting element in `formatting`.
  private mutating func adopt(block blockIndex: Int, from index: Int, entry: Int) {
    let element = open[index]
    let block = open[blockIndex].node
    var moved = formatting[entry]
    var last = block
    var bookmark = element.node
    for (step, inner) in (index + 1..<blockIndex).reversed().enumerated() {
      let innerEntry = formatting.index(of: open[inner].node)
      guard let innerEntry, step < 3 else {
        if let innerEntry { formatting.remove(at: innerEntry) }
        open.remove(at: inner)
        continue
      }
      let copy = clone(open[inner].node)
      formatting.replaceNode(at: innerEntry, with: copy)
      open.replaceNode(at: inner, with: copy)
      if last == block { bookmark = copy }
      tree.detach(last)
      tree.insert(last, at: .init(parent: copy))
      last = copy
    }
    tree.detach(last)
    tree.insert(last, at: position(in: open[index - 1]))
    moved.node = clone(element.node)
    tree.moveChildren(of: block, to: moved.node)
    tree.insert(moved.node, at: .init(parent: block))
    formatting.insert(moved, at: formatting.index(of: bookmark)! + 1)
    formatting.remove(at: formatting.index(of: element.node)!)
    open.remove(at: index)
    open.insert(OpenElement(moved.node, name: element.name), at: open.index(of: block)! + 1)
  }

  private mutating func clone(_ node: Node) -> Node {
    remainingClones -= 1
    return tree.makeElement(tree[node].name, attributes: tree[node].attributes)
  }

  /// Returns the standard's "appropriate place for inserting a node". This is the end of `target`, unless foster
  /// parenting applies.
  private func position(in target: OpenElement) -> NodeArena.Position {
    guard isFosterParenting, target.tag == .table || target.tag == .tr || target.tag.isTableSection else {
      return .init(parent: target.node)
    }
    let tableOrTemplate = open[open.index(in: []) { $0.traits.contains(.tableScope) } ?? 0]
    return tableOrTemplate.tag == .table
      ? .init(parent: tree[tableOrTemplate.node].parent, before: tableOrTemplate.node)
      : .init(parent: tableOrTemplate.node)
  }
}
