/// A response's status line and header fields.
package struct HTTPResponseHead: Sendable {
  package let status: Int
  /// What the server called the status; often empty, and meaning nothing.
  package let reason: String
  package let version: HTTPVersion
  package let headers: HTTPHeaders
  package let framing: HTTPFraming
  /// May another request be sent on this connection once the body has ended?
  package let keepsAlive: Bool

  /// The whole head as it came, status line and empty line included; folded lines alone are mended.
  package var bytes: [UInt8] { headers.bytes }
}

/// `HTTP-version SP status-code SP [ reason-phrase ]`: RFC 9112, section 4. The last space may be missing, too, and
/// any blanks stand for one.
struct StatusLine: Sendable {
  let version: HTTPVersion
  let status: Int
  let reason: Range<Int>

  fileprivate init(version: HTTPVersion, status: Int) { (self.version, self.status, reason) = (version, status, 0..<0) }

  init(_ span: Span<UInt8>, _ line: Range<Int>) throws(HTTPError) {
    let start = line.lowerBound
    // Servers of radio streams call HTTP/1.0 "ICY".
    let isRadio = line.count > 3 && span.equals("ICY", in: start..<start + 3)
    let versionEnd = min(start + (isRadio ? 3 : 8), line.upperBound)
    var place = versionEnd
    while place < line.upperBound, Octet.isBlank(span[place]) { place += 1 }
    let digits = place..<min(place + 3, line.upperBound)
    guard place > versionEnd, digits.count == 3, digits.allSatisfy({ Octet.isDigit(span[$0]) }) else {
      throw .malformed("the status line is not of the form HTTP/1.1 200 OK")
    }
    version = isRadio ? .http10 : try HTTPVersion(span, start..<versionEnd)
    // As libcurl has it, which reads the responses that are not plain.
    guard isRadio || span[start + 7] <= Octet.zero + 1 else { throw .malformed("the version is later than HTTP/1.1") }
    status = digits.reduce(0) { $0 * 10 + Int(span[$1] &- Octet.zero) }
    guard status >= 100 else { throw .malformed("the status is below 100") }
    guard digits.upperBound == line.upperBound || Octet.isBlank(span[digits.upperBound]) else {
      throw .malformed("the status is not three digits")
    }
    reason = min(digits.upperBound + 1, line.upperBound)..<line.upperBound
    for place in reason where !Octet.isFieldText(span[place]) {
      throw .malformed("the reason phrase contains a control character")
    }
  }

  /// RFC 9112, section 6.3, for the response to a request of that method.
  ///
  /// - Parameter isMended: a field could not be read as it came.
  func head(_ headers: HTTPHeaders, requestMethod: String, isMended: Bool) throws(HTTPError) -> HTTPResponseHead {
    let fields = try FramingFields(headers, isResponse: true)
    let framing = try framing(fields, requestMethod)
    let isPersistent = !fields.closes && (version == .http11 || fields.keepsAlive)
    return HTTPResponseHead(
      status: status, reason: String(decoding: headers.bytes[reason], as: UTF8.self), version: version,
      headers: headers, framing: framing,
      keepsAlive: isPersistent && framing != .untilClose && !isMended && !isDoubtful(fields))
  }

  fileprivate func framing(_ fields: FramingFields, _ requestMethod: String) throws(HTTPError) -> HTTPFraming {
    if requestMethod == "HEAD" || status < 200 || status == 204 || status == 304 { return .none }
    if requestMethod == "CONNECT", status < 300 { return .none }
    try fields.checkCodings()
    if fields.isChunked { return .chunked }
    guard let length = fields.contentLength else { return .untilClose }
    return length == 0 ? .none : .length(length)
  }

  /// Others may see its end elsewhere: what comes behind it could be a forger's. (RFC 9112, section 6.3, says so of a
  /// length beside a coding; section 6.1 of a coding in HTTP/1.0.)
  fileprivate func isDoubtful(_ fields: FramingFields) -> Bool {
    fields.hasTransferEncoding && (fields.contentLength != nil || version == .http10 || !fields.isChunked)
  }
}

extension HTTPResponseHead {
  /// Of a response that another parser has read: what this one would find wrong with its framing. Returns whether its
  /// end is beyond doubt, so that another may follow on its connection.
  package static func check(
    framing headers: HTTPHeaders, status: Int, version: HTTPVersion, requestMethod: String
  ) throws(HTTPError) -> Bool {
    let line = StatusLine(version: version, status: status)
    let fields = try FramingFields(headers, isResponse: true)
    _ = try line.framing(fields, requestMethod)
    return !line.isDoubtful(fields)
  }
}
