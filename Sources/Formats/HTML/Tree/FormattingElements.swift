/// The HTML standard's list of active formatting elements, which are reopened after another element's end closes them.
struct FormattingElements {
  struct Entry {
    var node: Node
    let tag: Tag
    /// A hash of the attributes, which is compared instead of the attributes themselves.
    let signature: UInt64
  }

  private var entries: [Entry] = []
  /// The length of `entries` at each marker. Only entries after the last marker are visible.
  private var markers: [Int] = []

  var indices: Range<Int> { (markers.last ?? 0)..<entries.count }

  subscript(index: Int) -> Entry { entries[index] }

  func index(of tag: Tag) -> Int? { indices.last { entries[$0].tag == tag } }
  func index(of node: Node) -> Int? { indices.last { entries[$0].node == node } }

  mutating func push(_ entry: Entry) {
    // The Noah's Ark clause allows at most three entries with the same tag and attributes.
    let alike = indices.filter { entries[$0].tag == entry.tag && entries[$0].signature == entry.signature }
    if alike.count >= 3 { remove(at: alike[0]) }
    if indices.count >= Limits.formattingElements { remove(at: indices.lowerBound) }
    entries.append(entry)
  }

  mutating func insert(_ entry: Entry, at index: Int) { entries.insert(entry, at: index) }
  mutating func remove(at index: Int) { entries.remove(at: index) }
  mutating func replaceNode(at index: Int, with node: Node) { entries[index].node = node }
  mutating func pushMarker() { markers.append(entries.count) }
  mutating func clearToMarker() { entries.removeLast(entries.count - (markers.popLast() ?? 0)) }
}
