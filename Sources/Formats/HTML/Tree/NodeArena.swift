/// A node ID, which is the node's index in its `NodeArena`. Node 0 is the document.
typealias Node = HTMLDocument.Node

/// The array-backed storage of a parsed HTML or XML tree, with the mutations that tree construction needs. The tree
/// builders fill it, and `HTMLDocument` wraps the result. A node ID of -1 means no node.
struct NodeArena: Sendable {
  /// A range stored as two `Int32`s, half the size of a `Range<Int>`.
  struct Extent {
    private let start: Int32
    private let end: Int32

    init(_ range: Range<Int>) {
      start = Int32(range.lowerBound)
      end = Int32(range.upperBound)
    }

    var range: Range<Int> { Int(start)..<Int(end) }
  }

  /// The stored fields of one node.
  struct Record {
    var parent: Node = -1
    var firstChild: Node = -1
    var lastChild: Node = -1
    var next: Node = -1
    var previous: Node = -1
    var name = NameID(index: -1)
    /// For an element, the range of its attributes in `NodeArena.attributes`. Clones of the element share that range.
    /// For any other node, the range of its text in `NodeArena.bytes`.
    var content: Extent
    let kind: HTMLDocument.Kind

    var attributes: Range<Int> { kind == .element ? content.range : 0..<0 }
    var data: Range<Int> { kind == .element ? 0..<0 : content.range }
  }

  struct Attribute {
    let name: NameID
    let value: Extent
  }

  /// Where a node is inserted.
  struct Position {
    let parent: Node
    /// The sibling to insert before, or -1 to append to `parent`.
    var before: Node = -1
  }

  /// The interned element and attribute names. A `NameID` is an index into this table.
  var names = NameTable.standard
  var attributes: [Attribute] = []
  /// The contents of all text nodes, comments and attribute values, after decoding by `TextDecoder`.
  var bytes: [UInt8] = []
  private var records = [Record(content: Extent(0..<0), kind: .document)]

  var count: Int { records.count }

  subscript(node: Node) -> Record { records[Int(node)] }

  func attribute(_ name: NameID, of node: Node) -> ArraySlice<UInt8>? { attribute(name, in: self[node].attributes) }

  func attribute(_ name: NameID, in range: Range<Int>) -> ArraySlice<UInt8>? {
    for index in range where attributes[index].name == name { return bytes[attributes[index].value.range] }
    return nil
  }

  /// Clears the element's name, so that no CSS type selector, such as `div`, matches the element.
  mutating func removeName(of element: Node) { records[Int(element)].name = NameID(index: -1) }

  mutating func makeElement(_ name: NameID, attributes: Range<Int>) -> Node {
    add(Record(name: name, content: Extent(attributes), kind: .element))
  }

  mutating func insertComment(_ data: Range<Int>, at position: Position) {
    insert(add(Record(content: Extent(data), kind: .comment)), at: position)
  }

  mutating func insertText(_ data: Range<Int>, at position: Position) {
    guard !data.isEmpty else { return }
    let previous = node(before: position)
    if previous >= 0, self[previous].kind == .text, self[previous].data.upperBound == data.lowerBound {
      records[Int(previous)].content = Extent(self[previous].data.lowerBound..<data.upperBound)
    } else {
      insert(add(Record(content: Extent(data), kind: .text)), at: position)
    }
  }

  /// Inserts `node`, which must not have a parent.
  mutating func insert(_ node: Node, at position: Position) {
    let previous = self.node(before: position)
    records[Int(node)].parent = position.parent
    link(previous, node, in: position.parent)
    link(node, position.before, in: position.parent)
  }

  mutating func detach(_ node: Node) {
    let record = self[node]
    guard record.parent >= 0 else { return }
    link(record.previous, record.next, in: record.parent)
    records[Int(node)].parent = -1
    records[Int(node)].previous = -1
    records[Int(node)].next = -1
  }

  mutating func moveChildren(of source: Node, to target: Node) {
    while case let child = self[source].firstChild, child >= 0 {
      detach(child)
      insert(child, at: Position(parent: target))
    }
  }

  /// Renames an element and drops its attributes. The element keeps its node ID and children.
  mutating func replace(_ element: Node, with name: NameID) {
    records[Int(element)].name = name
    records[Int(element)].content = Extent(0..<0)
  }

  /// Copies attributes to the element `node`, skipping any whose name the element already has.
  ///
  /// - Parameter ranges: the attributes to copy, as ranges of `attributes`.
  mutating func addAttributes(_ ranges: [Range<Int>], to node: Node) {
    let start = attributes.count
    var seen: Set<NameID> = []
    for index in ([self[node].attributes] + ranges).joined() where seen.insert(attributes[index].name).inserted {
      attributes.append(attributes[index])
    }
    records[Int(node)].content = Extent(start..<attributes.count)
  }

  /// Merges all adjacent text nodes. This final pass is needed because `insertText` extends a text node only if the new
  /// bytes directly follow the node's bytes. Merging the other cases there would copy the earlier text on each
  /// insertion, which takes quadratic time.
  mutating func mergeText() {
    func isText(_ node: Node) -> Bool { node >= 0 && self[node].kind == .text }
    for node in 0..<Node(count) where isText(node) && isText(self[node].next) && !isText(self[node].previous) {
      var merged = Array(bytes[self[node].data])
      while case let next = self[node].next, isText(next) {
        merged += bytes[self[next].data]
        detach(next)
      }
      records[Int(node)].content = Extent(bytes.count..<bytes.count + merged.count)
      bytes += merged
    }
  }

  private mutating func add(_ record: Record) -> Node {
    records.append(record)
    return Node(records.count - 1)
  }

  private func node(before position: Position) -> Node {
    position.before < 0 ? self[position.parent].lastChild : self[position.before].previous
  }

  /// Makes `left` and `right` adjacent siblings. If `left` is -1, `right` becomes the first child. If `right` is -1,
  /// `left` becomes the last child.
  private mutating func link(_ left: Node, _ right: Node, in parent: Node) {
    if left < 0 { records[Int(parent)].firstChild = right } else { records[Int(left)].next = right }
    if right < 0 { records[Int(parent)].lastChild = left } else { records[Int(right)].previous = left }
  }
}
