import Digests
import JSON

/// Finds HTTP `Basic` credentials (RFC 7617) that contain a short secret, so that `SecretMask` can mask them when a
/// server echoes them. The Base64 form of a short secret could match unrelated text, so the matcher decodes the Base64
/// token after each `Basic` and searches the decoded bytes.
struct BasicAuthMatcher: Sendable, Equatable {
  static let scheme = Array("Basic".utf8)
  private static let maxTokenLength = 1_024
  /// The JSON and URL escape sequences that may occur in echoed credentials, and the characters that they encode.
  private static let escapes: [(text: String, character: Unicode.Scalar)] = [
    ("\\/", "/"), ("\\u002b", "+"), ("%2f", "/"), ("%2b", "+"), ("%20", " "),
  ]

  private let secrets: [[UInt8]]

  init?(_ secrets: [String]) {
    guard !secrets.isEmpty else { return nil }
    self.secrets = secrets.map { Array($0.utf8) }
  }

  /// Returns the byte range of each Base64 token that follows `Basic` and contains a secret.
  func ranges(in text: [UInt8]) -> [Range<Int>] {
    var ranges = [Range<Int>]()
    var rest = text[...]
    while let start = rest.firstMatch(of: Self.scheme) {
      rest = rest[(start + Self.scheme.count)...]
      // The scheme is followed by a space, which form encoding writes as `+`.
      guard Self.consume(from: &rest, if: " +".utf8.contains) != nil else { continue }
      var token: [UInt8] = []
      let tokenStart = rest.startIndex
      while token.count < Self.maxTokenLength, let byte = Self.consume(from: &rest, if: Self.isBase64) {
        token.append(byte)
      }
      if containsSecret(token) { ranges.append(tokenStart..<rest.startIndex) }
    }
    return ranges
  }

  private func containsSecret(_ token: [UInt8]) -> Bool {
    // `-token.count & 3` is the number of `=` characters that pad the length to a multiple of 4.
    let padded = String(decoding: token, as: UTF8.self) + String(repeating: "=", count: -token.count & 3)
    guard let credentials = Base64.decode(padded), credentials.contains(UInt8(ascii: ":")) else { return false }
    return secrets.contains { credentials[...].firstMatch(of: $0) != nil }
  }

  /// Returns whether the byte is an ASCII letter, a digit, `+` or `/`.
  private static func isBase64(_ byte: UInt8) -> Bool {
    (byte | 0x20) &- 0x61 < 26 || byte &- 0x30 < 10 || "+/".utf8.contains(byte)
  }

  /// Consumes and returns the next character if it satisfies `isWanted`, and returns nil otherwise. A sequence listed
  /// in `escapes` counts as the one character that it encodes.
  private static func consume(from text: inout ArraySlice<UInt8>, if isWanted: (UInt8) -> Bool) -> UInt8? {
    // Setting bit 0x20 lowercases a letter, so the hexadecimal digits of an escape match in either case.
    let escape = escapes.first { text.starts(with: $0.text.utf8) { $0 | 0x20 == $1 | 0x20 } }
    guard let byte = escape.map({ UInt8(ascii: $0.character) }) ?? text.first, isWanted(byte) else { return nil }
    text.removeFirst(escape?.text.utf8.count ?? 1)
    return byte
  }
}
