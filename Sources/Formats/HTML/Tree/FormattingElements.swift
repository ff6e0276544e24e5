/// The HTML Standard's list of active formatting elements, such as `b` and `a`. The end tag of an enclosing element can
/// close a formatting element early, and the parser then uses this list to reopen it. For example, `y` is also bold in
/// `<p><b>x</p>y`.
struct FormattingElements {
  struct Entry {
    var node: Node
    let tag: Tag
    /// A hash of the element's attributes. `push` compares it, instead of the attributes, to find duplicates.
    let signature: UInt64
  }

  private var entries: [Entry] = []
  /// The standard's markers, each stored as the length of `entries` when the marker was pushed. Only the entries after
  /// the last marker are searched or reopened. The parser pushes a marker on entering an element such as a table cell,
  /// so that formatting from outside the cell does not leak into it.
  private var markers: [Int] = []

  /// The indices of the entries after the last marker.
  var indices: Range<Int> { (markers.last ?? 0)..<entries.count }

  subscript(index: Int) -> Entry { entries[index] }

  func index(of tag: Tag) -> Int? { indices.last { entries[$0].tag == tag } }
  func index(of node: Node) -> Int? { indices.last { entries[$0].node == node } }

  mutating func push(_ entry: Entry) {
    // The standard's "Noah's Ark clause" allows at most three entries with the same tag and attributes.
    let duplicates = indices.filter { entries[$0].tag == entry.tag && entries[$0].signature == entry.signature }
    if duplicates.count >= 3 { remove(at: duplicates[0]) }
    if indices.count >= Limits.formattingElements { remove(at: indices.lowerBound) }
    entries.append(entry)
  }

  mutating func insert(_ entry: Entry, at index: Int) { entries.insert(entry, at: index) }
  mutating func remove(at index: Int) { entries.remove(at: index) }
  mutating func replaceNode(at index: Int, with node: Node) { entries[index].node = node }
  mutating func pushMarker() { markers.append(entries.count) }
  mutating func clearToMarker() { entries.removeLast(entries.count - (markers.popLast() ?? 0)) }
}
