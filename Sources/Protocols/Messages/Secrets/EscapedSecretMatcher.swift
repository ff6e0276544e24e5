import HTTP
import JSON

/// Finds a secret in text in which any of its characters may be escaped for a URL, JSON, HTML or Markdown. For example,
/// it finds `a/b` in `a%2Fb`. `SecretMask` uses it to mask secrets that a server echoes.
///
/// Encoders differ in what they escape, but none escapes ASCII letters or digits. The search therefore starts from the
/// secret's longest alphanumeric run (the anchor) and extends the match in both directions.
struct EscapedSecretMatcher: Sendable, Equatable {
  /// The possible encodings of one character, longest first.
  private typealias Encodings = [[UInt8]]

  /// Additional escapes by character: HTML entities, the `+` of form encoding, and JSON's optional `\/`.
  private static let entities: [Unicode.Scalar: [String]] = [
    "&": ["&amp;"], "<": ["&lt;"], ">": ["&gt;"], "\"": ["&quot;"], "'": ["&apos;", "&#039;"], " ": ["+"], "/": ["\\/"],
  ]

  let anchor: [UInt8]
  /// The encodings of each character that precedes the anchor in the secret, nearest to the anchor first.
  private let before: [Encodings]
  /// The encodings of each character that follows the anchor in the secret.
  private let after: [Encodings]
  /// The bytes that may directly precede the anchor; nil if the secret starts with the anchor.
  private let preceding: [UInt8]?
  /// The bytes that may directly follow the anchor; nil if the secret ends with the anchor.
  private let following: [UInt8]?

  /// Returns nil if the secret has no ASCII letters or digits, since there is then no anchor. Also returns nil if it
  /// has no other characters, since a literal search then suffices.
  init?(_ secret: String, includesMarkdown: Bool) {
    let scalars = Array(secret.unicodeScalars)[...]
    let runs = scalars.split { !Self.isAlphanumeric($0) }
    guard let run = runs.max(by: { $0.count < $1.count }), run.count < scalars.count else { return nil }
    let encodings = Dictionary(
      uniqueKeysWithValues: Set(scalars).map { ($0, Self.encodings(of: $0, includesMarkdown)) })
    anchor = run.map { UInt8(ascii: $0) }
    before = scalars[..<run.startIndex].reversed().compactMap { encodings[$0] }
    after = scalars[run.endIndex...].compactMap { encodings[$0] }
    preceding = before.first.map { Set($0.compactMap(\.last)).sorted() }
    following = after.first.map { Set($0.compactMap(\.first)).sorted() }
  }

  func ranges(in bytes: [UInt8]) -> [Range<Int>] {
    var ranges = [Range<Int>]()
    var offset = 0
    while let position = bytes[offset...].firstMatch(of: anchor) {
      let match = match(in: bytes, anchoredAt: position)
      if let match { ranges.append(match) }
      offset = match?.upperBound ?? position + 1
    }
    return ranges
  }

  private func match(in bytes: [UInt8], anchoredAt position: Int) -> Range<Int>? {
    // Reject most candidates without allocating, since a short anchor is common in ordinary text.
    let next = position + anchor.count
    if let following, next == bytes.count || !following.contains(bytes[next]) { return nil }
    if let preceding, position == 0 || !preceding.contains(bytes[position - 1]) { return nil }
    // One encoding can be a prefix of another, as `%` is of `%25`, so every matching alternative is tracked.
    var starts: Set<Int> = [position]
    var ends: Set<Int> = [next]
    for encodings in after where !ends.isEmpty {
      ends = Set(ends.flatMap { end in encodings.filter { bytes[end...].starts(with: $0) }.map { end + $0.count } })
    }
    guard let end = ends.max() else { return nil }
    for encodings in before where !starts.isEmpty {
      starts = Set(
        starts.flatMap { start in
          encodings.filter { bytes[..<start].suffix($0.count) == $0[...] }.map { start - $0.count }
        })
    }
    return starts.min().map { $0..<end }
  }

  private static func isAlphanumeric(_ scalar: Unicode.Scalar) -> Bool {
    // Tests for an ASCII letter (setting bit 0x20 lowercases it) or digit. A value below a range wraps around to a
    // large number, so one comparison checks both bounds.
    (scalar.value | 0x20) &- 0x61 < 26 || scalar.value &- 0x30 < 10
  }

  private static func encodings(of scalar: Unicode.Scalar, _ includesMarkdown: Bool) -> Encodings {
    let text = String(scalar)
    guard !isAlphanumeric(scalar) else { return [Array(text.utf8)] }
    func hex(_ value: some BinaryInteger, _ width: Int) -> String {
      let digits = String(value, radix: 16, uppercase: true)
      return String(repeating: "0", count: max(0, width - digits.count)) + digits
    }
    let numeric = [
      text.utf8.map { "%" + hex($0, 2) }.joined(), text.utf16.map { "\\u" + hex($0, 4) }.joined(),
      "&#x\(hex(scalar.value, 2));", "&#\(scalar.value);",
    ]
    let json = String(decoding: JSONValue.string(text).bytes.dropFirst().dropLast(), as: UTF8.self)
    let singlyEscaped = numeric + numeric.map { $0.lowercased() } + entities[scalar, default: []] + [json]
    // Include nested encodings: a login redirect percent-encodes the whole URL into a query parameter, and a single
    // sign-on redirect then percent-encodes that URL again.
    let encoded = singlyEscaped.map { PercentEncoding.encoded($0) }
    let nested =
      encoded + encoded.map { $0.replacing("%", with: "%25") } + singlyEscaped.map { $0.replacing("&", with: "&amp;") }
      + singlyEscaped.map { String(decoding: JSONValue.string($0).bytes.dropFirst().dropLast(), as: UTF8.self) }
    let markdown = includesMarkdown && scalar.isASCII ? ["\\" + text] : []
    return Set([text] + singlyEscaped + nested + markdown).sorted().map { Array($0.utf8) }.sorted {
      $0.count > $1.count
    }
  }
}
