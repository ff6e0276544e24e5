import HTTP
package import Messages

/// The keys (hashes) by which a crawl deduplicates URLs. The duplicate rules decide which different URLs count as one
/// page.
extension CrawlURL {
  /// A key that is the same for all URLs of one page, regardless of their escapes, session ids, tracking parameters and
  /// query order.
  package func key(_ revision: CrawlRevision) -> OnceKey { OnceKey(isPlain ? bytes : canonical(revision)) }

  /// The key for a URL that is exempt from the duplicate rules. Only its percent-encoding is normalized.
  package var literalKey: OnceKey { OnceKey(originBytes + PercentEncoding.normalized(pathAndQuery)) }

  /// A hash of the URL exactly as it is.
  var exactKey: OnceKey { OnceKey(bytes) }

  /// A key for the host and port, which ignores the scheme and a leading `www.`.
  package var siteKey: OnceKey { Self.siteKey(ofOrigin: originBytes) }

  static func siteKey(ofOrigin origin: ArraySlice<UInt8>) -> OnceKey {
    let authority = origin.drop { $0 != .slash }.dropFirst(2)
    return OnceKey(authority.dropFirst(authority.starts(with: "www.".utf8) ? 4 : 0))
  }

  /// Whether the URL needs no normalization, so that `key`, `literalKey` and `exactKey` are equal.
  var isPlain: Bool { pathAndQuery.allSatisfy(Self.isPlain) }

  /// Whether the byte is alphanumeric or one of `-./_`, which neither parsing nor `key` changes.
  // The 13 bytes from 0x2d are `-./` and the digits.
  @inline(__always)
  static func isPlain(_ byte: UInt8) -> Bool { byte.isLetter || byte &- 0x2d < 13 || byte == UInt8(ascii: "_") }

  /// The first `name=value` of the query that counts as a session id only because its value looks random.
  var guessedSessionID: ArraySlice<UInt8>? {
    query.split(separator: UInt8(ascii: "&")).first { ParameterRole($0, .second) == .guessedSession }
  }

  private func canonical(_ revision: CrawlRevision) -> [UInt8] {
    func namesPage(_ parameter: ArraySlice<UInt8>) -> Bool { ParameterRole(parameter, revision) == .content }
    var text = Array(originBytes)
    let path = PercentEncoding.normalized(path)
    let query = PercentEncoding.normalized(query)
    for segment in path.split(separator: .slash, omittingEmptySubsequences: false).dropFirst() {
      // ASP.NET without cookies: `/(S(lit3py55t21z5v55vlm25s55))/page.aspx`.
      if segment.starts(with: "(S(".utf8), segment.last == UInt8(ascii: ")") { continue }
      let parts = segment.split(separator: UInt8(ascii: ";"), omittingEmptySubsequences: false)
      text.append(.slash)
      text += parts[0]
      for part in parts.dropFirst() where namesPage(part) { text += [UInt8(ascii: ";")] + part }
    }
    var parameters = query.split(separator: UInt8(ascii: "&"))
    // ColdFusion's session id is a counter and a token.
    if parameters.contains(where: { $0.isParameter("cftoken") }) { parameters.removeAll { $0.isParameter("cfid") } }
    parameters.removeAll { !namesPage($0) }
    // By name only: the order of one name's values may matter.
    parameters.sort { $0.prefix { $0 != .equals }.lexicographicallyPrecedes($1.prefix { $0 != .equals }) }
    for (index, parameter) in parameters.enumerated() where index == 0 || parameter != parameters[index - 1] {
      text.append(index == 0 ? .question : UInt8(ascii: "&"))
      text += parameter
    }
    return text
  }
}

extension ArraySlice<UInt8> {
  fileprivate func isParameter(_ name: String) -> Bool {
    dropFirst(name.utf8.count).first == .equals && prefix(name.utf8.count).lowercased == name
  }
}
