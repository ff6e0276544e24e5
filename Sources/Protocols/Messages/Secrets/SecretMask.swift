import Digests
import HTTP
package import JSON

/// Masks known secrets, such as a user's API keys and OAuth tokens, wherever a server echoes them: literally, escaped,
/// or inside Base64. Each occurrence is replaced with `…`, so that results and error messages do not leak the secret.
package struct SecretMask: Sendable, Equatable {
  /// The minimum length of a secret that is searched for as text. Shorter values would match ordinary text, so they are
  /// masked only inside `Basic` credentials.
  private static let minLength = 4
  /// The minimum length of a secret whose Base64 forms are searched for. `basicAuthMatcher` covers shorter secrets.
  private static let minBase64Length = 8

  /// How far past its limit `excerpt` reads, to recognize a secret that the cut would split.
  package static let lookaheadBytes = 4 << 10

  package let secrets: [String]
  /// The literal, percent-encoded, JSON-escaped and Base64 forms of the secrets, longest first.
  private let encodings: [[UInt8]]
  /// The matchers that find a secret, or one of its Base64 forms, with any of its characters escaped.
  private let escapedSecretMatchers: [EscapedSecretMatcher]
  /// The matchers for `identity(of:)`: the same as `escapedSecretMatchers`, except that they do not match Markdown
  /// escapes. See `identity(of:)` for why they must not match more.
  private let identityMatchers: [EscapedSecretMatcher]
  private let basicAuthMatcher: BasicAuthMatcher?
  /// A prefilter: JSON that contains none of these byte sequences contains no secret.
  private let prefilterPatterns: [[UInt8]]

  /// A separate mask for each named secret, by name.
  private var named: [String: SecretMask] = [:]

  init(named secrets: [String: String]) {
    self.init(Array(secrets.values))
    named = secrets.mapValues { SecretMask([$0]) }
  }

  package init(_ secrets: [String]) {
    func escape(_ text: String) -> String {
      String(decoding: JSONValue.string(text).bytes.dropFirst().dropLast(), as: UTF8.self)
    }
    self.secrets = secrets.sorted()
    basicAuthMatcher = BasicAuthMatcher(secrets.filter { (1..<Self.minBase64Length).contains($0.utf8.count) })
    let secrets = secrets.filter { $0.utf8.count >= Self.minLength }
    let texts = Set(secrets.flatMap { Self.base64Encodings(of: $0) + [$0, PercentEncoding.encoded($0), escape($0)] })
    let forms = secrets + secrets.flatMap(Self.base64Encodings)
    escapedSecretMatchers = forms.compactMap { EscapedSecretMatcher($0, includesMarkdown: true) }
    identityMatchers = forms.compactMap { EscapedSecretMatcher($0, includesMarkdown: false) }
    encodings = texts.map { Array($0.utf8) }.sorted { $0.count > $1.count }
    let anchors = escapedSecretMatchers.map(\.anchor) + (basicAuthMatcher == nil ? [] : [BasicAuthMatcher.scheme])
    prefilterPatterns = texts.union(texts.map(escape) + ["\\u"]).map { Array($0.utf8) } + anchors
  }

  /// Returns whether the text contains a secret in any form.
  package func matches(_ text: String) -> Bool {
    self.text(text) != text
  }

  /// Returns the sorted names of the secrets that the text contains.
  package func names(in text: String) -> [String] { named.filter { $0.value.identity(of: text) != text }.keys.sorted() }

  /// Returns the text, such as a URL, with its secrets masked. The result identifies a download even if the values of
  /// the secrets change. Digests of the result are stored with downloaded files, so this function must never be
  /// extended to mask more: the stored digests would no longer match.
  package func identity(of text: String) -> String {
    masking(text, identityMatchers, mayBeTruncated: false, basicAuthMatcher: nil)
  }

  /// Returns the text with its secrets masked.
  ///
  /// - Parameter mayBeTruncated: If true, a prefix of a secret is also masked where it precedes an ellipsis or ends the
  ///   text. The prefix must have at least `minLength` bytes.
  package func text(_ text: String, mayBeTruncated: Bool = false) -> String {
    masking(text, escapedSecretMatchers, mayBeTruncated: mayBeTruncated, basicAuthMatcher: basicAuthMatcher)
  }

  private func masking(
    _ text: String, _ escapedSecretMatchers: [EscapedSecretMatcher], mayBeTruncated: Bool,
    basicAuthMatcher: BasicAuthMatcher?
  ) -> String {
    let bytes = Array(text.utf8)
    let ranges = ranges(in: bytes, escapedSecretMatchers, mayBeTruncated: mayBeTruncated, basicAuthMatcher)
    return ranges.isEmpty ? text : Redactor.masking(ranges, in: bytes)
  }

  fileprivate func ranges(in bytes: [UInt8], mayBeTruncated: Bool) -> [Range<Int>] {
    ranges(in: bytes, escapedSecretMatchers, mayBeTruncated: mayBeTruncated, basicAuthMatcher)
  }

  private func ranges(
    in bytes: [UInt8], _ escapedSecretMatchers: [EscapedSecretMatcher], mayBeTruncated: Bool,
    _ basicAuthMatcher: BasicAuthMatcher?
  ) -> [Range<Int>] {
    var ranges = escapedSecretMatchers.flatMap { $0.ranges(in: bytes) } + (basicAuthMatcher?.ranges(in: bytes) ?? [])
    for encoding in encodings {
      let needle = mayBeTruncated ? Array(encoding.prefix(Self.minLength)) : encoding
      var offset = 0
      while let start = bytes[offset...].firstMatch(of: needle) {
        let end = start + zip(bytes[start...], encoding).prefix { $0 == $1 }.count { _ in true }
        let isMatch = end - start == encoding.count || end == bytes.count || bytes[end...].starts(with: "…".utf8)
        if isMatch { ranges.append(start..<end) }
        offset = isMatch ? end : start + 1
      }
    }
    return ranges
  }

  /// Masks secrets in the strings and member names of a JSON value. A number that contains a secret becomes a string.
  ///
  /// - Parameter mayBeTruncated: as for `text`, for each string.
  package func value(_ value: JSONValue, mayBeTruncated: Bool = false) -> JSONValue {
    guard mayBeTruncated || prefilterPatterns.contains(where: { value.bytes.firstMatch(of: $0) != nil }) else {
      return value
    }
    switch value.kind {
    case .object:
      return .object { object in
        value.forEachMember { object.member(text($0.string), self.value($1, mayBeTruncated: mayBeTruncated)) }
      }
    case .array: return value.mapChildren { self.value($1, mayBeTruncated: mayBeTruncated) }
    case .string, .number:
      let original = value.string ?? value.text
      let masked = text(original, mayBeTruncated: mayBeTruncated)
      return masked == original ? value : .string(masked)
    case .bool, .null: return value
    }
  }

  /// Returns the Base64 forms that a secret takes inside a longer value, such as `Basic` credentials. There is one form
  /// for each of the three byte alignments. Each form includes only the characters that do not depend on the
  /// surrounding bytes.
  private static func base64Encodings(of secret: String) -> [String] {
    guard secret.utf8.count >= minBase64Length else { return [] }
    return (0..<3).map { shift in
      let bytes = Array(repeating: 0, count: shift) + secret.utf8
      // Each Base64 character holds 6 bits. Drop the characters that hold bits from before or after the secret.
      return String(Base64.encode(bytes).prefix(bytes.count * 8 / 6).dropFirst((shift * 8 + 5) / 6))
    }
  }
}

extension [SecretMask] {
  /// Returns the first `limit` bytes of a text with the secrets masked. They are located before the text is cut,
  /// because a part of one may be unrecognizable. A cut text ends with an ellipsis, by which `Redactor` finds a
  /// credential's prefix.
  ///
  /// - Parameter mayBeTruncated: as for `SecretMask.text`.
  package func excerpt(of text: some Collection<UInt8>, limit: Int, mayBeTruncated: Bool = false) -> String {
    let searched = [UInt8](text.prefix(limit + SecretMask.lookaheadBytes))
    let shown = [UInt8](searched.prefix(limit))
    var ranges = flatMap { $0.ranges(in: searched, mayBeTruncated: mayBeTruncated) }.filter { $0.lowerBound < limit }
    if searched.count > limit, !ranges.contains(where: { $0.upperBound >= limit }) { ranges.append(limit..<limit) }
    return Redactor.masking(ranges.map { $0.clamped(to: shown.indices) }, in: shown)
  }
}
