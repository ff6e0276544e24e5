import HTTP
package import Messages

extension CrawlURL {
  /// The same for URLs that name one page: whatever their escapes, session ids, tracking parameters and query order.
  package var key: OnceKey {
    OnceKey(pathAndQuery.allSatisfy(Self.isPlain) ? bytes : canonical)
  }

  /// Letters, digits and `-./_`, which neither parsing nor `key` changes.
  @inline(__always)
  static func isPlain(_ byte: UInt8) -> Bool { byte.isLetter || byte &- 0x2d < 13 || byte == UInt8(ascii: "_") }

  private var canonical: [UInt8] {
    var text = Array(originBytes)
    let (path, query) = (PercentEncoding.normalized(path), PercentEncoding.normalized(query))
    for segment in path.split(separator: .slash, omittingEmptySubsequences: false).dropFirst() {
      // ASP.NET without cookies: `/(S(lit3py55t21z5v55vlm25s55))/page.aspx`.
      if segment.starts(with: "(S(".utf8), segment.last == UInt8(ascii: ")") { continue }
      let parts = segment.split(separator: UInt8(ascii: ";"), omittingEmptySubsequences: false)
      text.append(.slash)
      text += parts[0]
      for part in parts.dropFirst() where !Self.isIncidental(part) { text += [UInt8(ascii: ";")] + part }
    }
    var parameters = query.split(separator: UInt8(ascii: "&")).filter { !Self.isIncidental($0) }
    // By name only: the order of one name's values may matter.
    parameters.sort { $0.prefix { $0 != .equals }.lexicographicallyPrecedes($1.prefix { $0 != .equals }) }
    for (index, parameter) in parameters.enumerated() where index == 0 || parameter != parameters[index - 1] {
      text.append(index == 0 ? .question : UInt8(ascii: "&"))
      text += parameter
    }
    return text
  }

  private static let incidentalNames: Set = [
    "jsessionid", "phpsessid", "sessionid", "session_id", "sessid", "oscsid", "zenid", "cfid", "cftoken", "gclid",
    "fbclid", "msclkid",
  ]
  /// Whether `name=value` identifies the visit and not the page.
  private static func isIncidental(_ parameter: ArraySlice<UInt8>) -> Bool {
    let name = parameter.prefix { $0 != .equals }.lowercased
    if name == "sid" || name == "session" { return isSessionID(parameter.dropFirst(name.utf8.count + 1)) }
    return incidentalNames.contains(name) || name.hasPrefix("utm_") || name.hasPrefix("aspsessionid")
  }

  /// `sid` and `session` also name content, as in `sid=10000001` or `session=2026-spring`.
  private static func isSessionID(_ value: ArraySlice<UInt8>) -> Bool {
    let (letters, digits) = (value.count(where: \.isLetter), value.count(where: \.isDigit))
    guard value.count < 16 else { return true }
    return letters + digits == value.count && digits > 0 && value.count >= (letters > 0 ? 8 : 10)
  }
}
