import Clockwork

/// A parsed `Set-Cookie` header (RFC 6265, section 5.2). The ranges are offsets into the bytes that it was parsed from.
struct SetCookieField {
  private(set) var name = 0..<0
  private(set) var value = 0..<0
  private(set) var domain = 0..<0
  private(set) var path = 0..<0
  private(set) var isSecure = false
  private(set) var isHTTPOnly = false
  private var expires: Timestamp?
  private var maxAge: Int64?

  /// The maximum length of an attribute value. An attribute with a longer value is ignored.
  private static let maxAttributeBytes = 1024

  init(_ bytes: Span<UInt8>, _ field: Range<Int>) {
    var offset = field.lowerBound
    let pair = Self.nextPair(bytes, &offset, field.upperBound)
    name = pair.name
    value = pair.value ?? 0..<0
    // As in browsers, a cookie without an equals sign has a value but no name.
    if pair.value == nil {
      name = 0..<0
      value = pair.name
    }
    while offset < field.upperBound {
      offset += 1
      let attribute = Self.nextPair(bytes, &offset, field.upperBound)
      applyAttribute(bytes, attribute.name, attribute.value ?? 0..<0)
    }
  }

  /// Returns the expiry time of a cookie received at `now`, or nil for a session cookie. `Max-Age` takes precedence
  /// over `Expires`, because it does not depend on the client's and server's clocks agreeing.
  func expiry(at now: Timestamp) -> Timestamp? {
    guard let maxAge else { return expires }
    return Timestamp(milliseconds: maxAge > 0 ? now.milliseconds + maxAge * 1000 : .min)
  }

  /// Applies one attribute. If an attribute is repeated, the last occurrence wins.
  private mutating func applyAttribute(_ bytes: Span<UInt8>, _ name: Range<Int>, _ value: Range<Int>) {
    guard value.count <= Self.maxAttributeBytes else { return }
    switch name.count {
    case 4 where bytes.equals("path", in: name): path = value
    case 6 where bytes.equals("secure", in: name): isSecure = true
    case 6 where bytes.equals("domain", in: name):
      domain = value.dropFirst(!value.isEmpty && bytes[value.lowerBound] == Octet.dot ? 1 : 0)
      // Strip the brackets of an IPv6 address. `domain` is later compared with the request's host, which has no
      // brackets.
      if value.count > 2, bytes[value.lowerBound] == UInt8(ascii: "[") { domain = value.dropFirst().dropLast() }
    case 7 where bytes.equals("max-age", in: name): if let age = Self.seconds(bytes, value) { maxAge = age }
    case 7 where bytes.equals("expires", in: name): if let date = CookieDate.parse(bytes, value) { expires = date }
    case 8 where bytes.equals("httponly", in: name): isHTTPOnly = true
    default: break
    }
  }

  /// Parses from `offset` up to the next semicolon or `end`, and leaves `offset` there. Splits the text at the first
  /// equals sign and trims whitespace from both parts. `value` is nil if there is no equals sign.
  private static func nextPair(
    _ bytes: Span<UInt8>, _ offset: inout Int, _ end: Int
  ) -> (name: Range<Int>, value: Range<Int>?) {
    let start = offset
    var equals: Int?
    while offset < end, bytes[offset] != Octet.semicolon {
      if equals == nil, bytes[offset] == Octet.equals { equals = offset }
      offset += 1
    }
    guard let equals else { return (bytes.trimmed(start..<offset), nil) }
    return (bytes.trimmed(start..<equals), bytes.trimmed(equals + 1..<offset))
  }

  /// Parses a `Max-Age` value: digits with an optional minus sign. To avoid overflow, further digits are ignored once
  /// the value reaches 2^40 seconds, which is over 30,000 years.
  private static func seconds(_ bytes: Span<UInt8>, _ value: Range<Int>) -> Int64? {
    let isNegative = !value.isEmpty && bytes[value.lowerBound] == Octet.hyphen
    let digits = value.dropFirst(isNegative ? 1 : 0)
    guard !digits.isEmpty else { return nil }
    var number: Int64 = 0
    for offset in digits {
      guard Octet.isDigit(bytes[offset]) else { return nil }
      if number < 1 << 40 { number = number * 10 + Int64(bytes[offset] - Octet.zero) }
    }
    return isNegative ? -number : number
  }
}

extension Span<UInt8> {
  fileprivate func trimmed(_ range: Range<Int>) -> Range<Int> {
    var start = range.lowerBound
    var end = range.upperBound
    while start < end, Octet.isWhitespace(self[start]) { start += 1 }
    while end > start, Octet.isWhitespace(self[end - 1]) { end -= 1 }
    return start..<end
  }
}
