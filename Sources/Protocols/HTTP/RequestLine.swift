/// A parsed request line: `method SP request-target SP HTTP-version` (RFC 9112, section 3). Each `ByteRange` holds
/// offsets into the bytes that were parsed.
struct RequestLine: Sendable {
  let method: ByteRange
  let target: ByteRange
  let version: HTTPVersion
  let path: ByteRange
  let query: ByteRange
  /// The `host[:port]` of a target that is an absolute URL or belongs to a `CONNECT` request; nil for any other target.
  /// It takes precedence over the `Host` field.
  let authority: ByteRange?

  init(_ span: Span<UInt8>, _ line: Range<Int>) throws(HTTPError) {
    var offset = line.lowerBound
    while offset < line.upperBound, Octet.isToken(span[offset]) { offset += 1 }
    guard offset > line.lowerBound, offset < line.upperBound, span[offset] == Octet.space else {
      throw .malformed("the request line does not start with a method and a space")
    }
    let method = line.lowerBound..<offset
    let targetStart = offset + 1
    offset = targetStart
    // The target may contain only visible ASCII characters. '#' is rejected too, because clients must not send a
    // fragment.
    while offset < line.upperBound, span[offset] > 0x20, span[offset] < 0x7f, span[offset] != UInt8(ascii: "#") {
      offset += 1
    }
    guard offset > targetStart, offset < line.upperBound, span[offset] == Octet.space else {
      throw .malformed("the request target is empty or contains a character that must be percent-encoded")
    }
    let target = targetStart..<offset
    version = try HTTPVersion(span, offset + 1..<line.upperBound)
    let parts = try Self.split(span, target, method: method)
    self.method = ByteRange(method)
    self.target = ByteRange(target)
    path = ByteRange(parts.path)
    query = ByteRange(parts.query)
    authority = parts.authority.map(ByteRange.init)
  }

  private typealias Parts = (path: Range<Int>, query: Range<Int>, authority: Range<Int>?)

  private static func split(
    _ span: Span<UInt8>, _ target: Range<Int>, method: Range<Int>
  ) throws(HTTPError) -> Parts {
    let empty = target.upperBound..<target.upperBound
    if span.equals("CONNECT", in: method) {
      guard isAuthority(span, target) else { throw .malformed("the target of CONNECT is not host:port") }
      return (empty, empty, target)
    }
    if span[target.lowerBound] == Octet.slash {
      let (path, query) = pathAndQuery(span, target)
      return (path, query, nil)
    }
    if target.count == 1, span[target.lowerBound] == UInt8(ascii: "*"), span.equals("OPTIONS", in: method) {
      return (empty, empty, nil)
    }
    guard let start = authorityStart(span, target) else {
      throw .malformed("the request target is neither a path nor an http URL")
    }
    var end = start
    while end < target.upperBound, span[end] != Octet.slash, span[end] != Octet.question { end += 1 }
    guard isAuthority(span, start..<end) else { throw .malformed("the request target's host is malformed") }
    let (path, query) = pathAndQuery(span, end..<target.upperBound)
    return (path, query, start..<end)
  }

  private static func pathAndQuery(_ span: Span<UInt8>, _ range: Range<Int>) -> (Range<Int>, Range<Int>) {
    var questionMark = range.lowerBound
    while questionMark < range.upperBound, span[questionMark] != Octet.question { questionMark += 1 }
    return (range.lowerBound..<questionMark, min(questionMark + 1, range.upperBound)..<range.upperBound)
  }

  /// Returns the offset after a leading `http://` or `https://`. Returns nil if the target has neither prefix, or
  /// nothing after it.
  private static func authorityStart(_ span: Span<UInt8>, _ target: Range<Int>) -> Int? {
    for scheme: StaticString in ["http://", "https://"] {
      let count = scheme.utf8CodeUnitCount
      guard target.count > count else { continue }
      if span.equals(scheme, in: target.lowerBound..<target.lowerBound + count) { return target.lowerBound + count }
    }
    return nil
  }

  /// Returns whether `range` matches `host [ ":" port ]`, without userinfo. This is the syntax of a non-empty `Host`
  /// field.
  static func isAuthority(_ span: Span<UInt8>, _ range: Range<Int>) -> Bool {
    var offset = range.lowerBound
    guard offset < range.upperBound else { return false }
    if span[offset] == UInt8(ascii: "[") {
      while offset < range.upperBound, span[offset] != UInt8(ascii: "]") {
        guard span[offset] > 0x20, span[offset] < 0x7f else { return false }
        offset += 1
      }
      guard offset < range.upperBound else { return false }
      offset += 1
    } else {
      while offset < range.upperBound, isNameByte(span[offset]) { offset += 1 }
      guard offset > range.lowerBound else { return false }
    }
    guard offset < range.upperBound else { return true }
    guard span[offset] == Octet.colon else { return false }
    offset += 1
    while offset < range.upperBound, Octet.isDigit(span[offset]) { offset += 1 }
    return offset == range.upperBound
  }

  /// Returns whether `byte` is valid in a host name, an RFC 3986 `reg-name` (unreserved, percent-encoded or
  /// sub-delims). The comma is excluded because `a,b` could be two `Host` fields that were joined into one.
  private static func isNameByte(_ byte: UInt8) -> Bool {
    // These are bit sets of the valid characters: the first for ASCII codes 0 to 63, the second for 64 to 127.
    let mask: UInt64 = byte < 64 ? 0x2bff_6ff2_0000_0000 : 0x47ff_fffe_87ff_fffe
    return byte < 128 && mask >> UInt64(byte & 63) & 1 == 1
  }
}
