/// The fast path for most links of a page: `page.html#top`, `../a?b=c`, `/a`, or a URL of the page's own origin. They
/// are normalized already, so resolving one is a single scan and two copies.
enum PlainLink {
  /// What needs a second look.
  private static let notable = URLByteSet.path.adding(":\\'/")

  /// Nil if the link needs the full parser.
  static func resolve(_ link: ArraySlice<UInt8>, base: ParsedURL) -> ParsedURL? {
    guard base.isHTTP, base.layout.pathEnd > base.layout.pathStart, !link.isEmpty else { return nil }
    let (text, baseText) = (link.span, base.bytes.span)
    guard let (kept, start) = joint(of: text, baseText, base.layout), let (pathEnd, queryEnd) = scan(text, from: start)
    else { return nil }
    var layout = base.layout
    (layout.pathEnd, layout.queryEnd) = (kept + pathEnd - start, kept + queryEnd - start)
    let count = kept + text.count - start
    // Guarded by: `count`, which is the sum of the two copies.
    let bytes = [UInt8](unsafeUninitializedCapacity: count) { buffer, initialized in
      _ = buffer.initialize(fromContentsOf: base.bytes[..<kept])
      _ = buffer[kept...].initialize(fromContentsOf: link.dropFirst(start))
      initialized = count
    }
    return ParsedURL(bytes: bytes, layout: layout)
  }

  /// How many bytes of the base the result keeps, the last of them a slash, and where the link continues them.
  private static func joint(of link: Span<UInt8>, _ base: Span<UInt8>, _ layout: URLLayout) -> (Int, Int)? {
    let root = layout.pathStart + 1
    if link[0] == Octet.slash { return link.count > 1 && link[1] == Octet.slash ? nil : (root, 1) }
    if link[0] == Octet.question || link[0] == Octet.hash { return nil }
    var shared = 0
    while shared < min(root, link.count), link[shared] == base[shared] { shared += 1 }
    if shared == root { return (root, root) }
    var (kept, start) = (layout.pathEnd, 0)
    while true {
      while base[kept - 1] != Octet.slash { kept -= 1 }
      guard start + 2 < link.count, link[start] == Octet.dot, link[start + 1] == Octet.dot,
        link[start + 2] == Octet.slash
      else { return (kept, start) }
      (kept, start) = (max(kept - 1, root), start + 3)
    }
  }

  /// Where the path and the query end; nil if the link may have a scheme, a dot segment or something to encode.
  private static func scan(_ link: Span<UInt8>, from start: Int) -> (Int, Int)? {
    func mayBeDots(at index: Int) -> Bool {
      index < link.count && (link[index] == Octet.dot || link[index] == Octet.percent)
    }
    if mayBeDots(at: start) { return nil }
    let notable = notable
    var (pathEnd, queryEnd) = (link.count, link.count)
    for index in start..<link.count where notable.contains(link[index]) {
      switch link[index] {
      case Octet.slash: if mayBeDots(at: index + 1) { return nil }
      case Octet.colon: if start == 0 { return nil }
      case Octet.question: pathEnd = min(pathEnd, index)
      case Octet.hash: (pathEnd, queryEnd) = (min(pathEnd, index), min(queryEnd, index))
      default: return nil
      }
    }
    return (pathEnd, queryEnd)
  }
}
