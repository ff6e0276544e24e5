/// Fast paths for "plain" URLs and links, which need no normalization or percent-encoding. Most are plain, such as
/// `https://shop.example/a`, `page.html#top` and `../a?b=c`.
///
/// Each fast path is a single scan and returns nil if the input needs the full parser, `URLParser`. The fast paths take
/// no `URLDialect`, because the dialects for links and for request URLs treat plain input identically.
package enum PlainURL {
  /// The bytes that `scan` must inspect: delimiters, and bytes that may need encoding or normalization.
  private static let specialBytes = URLByteSet.path.adding(":\\'/")

  static func parse(_ url: ArraySlice<UInt8>) -> ParsedURL? {
    layout(of: url.span).map { ParsedURL(bytes: Array(url), layout: $0) }
  }

  /// Returns the `host:port` of a plain absolute URL, using the scheme's default port if the URL has none. Returns nil
  /// for any other URL, including one with credentials, a backslash or non-ASCII bytes.
  package static func authority(of url: Span<UInt8>) -> String? {
    guard let layout = layout(of: url) else { return nil }
    let explicitAuthority = url.extracting(layout.hostStart..<layout.pathStart).withUnsafeBufferPointer {
      String(decoding: $0, as: UTF8.self)
    }
    return layout.port != nil ? explicitAuthority : explicitAuthority + (layout.scheme == .https ? ":443" : ":80")
  }

  /// Returns whether the part of `url` from offset `start` is plain. `start` must be the offset of the path's first
  /// slash. The scheme and authority are not checked, so the caller must already know that they are plain.
  package static func isPlain(_ url: Span<UInt8>, fromPath start: Int) -> Bool { scan(url, from: start) != nil }

  /// Returns the component offsets of a plain, absolute `http` or `https` URL, or nil for any other input.
  private static func layout(of text: Span<UInt8>) -> URLLayout? {
    var layout = URLLayout()
    guard text.count > 8, text[0] == UInt8(ascii: "h"), text[1] == UInt8(ascii: "t"), text[2] == UInt8(ascii: "t"),
      text[3] == UInt8(ascii: "p")
    else { return nil }
    (layout.scheme, layout.schemeEnd) = text[4] == UInt8(ascii: "s") ? (.https, 5) : (.http, 4)
    layout.hostStart = layout.schemeEnd + 3
    guard text[layout.schemeEnd] == Octet.colon, text[layout.schemeEnd + 1] == Octet.slash,
      text[layout.schemeEnd + 2] == Octet.slash, let hostEnd = hostEnd(in: text, from: layout.hostStart)
    else { return nil }
    layout.hostEnd = hostEnd
    layout.pathStart = hostEnd
    if text[hostEnd] == Octet.colon {
      guard let (value, end) = decimal(in: text, from: hostEnd + 1), let port = UInt16(exactly: value),
        port != layout.scheme.defaultPort
      else { return nil }
      layout.port = port
      layout.pathStart = end
    }
    guard text[layout.pathStart] == Octet.slash, let ends = scan(text, from: layout.pathStart) else { return nil }
    (layout.pathEnd, layout.queryEnd) = ends
    return layout
  }

  /// Returns the offset at which the host ends. Returns nil if nothing follows the host. Also returns nil unless the
  /// host is either a canonical IPv4 address or a lowercase name whose last label begins with a letter.
  private static func hostEnd(in url: Span<UInt8>, from start: Int) -> Int? {
    // The offset at which the current label begins.
    var label = start
    for end in start..<url.count {
      switch url[end] {
      case UInt8(ascii: "a")...UInt8(ascii: "z"), Octet.zero...UInt8(ascii: "9"), Octet.hyphen: continue
      case Octet.dot: label = end + 1
      default: return label < end && Octet.isLetter(url[label]) || isIPv4(url, start..<end) ? end : nil
      }
    }
    return nil
  }

  private static func isIPv4(_ url: Span<UInt8>, _ host: Range<Int>) -> Bool {
    var start = host.lowerBound
    for part in 0..<4 {
      guard let (value, end) = decimal(in: url, from: start), value <= 255,
        part < 3 ? url[end] == Octet.dot : end == host.upperBound
      else { return false }
      start = end + 1
    }
    return true
  }

  /// Parses a decimal number of up to five digits. Returns nil if there is no digit or if the number has a leading
  /// zero. Also returns nil if the number ends the URL, because a plain absolute URL must have a path.
  private static func decimal(in url: Span<UInt8>, from start: Int) -> (value: Int, end: Int)? {
    var value = 0
    var end = start
    while end < min(url.count, start + 5), Octet.isDigit(url[end]) {
      value = value * 10 + Int(url[end] - Octet.zero)
      end += 1
    }
    return end > start && end < url.count && (end == start + 1 || url[start] != Octet.zero) ? (value, end) : nil
  }

  /// Resolves a plain relative link against an HTTP base URL by appending it to a prefix of the base.
  static func resolve(_ link: ArraySlice<UInt8>, base: ParsedURL) -> ParsedURL? {
    guard base.isHTTP, base.layout.pathEnd > base.layout.pathStart, !link.isEmpty else { return nil }
    let text = link.span
    let baseText = base.bytes.span
    guard let (prefixLength, start) = splicePoint(of: text, baseText, base.layout),
      let (pathEnd, queryEnd) = scan(text, from: start)
    else { return nil }
    var layout = base.layout
    layout.pathEnd = prefixLength + pathEnd - start
    layout.queryEnd = prefixLength + queryEnd - start
    let count = prefixLength + text.count - start
    // The access is valid because `count` is exactly the number of bytes that the two `initialize` calls write.
    let bytes = [UInt8](unsafeUninitializedCapacity: count) { buffer, initialized in
      _ = buffer.initialize(fromContentsOf: base.bytes[..<prefixLength])
      _ = buffer[prefixLength...].initialize(fromContentsOf: link.dropFirst(start))
      initialized = count
    }
    return ParsedURL(bytes: bytes, layout: layout)
  }

  /// Returns where to join `base` and `link`: the length of the prefix of `base` to keep, and the offset in `link` from
  /// which to append. The prefix ends in a slash, and each leading `../` of `link` shortens it by one path segment.
  /// Returns nil if the link needs the full parser.
  private static func splicePoint(of link: Span<UInt8>, _ base: Span<UInt8>, _ layout: URLLayout) -> (Int, Int)? {
    let root = layout.pathStart + 1
    if link[0] == Octet.slash { return link.count > 1 && link[1] == Octet.slash ? nil : (root, 1) }
    if link[0] == Octet.question || link[0] == Octet.hash { return nil }
    var prefixLength = layout.pathEnd
    var start = 0
    while true {
      while base[prefixLength - 1] != Octet.slash { prefixLength -= 1 }
      guard start + 2 < link.count, link[start] == Octet.dot, link[start + 1] == Octet.dot,
        link[start + 2] == Octet.slash
      else { return (prefixLength, start) }
      prefixLength = max(prefixLength - 1, root)
      start += 3
    }
  }

  /// Returns the offsets at which the path and the query end, or nil if the link may contain a scheme, a dot segment or
  /// a byte that needs percent-encoding.
  private static func scan(_ link: Span<UInt8>, from start: Int) -> (Int, Int)? {
    func mayBeDotSegment(at index: Int) -> Bool {
      index < link.count && (link[index] == Octet.dot || link[index] == Octet.percent)
    }
    if mayBeDotSegment(at: start) { return nil }
    let specialBytes = specialBytes
    var pathEnd = link.count
    var queryEnd = link.count
    for index in start..<link.count where specialBytes.contains(link[index]) {
      switch link[index] {
      case Octet.slash: if mayBeDotSegment(at: index + 1) { return nil }
      // If the scan started at the link's first byte, this colon may end a scheme, as in `mailto:x`.
      case Octet.colon: if start == 0 { return nil }
      case Octet.question: pathEnd = min(pathEnd, index)
      case Octet.hash:
        pathEnd = min(pathEnd, index)
        queryEnd = min(queryEnd, index)
      default: return nil
      }
    }
    return (pathEnd, queryEnd)
  }
}
