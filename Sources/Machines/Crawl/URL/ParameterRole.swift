import HTTP

/// Whether a URL's `name=value` parameter identifies the page's content, or only the visit (a session or tracking id).
/// A crawl ignores the latter when it detects duplicate URLs.
package enum ParameterRole {
  case content
  /// Its name belongs to a tracker, or to the sessions of a web framework.
  case visit
  /// Its name may also be that of content, as in `talk?session_id=7`, but its value looks random.
  case guessedSession

  private static let visitNames: Set = ["jsessionid", "phpsessid", "oscsid", "cftoken", "gclid", "fbclid", "msclkid"]
  private static let ambiguousNames: Set = ["sid", "session", "sessionid", "session_id", "sessid", "zenid", "cfid"]
  /// From this length on, a run of letters and digits is not a word.
  private static let tokenLength = 16

  /// - Parameter revision: the version of the crawl rules. The first version guesses mostly by the parameter's name.
  init(_ parameter: ArraySlice<UInt8>, _ revision: CrawlRevision) {
    let name = parameter.prefix { $0 != .equals }.lowercased
    if Self.visitNames.contains(name) || name.hasPrefix("utm_") || name.hasPrefix("aspsessionid") {
      self = .visit
    } else if Self.ambiguousNames.contains(name) {
      let value = parameter.dropFirst(name.utf8.count + 1)
      let isSession =
        switch revision {
        case .first: name != "sid" && name != "session" || Self.isLongEnough(value)
        case .second: Self.isRandom(value)
        }
      self = isSession ? .guessedSession : .content
    } else {
      self = .content
    }
  }

  /// Whether a value looks like a session id.
  package static func isRandom(_ value: ArraySlice<UInt8>) -> Bool { isLongEnough(value) && looksRandom(value) }

  /// Whether the value is long enough for a session id, unlike `10000001` or `2026-spring`. Below `tokenLength`, it
  /// needs ten digits, or eight alphanumeric characters that include a digit.
  private static func isLongEnough(_ value: ArraySlice<UInt8>) -> Bool {
    guard value.count < tokenLength else { return true }
    let letters = value.count(where: \.isLetter)
    let digits = value.count(where: \.isDigit)
    return letters + digits == value.count && digits > 0 && value.count >= (letters > 0 ? 8 : 10)
  }

  /// Whether the value looks random, unlike `spring2026`, `day1-opening-keynote` or `2026-03-14-0930`.
  private static func looksRandom(_ encoded: ArraySlice<UInt8>) -> Bool {
    let value = PercentEncoding.decoded(encoded, plusIsSpace: false)
    guard value.allSatisfy({ $0 < 0x80 }) else { return false }
    let words = value.split { !$0.isLetter && !$0.isDigit }
    if words.contains(where: { $0.count >= tokenLength }) { return true }
    let characters = words.joined()
    let isHexadecimal = characters.allSatisfy { $0.isDigit || ($0 | 0x20) &- 0x61 < 6 }
    if isHexadecimal { return words.count == 1 || characters.contains(where: \.isLetter) }
    // Otherwise a random value switches often between digits, upper case and lower case.
    return words.reduce(0) { $0 + changesOfKind(in: $1) } >= max(2, characters.count / 4)
  }

  /// Counts the transitions between digits, uppercase and lowercase characters. A capital at the start of a word does
  /// not count.
  private static func changesOfKind(in word: ArraySlice<UInt8>) -> Int {
    // The top three bits of an ASCII byte are 1 for a digit, 2 for upper case and 3 for lower case.
    func kind(_ byte: UInt8) -> UInt8 { byte >> 5 }
    let rest = word.dropFirst(word.prefix(2).allSatisfy(\.isLetter) ? 1 : 0)
    return zip(rest, rest.dropFirst()).count { kind($0) != kind($1) }
  }
}
