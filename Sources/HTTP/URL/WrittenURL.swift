/// A URL as somebody wrote it, taken apart as browsers do it (the URL standard), with path, query and fragment in the
/// one form in which they go on. What its host means is for others to say.
///
/// So `␣HTTP:\\Shop.example\a b/../ü?q=ö "x"␣` has the path `/%C3%BC` and the query `q=%C3%B6%20%22x%22`.
package struct WrittenURL {
  /// In lower case.
  package let scheme: String
  /// `user:password`, each percent-encoded; nil where there is none, or an empty one.
  package let userInfo: [UInt8]?
  /// As it was written; an IPv6 address with its brackets.
  package let host: ArraySlice<UInt8>
  package let port: UInt16?
  /// Path, query and fragment. An empty path stays empty: people know the URL again that they wrote.
  package let rest: [UInt8]

  package init(_ written: [UInt8], schemes: [String] = ["http", "https"]) throws(URLFlaw) {
    let text = URLBlanks.trimmed(written)
    if let place = text.firstIndex(where: { $0 < 0x20 || $0 == 0x7f }) {
      throw .control(text[place], at: String(decoding: written[..<place], as: UTF8.self).count + 1)
    }
    let colon = try Self.schemeEnd(text, schemes)
    scheme = String(decoding: text[..<colon].map(Octet.lowercased), as: UTF8.self)
    let behind = text[(colon + 1)...]
    let authority = behind.drop(while: Self.isSlash)
    guard authority.startIndex > behind.startIndex else {
      throw URLFlaw(text: "it lacks the two slashes behind \"\(scheme):\"")
    }
    let end = authority.firstIndex(where: Self.endsAuthority) ?? text.endIndex
    var place = authority[..<end]
    if let at = place.lastIndex(of: UInt8(ascii: "@")) {
      userInfo = place[..<at].allSatisfy { $0 == Octet.colon } ? nil : URLPart.userInfo.settled(place[..<at])
      place = place[(at + 1)...]
    } else {
      userInfo = nil
    }
    let portStart = try Self.portStart(place)
    host = place[..<portStart]
    guard !host.isEmpty else { throw URLFlaw(text: "it names no host") }
    port = try Self.port(place[portStart...].dropFirst(), before: text[end...])
    rest = URLRest.settled(text[end...])
  }

  static func isSlash(_ byte: UInt8) -> Bool { byte == Octet.slash || byte == Octet.backslash }

  static func endsAuthority(_ byte: UInt8) -> Bool {
    isSlash(byte) || byte == Octet.question || byte == UInt8(ascii: "#")
  }

  /// The colon behind what has the form of a scheme, RFC 3986, section 3.1.
  static func schemeColon(_ text: ArraySlice<UInt8>) -> Int? {
    guard let first = text.first, Octet.isLetter(first),
      let end = text.firstIndex(where: { !Octet.isLetter($0) && !Octet.isDigit($0) && !"+-.".utf8.contains($0) })
    else { return nil }
    return text[end] == Octet.colon ? end : nil
  }

  private static func schemeEnd(_ text: ArraySlice<UInt8>, _ schemes: [String]) throws(URLFlaw) -> Int {
    guard let first = text.first else { throw URLFlaw(text: "it is empty") }
    if first == UInt8(ascii: "<") || first == Octet.quote || first == UInt8(ascii: "'") {
      throw URLFlaw(text: "it begins with \(UnicodeScalar(first)); leave out what stands around it")
    }
    var wayOut: String { "put \(schemes[0]):// or \(schemes[1]):// in front of it" }
    guard let colon = schemeColon(text) else { throw URLFlaw(text: "it has no scheme; \(wayOut)") }
    let scheme = String(decoding: text[..<colon].map(Octet.lowercased), as: UTF8.self)
    if schemes.contains(scheme) { return colon }
    // `localhost:8000/x` is a host and its port.
    let behind = text[(colon + 1)...].prefix { !endsAuthority($0) }
    if !behind.isEmpty, behind.allSatisfy(Octet.isDigit) { throw URLFlaw(text: "it has no scheme; \(wayOut)") }
    throw URLFlaw(text: "its scheme is \"\(scheme)\", and not one of \(schemes.joined(separator: ", "))")
  }

  /// Where `:port` begins; the end where there is none.
  private static func portStart(_ authority: ArraySlice<UInt8>) throws(URLFlaw) -> Int {
    guard authority.first == UInt8(ascii: "[") else {
      let colon = authority.firstIndex(of: Octet.colon) ?? authority.endIndex
      guard !authority[colon...].dropFirst().contains(Octet.colon) else {
        throw URLFlaw(
          text: "it has several colons where its host is; an IPv6 address stands in brackets, as in [::1]:80")
      }
      return colon
    }
    guard let bracket = authority.firstIndex(of: UInt8(ascii: "]")) else {
      throw URLFlaw(text: "the bracket in front of its host is not closed")
    }
    guard bracket + 1 == authority.endIndex || authority[bracket + 1] == Octet.colon else {
      throw URLFlaw(text: "something other than a port follows its IPv6 address")
    }
    return bracket + 1
  }

  private static func port(_ digits: ArraySlice<UInt8>, before rest: ArraySlice<UInt8>) throws(URLFlaw) -> UInt16? {
    if digits.isEmpty { return nil }
    if digits.allSatisfy(Octet.isDigit), let port = UInt16(String(decoding: digits, as: UTF8.self)) { return port }
    // `http://ann:pass/word@host/` ends its host at the password's slash.
    let hint = rest.contains(UInt8(ascii: "@")) ? "; in a password, / ? and # are written %2F, %3F and %23" : ""
    throw URLFlaw(text: "its port is no number up to 65535\(hint)")
  }
}
