import HTTP

/// One parsed line of a URL list.
enum URLLine: Equatable {
  case url([UInt8])
  /// The line is blank or is a comment, which begins with `#`.
  case skipped
  /// The line is not a valid URL. The value is the error message.
  case invalid(String)

  /// Adds `http://` to a line that has no scheme but clearly starts with a host, as browsers and curl do.
  init(_ line: ArraySlice<UInt8>) {
    if RequestURL.isPlain(line) {
      self = .url(Array(line))
      return
    }
    let text = Whitespace.trimmed(line)
    guard let first = text.first, first != UInt8(ascii: "#") else {
      self = .skipped
      return
    }
    if let colon = Self.schemeEnd(of: text) {
      let scheme = text[..<colon].map { $0 | 0x20 }
      guard scheme == Self.http || scheme == Self.https else {
        let shown = Self.quoted(text)
        self = .invalid("\(shown) must start with http:// or https://")
        return
      }
      if Self.hasSecondURL(text[(colon + 3)...]) {
        self = .invalid("\(Self.quoted(text)) contains two URLs: put each on its own line")
        return
      }
      let hasHost = Self.isHost(Self.authority(text[(colon + 3)...]))
      self = hasHost ? .url(Array(text)) : .invalid("\(Self.quoted(text)) has no host after its scheme")
      return
    }
    let schemeless = text.starts(with: [Self.slash, Self.slash]) ? text.dropFirst(2) : text
    guard Self.isClearlyHost(Self.authority(schemeless)) else {
      self = .invalid("\(Self.quoted(text)) is not a valid URL such as http://example.com/a")
      return
    }
    self = .url(Self.http + [UInt8(ascii: ":"), Self.slash, Self.slash] + schemeless)
  }

  private static let http = Array("http".utf8)
  private static let https = Array("https".utf8)
  private static let slash = UInt8(ascii: "/")

  /// Whether a second URL follows after a space.
  private static func hasSecondURL(_ text: ArraySlice<UInt8>) -> Bool {
    text.split(separator: 0x20).dropFirst().contains { schemeEnd(of: $0) != nil }
  }

  /// The index of the colon in `://`, if it directly follows the first word. A later `://` belongs to a query.
  private static func schemeEnd(of text: ArraySlice<UInt8>) -> Int? {
    guard let colon = text.firstIndex(where: { ($0 | 0x20) &- 0x61 >= 26 }), colon > text.startIndex,
      text[colon] == UInt8(ascii: ":"), colon + 2 < text.endIndex, text[colon + 1] == slash, text[colon + 2] == slash
    else { return nil }
    return colon
  }

  /// Whether the text was intended as a URL or a host, even if it is invalid.
  static func looksLikeURL(_ text: ArraySlice<UInt8>) -> Bool {
    if case .url = URLLine(text) { return true }
    return schemeEnd(of: text) != nil
  }

  /// Returns the URL without `user:password@`, which only the URL's server may see.
  static func withoutCredentials(_ url: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    guard let user = userInfo(of: url) else { return url }
    return url[..<user.lowerBound] + url[(user.upperBound + 1)...]
  }

  /// Quotes the text for a message, with any credentials replaced by `***`.
  static func quoted(_ text: ArraySlice<UInt8>) -> String {
    // An email address is not a credential, so text before an `@` is hidden only if it follows a scheme or `//`, or has
    // a password.
    guard let user = userInfo(of: text), user.lowerBound > text.startIndex || text[user].contains(UInt8(ascii: ":"))
    else { return TableError.quoted(text) }
    return TableError.quoted(text[..<user.lowerBound] + Array("***".utf8) + text[user.upperBound...])
  }

  private static func userInfo(of url: ArraySlice<UInt8>) -> Range<Int>? {
    let start = schemeEnd(of: url).map { $0 + 3 } ?? url.startIndex + (url.starts(with: [slash, slash]) ? 2 : 0)
    return URLAuthority(url[start...]).userInfo?.indices
  }

  private static func authority(_ text: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
    text[..<URLAuthority(text).endIndex]
  }

  /// A lenient check that only rejects whitespace and cell separators. It accepts international names, credentials and
  /// IP addresses.
  static func isHost(_ text: ArraySlice<UInt8>) -> Bool {
    !text.isEmpty && text.allSatisfy { $0 > 0x20 && !separators.contains($0) }
  }

  private static let separators = Array("\",;|<>".utf8)

  /// A strict check for text without a scheme. It accepts `example.com`, `10.0.0.1:8080`, `localhost`, `shop:8080` and
  /// `[::1]:80`, but not `notes`, `12.50` or `ann@example.com`.
  private static func isClearlyHost(_ text: ArraySlice<UInt8>) -> Bool {
    if text.first == UInt8(ascii: "[") { return text.contains(UInt8(ascii: "]")) && isHost(text) }
    let parts = text.split(separator: UInt8(ascii: ":"), omittingEmptySubsequences: false)
    guard let name = parts.first, parts.count <= 2, !name.isEmpty, name.allSatisfy(isNameByte) else { return false }
    let hasPort = parts.count == 2 && !parts[1].isEmpty && parts[1].count <= 5 && parts[1].allSatisfy(isDigit)
    guard parts.count == 1 || hasPort else { return false }
    let labels = name.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
    // A name without a dot must be `localhost` or have a port, but `12:30` is not a host.
    guard labels.count > 1 else { return hasPort && !name.allSatisfy(isDigit) || name.elementsEqual("localhost".utf8) }
    if labels.allSatisfy({ $0.allSatisfy(isDigit) }) { return labels.count == 4 && !labels.contains { $0.isEmpty } }
    // The top-level domain, ignoring a trailing dot. It must have two or more characters and no digit, or be Punycode.
    let last = labels.last.map { $0.isEmpty ? labels[labels.count - 2] : $0 } ?? []
    return last.count > 1 && !last.contains(where: isDigit) && !labels.dropLast().contains { $0.isEmpty }
      || last.starts(with: "xn--".utf8)
  }

  private static func isNameByte(_ byte: UInt8) -> Bool {
    (byte | 0x20) &- 0x61 < 26 || isDigit(byte) || byte >= 0x80 || "-._".utf8.contains(byte)
  }

  private static func isDigit(_ byte: UInt8) -> Bool { byte &- 0x30 < 10 }
}
