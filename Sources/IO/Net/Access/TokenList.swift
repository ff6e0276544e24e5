import COpenSSL

/// The API tokens that a cluster member accepts, parsed from its token file. Each line has a role, a name and the
/// token's SHA-256 digest:
///
///     submit ci 2c26b46b68ffc68ff99b453c1d30413413422d706483bfa0f98a5e886266e7ae
package struct TokenList: Sendable {
  static let digestBytes = 32
  /// The maximum number of tokens in a file. The limit bounds the cost of a lookup, which compares a request's token
  /// with every entry.
  private static let maxTokens = 1_000
  private static let maxNameBytes = 64

  package struct TokenFileError: Error, Equatable {
    /// The error message. It does not include the file's path, so the code that reports the error should add the path.
    package let text: String
  }

  /// One entry per token: its name, role and digest.
  package private(set) var callers: [Caller] = []
  package var count: Int { callers.count }

  package init() {}

  /// Parses a token file. Blank lines and lines that start with `#` are ignored.
  package init(_ text: String) throws(TokenFileError) {
    for (number, line) in text.split(separator: "\n", omittingEmptySubsequences: false).enumerated() {
      let words = line.split(whereSeparator: \.isWhitespace).map(String.init)
      guard let first = words.first, !first.hasPrefix("#") else { continue }
      // Error messages never quote the line, because it may contain a token that was pasted in place of its digest.
      guard let role = AccessRole(rawValue: first) else {
        throw TokenFileError(text: "line \(number + 1) must start with read, submit or operate")
      }
      guard words.count == 3, let digest = Self.digest(words[2]) else {
        throw TokenFileError(
          text: "line \(number + 1) is not of the form ROLE NAME DIGEST (a digest has 64 hex digits); "
            + "`ignareo token new` writes such lines")
      }
      guard words[1].utf8.count <= Self.maxNameBytes, !has(words[1]) else {
        throw TokenFileError(
          text: "line \(number + 1): the name is longer than \(Self.maxNameBytes) bytes or is a duplicate")
      }
      callers.append(Caller(name: words[1], role: role, digest: digest))
    }
    guard !callers.isEmpty else {
      throw TokenFileError(text: "it contains no tokens; create one with `ignareo token new`")
    }
    guard callers.count <= Self.maxTokens else {
      throw TokenFileError(text: "it contains more than \(Self.maxTokens) tokens")
    }
  }

  package func has(_ name: String) -> Bool { callers.contains { $0.name == name } }

  /// Returns the token file's line for `token`.
  package static func line(_ token: AccessToken, name: String, role: AccessRole) -> String {
    let digits = token.digest.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
    return "\(role.rawValue) \(name) \(digits)\n"
  }

  /// Returns whether `name` can name a token: 1 to 64 printable ASCII characters, with no spaces and no leading `#`.
  package static func isValidName(_ name: String) -> Bool {
    1...maxNameBytes ~= name.utf8.count && !name.hasPrefix("#") && name.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7f }
  }

  /// Returns the entry for `token`, or nil if the token is unknown. To prevent timing attacks, the lookup always
  /// compares every digest, each in constant time.
  func caller(with token: AccessToken) -> Caller? {
    let digest = token.digest
    var found: Caller?
    for caller in callers {
      if let storedDigest = caller.digest, CRYPTO_memcmp(storedDigest, digest, Self.digestBytes) == 0 { found = caller }
    }
    return found
  }

  /// Decodes a digest from hexadecimal. Returns nil unless `text` is exactly 64 hex digits.
  private static func digest(_ text: String) -> [UInt8]? {
    let digits = Array(text.utf8)
    guard digits.count == 2 * digestBytes else { return nil }
    var bytes: [UInt8] = []
    for index in stride(from: 0, to: digits.count, by: 2) {
      let pair = digits[index...index + 1].compactMap { Character(Unicode.Scalar($0)).hexDigitValue }
      guard pair.count == 2 else { return nil }
      bytes.append(UInt8(pair[0] << 4 | pair[1]))
    }
    return bytes
  }
}
