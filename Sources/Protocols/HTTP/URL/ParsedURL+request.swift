/// Parsing of the URLs that the HTTP client requests, using `URLDialect.request`. Some input that a browser would
/// silently repair is probably a mistake, such as `http:example.com` without slashes. Such input is rejected with an
/// error that explains the problem.
extension ParsedURL {
  /// Parses an absolute URL supplied by a user.
  ///
  /// For example, `␣HTTP:\\Shop.example\a b/../ü?q=ö "x"␣`, in which `␣` is a space, becomes
  /// `http://shop.example/%C3%BC?q=%C3%B6%20%22x%22`.
  ///
  /// - Parameter schemes: the allowed schemes. The first two elements must be `http` and `https`.
  package init(request input: [UInt8], schemes: [String] = ["http", "https"]) throws(URLParseError) {
    if let url = PlainURL.parse(input[...]) {
      self = url
      return
    }
    let text = try Self.trimmed(input)
    try Self.checkScheme(of: text, schemes)
    self = try URLParser.parse(text, base: nil, dialect: .request)
  }

  /// Resolves a redirect's `Location` against this URL (RFC 9110, section 10.2.2). If `location` has no fragment, the
  /// result inherits the fragment of this URL. It never inherits the credentials. Non-ASCII bytes in the path and query
  /// are percent-encoded one by one, without conversion to UTF-8.
  package func resolvingRedirect(_ location: some Sequence<UInt8>) throws(URLParseError) -> ParsedURL {
    var text = Array(try Self.trimmed(location.filter { !URLParser.isTabOrNewline($0) }))
    if !text.contains(Octet.hash) { text += bytes[layout.queryEnd...] }
    if let colon = URLScheme.end(in: text[...]), !text[..<colon].lazy.map(Octet.lowercased).elementsEqual(scheme.utf8) {
      return try ParsedURL(request: text)
    }
    return try URLParser.parse(text[...], base: withoutCredentials, dialect: .request)
  }

  /// Trims surrounding whitespace. Throws if the remaining text contains a control character.
  private static func trimmed(_ input: [UInt8]) throws(URLParseError) -> ArraySlice<UInt8> {
    let text = URLWhitespace.trimmed(input)
    guard let index = text.firstIndex(where: { $0 < 0x20 || $0 == 0x7f }) else { return text }
    throw .control(text[index], at: String(decoding: input[..<index], as: UTF8.self).count + 1)
  }

  private static func checkScheme(of text: ArraySlice<UInt8>, _ schemes: [String]) throws(URLParseError) {
    guard let first = text.first else { throw URLParseError(text: "it is empty") }
    if first == UInt8(ascii: "<") || first == Octet.quote || first == UInt8(ascii: "'") {
      throw URLParseError(text: "it starts with \(UnicodeScalar(first)); remove the enclosing quotes or brackets")
    }
    var missing: URLParseError {
      URLParseError(text: "it has no scheme; put \(schemes[0]):// or \(schemes[1]):// in front of it")
    }
    guard let colon = URLScheme.end(in: text) else { throw missing }
    let scheme = String(decoding: text[..<colon].map(Octet.lowercased), as: UTF8.self)
    let rest = text[(colon + 1)...]
    guard schemes.contains(scheme) else {
      // Input such as `localhost:8000/x` looks like it has the scheme `localhost`. If only digits follow the colon,
      // they are a port, so the error to report is the missing scheme.
      let digits = rest[..<URLAuthority(rest).endIndex]
      if !digits.isEmpty, digits.allSatisfy(Octet.isDigit) { throw missing }
      throw URLParseError(text: "its scheme is \"\(scheme)\", not one of \(schemes.joined(separator: ", "))")
    }
    guard rest.first == Octet.slash || rest.first == Octet.backslash else {
      throw URLParseError(text: "it lacks the two slashes after \"\(scheme):\"")
    }
  }
}
