/// A classification of how likely a header, parameter or JSON member is to hold a credential, based on its name. It
/// determines which values are masked in results, and which headers are not forwarded to another origin.
package enum CredentialName {
  case unrelated
  /// The name usually denotes a credential in a request, but often ordinary data in a response: `key`, `session`.
  case ambiguous
  /// The name contains a fragment such as `password` or `token`, and counts as a credential in responses too.
  case certain

  /// The maximum number of bytes of a name that are examined. For a longer name, the last `maxLength` bytes are used.
  static let maxLength = 64

  /// The substrings that make a name `certain`. Case and separators are ignored, so `apikey` matches `X-API-Key`.
  private static let fragments = [
    "password", "passwd", "passphrase", "passcode", "secret", "token", "apikey", "accesskey", "privatekey", "appkey",
    "authkey", "credential", "authorization", "cookie", "signature", "sessionid", "sessid", "csrf", "xsrf",
  ].map { Array($0.utf8) }
  /// The whole words that make a name `ambiguous`.
  private static let words = Set(
    ["key", "auth", "pass", "pwd", "pw", "pin", "sig", "sid", "session", "jwt", "otp", "bearer", "appid", "cvv"]
      .map { Array($0.utf8) })

  package init(_ name: some BidirectionalCollection<UInt8>) {
    let words = Self.words(of: name.suffix(Self.maxLength))
    // Ignore the word `tokens` in a longer name: `max_tokens` and `total_tokens` are counts, not credentials.
    let joined = Array(words.filter { words.count == 1 || !$0.elementsEqual("tokens".utf8) }.joined())
    let isCertain = joined.indices.contains { start in
      Self.fragments.contains { $0[0] == joined[start] && joined[start...].starts(with: $0) }
    }
    self = isCertain ? .certain : words.contains(where: Self.words.contains) ? .ambiguous : .unrelated
  }

  /// Returns whether the name almost always denotes a credential. This test is stricter than `certain`: `pageToken`,
  /// `token` and `signature` do not pass it, since they may hold ordinary data.
  static func isUnambiguous(_ name: some Sequence<UInt8>) -> Bool {
    // Drop one-letter words. They are left over from percent-encoded brackets: `user%5Bpassword%5D` ends in the word
    // `d`.
    let joined = String(decoding: words(of: name).filter { $0.count > 1 }.joined(), as: UTF8.self)
    return unambiguousEndings.contains(where: joined.hasSuffix)
  }

  private static let unambiguousEndings = [
    "password", "passwd", "pwd", "passphrase", "passcode", "secret", "authorization", "clientassertion", "apikey",
    "appkey", "authkey", "accesskey", "privatekey", "secretkey", "accesstoken", "refreshtoken", "authtoken", "apitoken",
    "idtoken", "sessiontoken", "privatetoken", "bearertoken",
  ]

  /// Splits a name into lowercase words at punctuation, digits and camel-case boundaries.
  package static func words(of name: some Sequence<UInt8>) -> [[UInt8]] {
    var spaced: [UInt8] = []
    var followsLowerCase = false
    for byte in name {
      // 0x61 is `a`, 0x41 is `A` and 0x20 is a space. Setting bit 0x20 lowercases a letter.
      let isLower = byte &- 0x61 < 26
      let isUpper = byte &- 0x41 < 26
      if isUpper, followsLowerCase { spaced.append(0x20) }
      spaced.append(isLower || isUpper ? byte | 0x20 : 0x20)
      followsLowerCase = isLower
    }
    return spaced.split(separator: 0x20).map(Array.init)
  }
}
