/// An index that evaluates the `:contains()` pseudo-class in time linear in the page size, however deeply the page's
/// elements are nested.
///
/// An element's text is a subrange of its parent's text, so the page's text is built once and searched once per phrase.
/// Hidden elements such as `script` are the exception: their text is not part of their parent's, so it is stored
/// separately.
///
/// A `work` parameter is the remaining work budget, which bounds the CPU time per page. Each function subtracts its
/// cost from the budget.
struct TextIndex {
  /// The page's visible text, followed by the text of each hidden element. `ElementText` decides which elements are
  /// hidden. Each run of whitespace is collapsed to one space.
  private var text: [UInt8] = []
  /// The range of each element in `text`, indexed by node ID.
  private var ranges: [Range<Int32>]
  /// The offsets in `text` at which a phrase occurs, in ascending order, for each phrase that has been searched for.
  private var occurrences: [[UInt8]: [Int32]] = [:]

  init(_ document: HTMLDocument, work: inout Int) {
    ranges = Array(repeating: 0..<0, count: document.nodeCount)
    let roles = ElementText(document)
    var roots: [HTMLDocument.Node] = [0]
    while let root = roots.popLast() {
      document.walk(root) { node, visit in
        guard document.kind(of: node) != .text else {
          Self.append(document.data(of: node), to: &text)
          return false
        }
        if node != root, roles.isHidden(node) {
          roots.append(node)
          return false
        }
        if roles.separatesWords(node) { Self.append([0x20], to: &text) }
        let offset = Int32(text.count)
        ranges[Int(node)] = (visit == .start ? offset : ranges[Int(node)].lowerBound)..<offset
        return true
      }
    }
    // Charging for the size of the index makes `work` a bound on memory too.
    work -= 4 * document.nodeCount + text.count / 2
  }

  /// Appends `bytes`, collapsing each run of whitespace to one space. A no-break space (U+00A0) counts as whitespace,
  /// because it looks like an ordinary space.
  static func append(_ bytes: ArraySlice<UInt8>, to text: inout [UInt8]) {
    for byte in bytes {
      let isNoBreakSpace = byte == 0xa0 && text.last == 0xc2
      if isNoBreakSpace { text.removeLast() }
      if !byte.isSpace, !isNoBreakSpace { text.append(byte) } else if text.last != 0x20 { text.append(0x20) }
    }
  }

  mutating func text(of element: HTMLDocument.Node, contains phrase: [UInt8], work: inout Int) -> Bool {
    guard !phrase.isEmpty else { return true }
    var range = Int(ranges[Int(element)].lowerBound)..<Int(ranges[Int(element)].upperBound)
    if let first = range.first, text[first] == 0x20 { range.removeFirst() }
    if let last = range.last, text[last] == 0x20 { range.removeLast() }
    guard range.count >= phrase.count else { return false }
    work -= 8 + phrase.count / 4
    let offsets = occurrences[phrase] ?? search(phrase, work: &work)
    var low = 0
    var high = offsets.count
    while low < high, case let middle = (low + high) / 2 {
      if offsets[middle] < range.lowerBound { low = middle + 1 } else { high = middle }
    }
    return low < offsets.count && Int(offsets[low]) + phrase.count <= range.upperBound
  }

  private mutating func search(_ phrase: [UInt8], work: inout Int) -> [Int32] {
    var offsets: [Int32] = []
    work -= text.count / 4
    for start in 0...(text.count - phrase.count) where text[start] == phrase[0] && work >= 0 {
      var length = 1
      while length < phrase.count, text[start + length] == phrase[length] { length += 1 }
      work -= length
      if length == phrase.count { offsets.append(Int32(start)) }
    }
    occurrences[phrase] = offsets
    return offsets
  }
}
