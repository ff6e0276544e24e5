/// The header fields that determine where a message's body ends (its framing) and whether the connection stays open,
/// plus `Host` and `Expect`. They are collected in one pass over the fields.
struct FramingFields {
  private(set) var contentLength: Int?
  private(set) var hasTransferEncoding = false
  private(set) var isChunked = false
  /// Whether `Transfer-Encoding` lists a coding other than `chunked`.
  private var hasOtherCoding = false
  /// The first `Host` field.
  private(set) var host: HTTPHeaders.Field?
  private(set) var hostCount = 0
  /// Whether `Connection` lists `close`.
  private(set) var hasConnectionClose = false
  /// Whether `Connection` lists `keep-alive`.
  private(set) var hasConnectionKeepAlive = false
  /// The last `Expect` field.
  private(set) var expectation: HTTPHeaders.Field?

  /// Whether the message is a response. A response may repeat the same `Content-Length`, have empty list members and
  /// list the `identity` transfer coding. A request may do none of these: a proxy in front of this server might find a
  /// different end of the body, which allows request smuggling.
  let isResponse: Bool

  init(_ headers: HTTPHeaders, isResponse: Bool) throws(HTTPError) {
    self.isResponse = isResponse
    let span = headers.bytes.span
    for field in headers.fields {
      // Switching on the name's length first rules out most irrelevant fields without comparing their names.
      switch field.name.count {
      case 4 where span.equals("host", in: field.name):
        host = host ?? field
        hostCount += 1
      case 6 where span.equals("expect", in: field.name): expectation = field
      case 10 where span.equals("connection", in: field.name): addConnection(span, field.value)
      case 14 where span.equals("content-length", in: field.name):
        try addLength(span, field.value)
      case 17 where span.equals("transfer-encoding", in: field.name): try addCodings(span, field.value)
      default: break
      }
    }
  }

  /// Throws an error with status 501 if `Transfer-Encoding` lists a coding other than `chunked`.
  func checkCodings() throws(HTTPError) {
    guard !hasOtherCoding else {
      throw HTTPError(status: 501, reason: "the only supported transfer coding is chunked")
    }
  }

  private mutating func addConnection(_ span: Span<UInt8>, _ value: Range<Int>) {
    var members = ListMemberIterator(value)
    while let option = members.next(in: span) {
      if span.equals("keep-alive", in: option) {
        hasConnectionKeepAlive = true
      } else if Self.mentionsClose(span, option) {
        hasConnectionClose = true
      }
    }
  }

  /// Whether any token of the option is `close`. A malformed option such as `close foo` counts, because a proxy may
  /// read it so, and would then not have checked a request that follows.
  private static func mentionsClose(_ span: Span<UInt8>, _ option: Range<Int>) -> Bool {
    var start = option.lowerBound
    for offset in option where !Octet.isToken(span[offset]) {
      if span.equals("close", in: start..<offset) { return true }
      start = offset + 1
    }
    return span.equals("close", in: start..<option.upperBound)
  }

  private mutating func addLength(_ span: Span<UInt8>, _ value: Range<Int>) throws(HTTPError) {
    var members = ListMemberIterator(value)
    while let member = members.next(in: span) {
      if isResponse, member.isEmpty { continue }
      let length = try Self.length(span, member)
      guard contentLength == nil || isResponse && contentLength == length else {
        throw .malformed("the message has more than one Content-Length")
      }
      contentLength = length
    }
  }

  private static func length(_ span: Span<UInt8>, _ digits: Range<Int>) throws(HTTPError) -> Int {
    var length = 0
    guard !digits.isEmpty else { throw .malformed("Content-Length is not a number of bytes") }
    for offset in digits {
      guard Octet.isDigit(span[offset]) else { throw .malformed("Content-Length is not a number of bytes") }
      let (product, overflow) = length.multipliedReportingOverflow(by: 10)
      let (sum, overflowed) = product.addingReportingOverflow(Int(span[offset] &- Octet.zero))
      if overflow || overflowed { throw .bodyTooLarge }
      length = sum
    }
    return length
  }

  private mutating func addCodings(_ span: Span<UInt8>, _ value: Range<Int>) throws(HTTPError) {
    hasTransferEncoding = true
    var members = ListMemberIterator(value)
    while let coding = members.next(in: span) {
      if isResponse, coding.isEmpty || span.equals("identity", in: coding) { continue }
      guard !coding.isEmpty else { throw .malformed("Transfer-Encoding has an empty element") }
      guard span.equals("chunked", in: coding) else {
        hasOtherCoding = true
        continue
      }
      guard !isChunked else { throw .malformed("chunked appears more than once in Transfer-Encoding") }
      isChunked = true
    }
  }
}

/// An iterator over the members of a comma-separated field value. It trims the whitespace around each member and does
/// not skip empty ones.
struct ListMemberIterator {
  /// The start of the next member, or nil after the last one.
  private var offset: Int?
  private let end: Int

  init(_ value: Range<Int>) {
    offset = value.lowerBound
    end = value.upperBound
  }

  mutating func next(in span: Span<UInt8>) -> Range<Int>? {
    guard var start = offset else { return nil }
    var comma = start
    while comma < end, span[comma] != Octet.comma { comma += 1 }
    offset = comma < end ? comma + 1 : nil
    var last = comma
    while start < last, Octet.isWhitespace(span[start]) { start += 1 }
    while last > start, Octet.isWhitespace(span[last - 1]) { last -= 1 }
    return start..<last
  }
}

extension Span<UInt8> {
  /// Returns whether the bytes in `range` equal `text`, ignoring ASCII case.
  @inline(__always)
  func equals(_ text: StaticString, in range: Range<Int>) -> Bool {
    // The pointer is valid because a `StaticString` lives as long as the process.
    equals(UnsafeBufferPointer(start: text.utf8Start, count: text.utf8CodeUnitCount), in: range)
  }

  @inline(__always)
  func equals(_ text: UnsafeBufferPointer<UInt8>, in range: Range<Int>) -> Bool {
    guard range.count == text.count else { return false }
    for index in 0..<text.count {
      let byte = self[range.lowerBound &+ index]
      if byte != text[index], Octet.lowercased(byte) != Octet.lowercased(text[index]) { return false }
    }
    return true
  }
}
