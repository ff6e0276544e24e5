/// The basic URL parser of the WHATWG URL Standard (section 4.4). It processes whole components instead of single code
/// points, and serializes the URL while parsing it.
///
/// In the methods below, the parameter `text` is the whole input. `head` is the input's authority and path: the part
/// after the scheme and before the query or fragment.
struct URLParser {
  /// The serialized URL so far.
  private var bytes: [UInt8] = []
  private var layout = URLLayout()
  private let dialect: URLDialect

  static func parse(_ input: ArraySlice<UInt8>, base: ParsedURL?, dialect: URLDialect) throws(URLParseError)
    -> ParsedURL
  {
    if let url = PlainURL.parse(input) { return url }
    if let base, let url = PlainURL.resolve(input, base: base) { return url }
    return try parseInFull(input, base: base, dialect: dialect)
  }

  /// Parses a URL without trying the `PlainURL` fast paths.
  static func parseInFull(
    _ input: ArraySlice<UInt8>, base: ParsedURL?, dialect: URLDialect
  ) throws(URLParseError) -> ParsedURL {
    var parser = URLParser(dialect: dialect)
    try parser.read(stripped(input), base: base)
    return ParsedURL(bytes: parser.bytes, layout: parser.layout)
  }

  /// Removes leading and trailing control characters and spaces, and all tabs and newlines.
  private static func stripped(_ input: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    var text = input.drop { $0 <= Octet.space }
    while let last = text.last, last <= Octet.space { text = text.dropLast() }
    return text.contains(where: isTabOrNewline) ? text.filter { !isTabOrNewline($0) }[...] : text
  }

  static func isTabOrNewline(_ byte: UInt8) -> Bool {
    byte == Octet.tab || byte == Octet.lineFeed || byte == Octet.carriageReturn
  }

  /// Whether the rules for the standard's special schemes, such as `http`, apply to this URL: it must have a host, and
  /// a backslash counts as a slash. With the `.request` dialect, these rules apply to every scheme.
  private var isSpecial: Bool { layout.scheme != .other || dialect == .request }

  private func isSlash(_ byte: UInt8) -> Bool { byte == Octet.slash || byte == Octet.backslash && isSpecial }

  private mutating func read(_ text: ArraySlice<UInt8>, base: ParsedURL?) throws(URLParseError) {
    let hash = text.firstIndex(of: Octet.hash) ?? text.endIndex
    let question = text[..<hash].firstIndex(of: Octet.question) ?? hash
    var head = text[..<question]
    var query = text[question..<hash]
    bytes.reserveCapacity(text.count + (base?.bytes.count ?? 0) + 1)
    let colon = URLScheme.end(in: head)
    if let colon {
      appendScheme(head[..<colon])
      head = head[(colon + 1)...]
    }
    // The input is resolved against the base if it has no scheme, or if it has the same special scheme as the base. For
    // example, `http:page` is relative to an `http` base.
    if let base, colon == nil || layout.scheme != .other && layout.scheme == base.layout.scheme {
      guard !Self.hasOpaquePath(base) || text.first == Octet.hash else {
        throw URLParseError(text: "its base has no path")
      }
      try resolve(head, against: base, in: text)
      if head.isEmpty, query.isEmpty { query = base.bytes[base.layout.pathEnd..<base.layout.queryEnd] }
    } else {
      guard colon != nil else { throw URLParseError(text: "it has no scheme") }
      try appendAfterScheme(head, in: text)
    }
    endPath()
    (isSpecial ? URLByteSet.specialQuery : .query).encode(query, to: &bytes)
    layout.queryEnd = bytes.count
    URLByteSet.fragment.encode(text[hash...], to: &bytes)
  }

  private mutating func appendScheme(_ name: ArraySlice<UInt8>) {
    for byte in name { bytes.append(Octet.lowercased(byte)) }
    layout.scheme = URLScheme(bytes[...])
    layout.schemeEnd = bytes.count
    bytes.append(Octet.colon)
  }

  /// Appends the authority, if any, and the path of an absolute URL.
  private mutating func appendAfterScheme(_ head: ArraySlice<UInt8>, in text: ArraySlice<UInt8>) throws(URLParseError) {
    if isSpecial || beginsWithAuthority(head) { return try appendAuthorityAndPath(head, in: text) }
    layout.hostStart = bytes.count
    layout.hostEnd = bytes.count
    layout.pathStart = bytes.count
    if head.first == Octet.slash { return appendSegments(head.dropFirst()) }
    URLByteSet.controls.encode(head, to: &bytes)
    // This is an opaque path, as in `mailto:ann@example.com`. A space at its end is percent-encoded. If the query and
    // fragment were later removed, a literal space would end the URL, and parsing that URL again would strip the space.
    if bytes.last == Octet.space { PercentEncoding.appendEscaped(bytes.removeLast(), to: &bytes) }
  }

  /// Replaces the output with the scheme, authority and path that result from resolving `head` against `base`.
  private mutating func resolve(
    _ head: ArraySlice<UInt8>, against base: ParsedURL, in text: ArraySlice<UInt8>
  ) throws(URLParseError) {
    layout = base.layout
    bytes.removeAll(keepingCapacity: true)
    if beginsWithAuthority(head) {
      bytes += base.bytes[...layout.schemeEnd]
      return try appendAuthorityAndPath(head, in: text)
    }
    // A base without an authority may have `/.` before its path (see `endPath`). Omit the `/.` from the copy.
    if !layout.hasAuthority { layout.pathStart = layout.hostEnd }
    bytes += base.bytes[..<layout.pathStart]
    let path = base.pathBytes
    guard let first = head.first else { return bytes += path }
    if isSlash(first) { return appendSegments(head.dropFirst()) }
    bytes += path[..<(path.lastIndex(of: Octet.slash) ?? path.startIndex)]
    appendSegments(head)
  }

  private func beginsWithAuthority(_ head: ArraySlice<UInt8>) -> Bool {
    head.count > 1 && head.prefix(2).allSatisfy(isSlash)
  }

  /// Returns whether the URL has an opaque path, as in `mailto:ann@example.com`.
  private static func hasOpaquePath(_ url: ParsedURL) -> Bool {
    !url.layout.hasAuthority && url.pathBytes.first != Octet.slash
  }

  // MARK: Authority

  private mutating func appendAuthorityAndPath(_ head: ArraySlice<UInt8>, in text: ArraySlice<UInt8>)
    throws(URLParseError)
  {
    let authority = URLAuthority(isSpecial ? head.drop(while: isSlash) : head.dropFirst(2), endsAtBackslash: isSpecial)
    try authority.validate(needsHost: isSpecial, before: text[authority.endIndex...])
    let port = authority.port
    let path = head[authority.endIndex...]
    bytes.append(Octet.slash)
    bytes.append(Octet.slash)
    if let userInfo = authority.userInfo { appendUserInfo(userInfo) }
    layout.hostStart = bytes.count
    try URLHostParser.append(authority.host, to: &bytes, isSpecial: isSpecial, dialect: dialect)
    layout.hostEnd = bytes.count
    layout.port = port == layout.scheme.defaultPort && dialect == .standard ? nil : port
    if let port = layout.port {
      bytes.append(Octet.colon)
      bytes += String(port).utf8
    }
    layout.pathStart = bytes.count
    if !path.isEmpty || isSpecial && dialect == .standard { appendSegments(path.dropFirst()) }
  }

  private mutating func appendUserInfo(_ userInfo: ArraySlice<UInt8>) {
    let colon = userInfo.firstIndex(of: Octet.colon) ?? userInfo.endIndex
    let user = userInfo[..<colon]
    let password = userInfo[colon...].dropFirst()
    if user.isEmpty, password.isEmpty { return }
    URLByteSet.userInfo.encode(user, to: &bytes)
    if !password.isEmpty {
      bytes.append(Octet.colon)
      URLByteSet.userInfo.encode(password, to: &bytes)
    }
    bytes.append(Octet.at)
  }

  // MARK: Path

  /// Appends each path segment preceded by a slash, and resolves `.` and `..` segments.
  private mutating func appendSegments(_ path: ArraySlice<UInt8>) {
    var start = path.startIndex
    while start <= path.endIndex {
      let end = path[start...].firstIndex(where: isSlash) ?? path.endIndex
      let dots = dotCount(of: path[start..<end])
      if dots == 2, let parent = bytes[layout.pathStart...].lastIndex(of: Octet.slash) {
        bytes.removeLast(bytes.count - parent)
      }
      // A path that ends in a dot segment keeps a trailing slash: `/a/b/..` becomes `/a/`.
      if dots == 0 || end == path.endIndex { bytes.append(Octet.slash) }
      if dots == 0 { URLByteSet.path.encode(path[start..<end], to: &bytes) }
      start = end + 1
    }
  }

  /// Returns 1 for the segment `.`, 2 for `..`, and 0 for any other. In the `.standard` dialect, `%2e` also counts as a
  /// dot.
  private func dotCount(of segment: ArraySlice<UInt8>) -> Int {
    guard segment.first == Octet.dot || segment.first == Octet.percent, segment.count <= 6 else { return 0 }
    let isEncoded = dialect == .standard && segment.contains(Octet.percent)
    let text = isEncoded ? PercentEncoding.decoded(segment, plusIsSpace: false)[...] : segment
    return text.count <= 2 && text.allSatisfy { $0 == Octet.dot } ? text.count : 0
  }

  private mutating func endPath() {
    // In a URL without an authority, a path that begins with `//` would be reparsed as an authority, so prefix it with
    // `/.`.
    if !layout.hasAuthority, beginsWithAuthority(bytes[layout.pathStart...]) {
      bytes.insert(contentsOf: "/.".utf8, at: layout.pathStart)
      layout.pathStart += 2
    }
    layout.pathEnd = bytes.count
  }
}
