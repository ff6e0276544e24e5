/// A response's status line and header fields.
package struct HTTPResponseHead: Sendable {
  package let status: Int
  /// The reason phrase. It is often empty and has no protocol meaning.
  package let reason: String
  package let version: HTTPVersion
  package let headers: HTTPHeaders
  package let framing: HTTPFraming
  /// Whether the connection can be reused for another request after the body ends.
  package let keepsAlive: Bool

  /// The raw head, including the status line and the final empty line. It is as received, except that in field values,
  /// folded line breaks and control characters are replaced with spaces.
  package var bytes: [UInt8] { headers.bytes }
}

/// A parsed status line: `HTTP-version SP status-code SP [ reason-phrase ]` (RFC 9112, section 4). Parsing is lenient:
/// any run of spaces and tabs may follow the version, and the line may end right after the status code.
struct StatusLine: Sendable {
  let version: HTTPVersion
  let status: Int
  let reason: Range<Int>

  fileprivate init(version: HTTPVersion, status: Int) {
    self.version = version
    self.status = status
    reason = 0..<0
  }

  init(_ span: Span<UInt8>, _ line: Range<Int>) throws(HTTPError) {
    let start = line.lowerBound
    // SHOUTcast streaming servers send "ICY" instead of "HTTP/1.0".
    let isICY = line.count > 3 && span.equals("ICY", in: start..<start + 3)
    let versionEnd = min(start + (isICY ? 3 : 8), line.upperBound)
    var offset = versionEnd
    while offset < line.upperBound, Octet.isWhitespace(span[offset]) { offset += 1 }
    let digits = offset..<min(offset + 3, line.upperBound)
    guard offset > versionEnd, digits.count == 3, digits.allSatisfy({ Octet.isDigit(span[$0]) }) else {
      throw .malformed("the status line is not of the form HTTP/1.1 200 OK")
    }
    version = isICY ? .http10 : try HTTPVersion(span, start..<versionEnd)
    // Minor versions above 1 are rejected because libcurl rejects them. The HTTP client parses some responses with
    // libcurl and others with this parser, and the outcome must not depend on which one is used.
    guard isICY || span[start + 7] <= Octet.zero + 1 else { throw .malformed("the version is later than HTTP/1.1") }
    status = digits.reduce(0) { $0 * 10 + Int(span[$1] &- Octet.zero) }
    guard status >= 100 else { throw .malformed("the status is below 100") }
    guard digits.upperBound == line.upperBound || Octet.isWhitespace(span[digits.upperBound]) else {
      throw .malformed("the status is not three digits")
    }
    reason = min(digits.upperBound + 1, line.upperBound)..<line.upperBound
    for offset in reason where !Octet.isFieldText(span[offset]) {
      throw .malformed("the reason phrase contains a control character")
    }
  }

  /// Builds the response head, with the framing that RFC 9112, section 6.3, prescribes for a response to
  /// `requestMethod`.
  ///
  /// - Parameter isRepaired: whether a malformed field line was repaired or dropped. If true, the head's `keepsAlive`
  ///   is false, so the connection is not reused.
  func head(_ headers: HTTPHeaders, requestMethod: String, isRepaired: Bool) throws(HTTPError) -> HTTPResponseHead {
    let fields = try FramingFields(headers, isResponse: true)
    let framing = try framing(fields, requestMethod)
    let isPersistent = !fields.hasConnectionClose && (version == .http11 || fields.hasConnectionKeepAlive)
    return HTTPResponseHead(
      status: status, reason: String(decoding: headers.bytes[reason], as: UTF8.self), version: version,
      headers: headers, framing: framing,
      keepsAlive: isPersistent && framing != .untilClose && !isRepaired && !isAmbiguous(fields))
  }

  fileprivate func framing(_ fields: FramingFields, _ requestMethod: String) throws(HTTPError) -> HTTPFraming {
    if requestMethod == "HEAD" || status < 200 || status == 204 || status == 304 { return .none }
    if requestMethod == "CONNECT", status < 300 { return .none }
    try fields.checkCodings()
    if fields.isChunked { return .chunked }
    guard let length = fields.contentLength else { return .untilClose }
    return length == 0 ? .none : .length(length)
  }

  /// Returns whether the framing is ambiguous: `Transfer-Encoding` appears together with `Content-Length` (RFC 9112,
  /// section 6.3), in HTTP/1.0 (section 6.1), or without `chunked`.
  ///
  /// A proxy could disagree with this parser about where such a message ends. The bytes after it could then be a forged
  /// response, so the connection must not be reused.
  fileprivate func isAmbiguous(_ fields: FramingFields) -> Bool {
    fields.hasTransferEncoding && (fields.contentLength != nil || version == .http10 || !fields.isChunked)
  }
}

extension HTTPResponseHead {
  /// Validates the framing of a response that libcurl has parsed, and throws if `HTTPResponseParser` would reject that
  /// framing. Returns false if the framing is accepted but ambiguous, in which case the connection must not be reused.
  package static func check(
    framing headers: HTTPHeaders, status: Int, version: HTTPVersion, requestMethod: String
  ) throws(HTTPError) -> Bool {
    let line = StatusLine(version: version, status: status)
    let fields = try FramingFields(headers, isResponse: true)
    _ = try line.framing(fields, requestMethod)
    return !line.isAmbiguous(fields)
  }
}
