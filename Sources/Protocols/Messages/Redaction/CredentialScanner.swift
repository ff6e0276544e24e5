/// A scanner that finds credentials in text by their syntax: `://user:password@`, `api_key=value` and `"password":
/// "value"`. `Redactor` masks the ranges that it finds, and `CredentialScope` uses it to test whether a request body
/// contains a credential.
package struct CredentialScanner {
  /// The URL prefixes of services that put a credential in the path. The credential follows the prefix and ends at any
  /// of the characters in the pair's second string.
  private static let secretPaths = [
    ("hooks.slack.com/services/", "? \"<)\n"), ("discord.com/api/webhooks/", "? \"<)\n"),
    ("api.telegram.org/bot", "/? \"<)\n"),
  ]

  let text: [UInt8]
  /// Whether the text is part of a request. In a request, ambiguous names such as `key` match everywhere, and an
  /// unquoted credential may contain spaces. In other text, ambiguous names match only in a URL's query or fragment.
  let isRequest: Bool
  /// Whether only names that almost always denote a credential match (`CredentialName.isUnambiguous`). Set it when a
  /// false positive is costly, for example when a match stops a request body from being sent to a redirect's target.
  var needsUnambiguousNames = false

  package init(text: [UInt8], isRequest: Bool) {
    self.text = text
    self.isRequest = isRequest
  }

  /// The byte ranges of the credentials, ascending and disjoint. Computed in linear time.
  package var ranges: [Range<Int>] {
    var found: [Range<Int>] = []
    var offset = 0
    while offset < text.count {
      let range: Range<Int>? =
        switch text[offset] {
        case UInt8(ascii: "="): parameter(at: offset)
        case UInt8(ascii: ":"): url(at: offset) ?? member(at: offset)
        default: nil
        }
      if let range, !range.isEmpty { found.append(range) }
      offset = range?.upperBound ?? offset + 1
    }
    return found
  }

  /// Returns the range of the credential in the URL whose `://` starts at `colon`: its userinfo or secret path.
  private func url(at colon: Int) -> Range<Int>? {
    guard text[colon...].starts(with: "://".utf8) else { return nil }
    let start = colon + 3
    for (prefix, terminators) in Self.secretPaths where text[start...].starts(with: prefix.utf8) {
      return start + prefix.utf8.count..<end(from: start + prefix.utf8.count, at: terminators)
    }
    let authority = text[start..<end(from: start, at: isRequest ? "/?" : "/? \"<\n")]
    return authority.lastIndex(of: UInt8(ascii: "@")).map { start..<$0 }
  }

  /// Returns the range of the value in `name=value`, if the name denotes a credential.
  ///
  /// With `needsUnambiguousNames`, a multipart field with such a name also matches, and the range of its name is
  /// returned. The field's value is not located, because the caller in that mode only tests whether there is a match.
  private func parameter(at equals: Int) -> Range<Int>? {
    let name = name(before: equals)
    if needsUnambiguousNames, text[..<equals].suffix(15).elementsEqual("form-data; name".utf8) {
      // A multipart field is declared as `form-data; name="password"`, so the name to test follows the `=`.
      return quoted(at: equals + 1).flatMap { CredentialName.isUnambiguous(text[$0]) ? $0 : nil }
    }
    let isInQuery = name.startIndex > 0 && "?&#".utf8.contains(text[name.startIndex - 1])
    guard isCredential(name, orAmbiguous: isRequest || isInQuery) else { return nil }
    let start = equals + 1
    return quoted(at: start) ?? start..<end(from: start, at: isRequest ? "&\n" : "& \"<\r\n")
  }

  /// Returns the range of the value in `"name": "value"`, if the name denotes a credential.
  private func member(at colon: Int) -> Range<Int>? {
    guard let quote = text[..<colon].lastIndex(where: { $0 > 0x20 }), isQuote(text[quote]),
      isCredential(name(before: quote), orAmbiguous: isRequest),
      let start = text[(colon + 1)...].firstIndex(where: { $0 > 0x20 })
    else { return nil }
    return quoted(at: start)
  }

  /// Returns the range of the contents of the quoted string that opens at offset `quote`; nil if none opens there.
  private func quoted(at quote: Int) -> Range<Int>? {
    guard quote < text.count, isQuote(text[quote]) else { return nil }
    var end = quote + 1
    while end < text.count, text[end] != text[quote] { end += text[end] == UInt8(ascii: "\\") ? 2 : 1 }
    return quote + 1..<min(end, text.count)
  }

  /// Returns the run of ASCII letters, digits and `_-.%[]` that ends just before `end`.
  private func name(before end: Int) -> ArraySlice<UInt8> {
    let window = text[..<end].suffix(CredentialName.maxLength)
    let boundary = window.lastIndex { ($0 | 0x20) &- 0x61 >= 26 && $0 &- 0x30 >= 10 && !"_-.%[]".utf8.contains($0) }
    return boundary.map { window[($0 + 1)...] } ?? window
  }

  private func isCredential(_ name: ArraySlice<UInt8>, orAmbiguous: Bool) -> Bool {
    if needsUnambiguousNames { return CredentialName.isUnambiguous(name) }
    let kind = CredentialName(name)
    return kind == .certain || orAmbiguous && kind == .ambiguous
  }

  private func isQuote(_ byte: UInt8) -> Bool { byte == UInt8(ascii: "\"") || byte == UInt8(ascii: "'") }

  private func end(from start: Int, at terminators: String) -> Int {
    text[start...].firstIndex(where: terminators.utf8.contains) ?? text.count
  }
}
