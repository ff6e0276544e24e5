/// The parts of a URI or a relative reference (RFC 3986), which Foundation's `URL` follows.
///
/// `ParsedURL` follows browsers instead. It would normalize hosts, ports and escapes, which `URL` keeps as they are.
struct URIReference {
  // Each part includes its delimiter, such as the `?` of the query, and is empty if it is absent.
  private var scheme: Substring.UTF8View
  private var authority: Substring.UTF8View
  private var path: String
  private var query: Substring.UTF8View
  private let fragment: Substring.UTF8View

  /// Splits any text, as the expression in appendix B of the RFC does.
  init(_ text: String) {
    var rest = text[...].utf8
    func take(skipping count: Int = 0, upTo delimiters: String) -> Substring.UTF8View {
      let end = rest.dropFirst(count).firstIndex(where: delimiters.utf8.contains) ?? rest.endIndex
      defer { rest = rest[end...] }
      return rest[..<end]
    }
    let name = rest.prefix { !":/?#".utf8.contains($0) }
    let hasScheme = !name.isEmpty && rest.dropFirst(name.count).first == UInt8(ascii: ":")
    scheme = rest.prefix(hasScheme ? name.count + 1 : 0)
    rest = rest[scheme.endIndex...]
    authority = rest.starts(with: "//".utf8) ? take(skipping: 2, upTo: "/?#") : rest.prefix(0)
    path = String(decoding: take(upTo: "?#"), as: UTF8.self)
    query = take(upTo: "#")
    fragment = rest
  }

  var text: String {
    String(decoding: [scheme, authority, path[...].utf8, query, fragment].joined(), as: UTF8.self)
  }

  /// Implements section 5.2.2.
  func resolved(against base: URIReference) -> URIReference {
    guard scheme.isEmpty else { return self }
    var target = self
    target.scheme = base.scheme
    guard authority.isEmpty else { return target }
    target.authority = base.authority
    if path.isEmpty {
      target.path = base.path
      if query.isEmpty { target.query = base.query }
    } else {
      target.path = Self.removingDotSegments(path.hasPrefix("/") ? path : base.directory + path)
    }
    return target
  }

  /// The path up to its last slash, to which a relative path is appended (section 5.2.3).
  private var directory: String {
    path.lastIndex(of: "/").map { String(path[...$0]) } ?? (authority.isEmpty ? "" : "/")
  }

  /// Implements section 5.2.4.
  private static func removingDotSegments(_ path: String) -> String {
    let segments = path.split(separator: "/", omittingEmptySubsequences: false)
    // An absolute path starts with an empty segment, which `..` must not remove.
    let rootCount = path.hasPrefix("/") ? 1 : 0
    var kept: [Substring] = []
    for segment in segments where segment != "." {
      if segment != ".." { kept.append(segment) } else if kept.count > rootCount { kept.removeLast() }
    }
    if segments.last == "." || segments.last == ".." { kept.append("") }
    return kept.joined(separator: "/")
  }
}
