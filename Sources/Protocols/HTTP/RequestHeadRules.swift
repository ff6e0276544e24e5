/// The rules that validate a request's header fields and determine its framing and whether the connection persists (RFC
/// 9112, sections 3.2, 6 and 9.3). A request with ambiguous framing is rejected.
enum RequestHeadRules {
  /// Validates `headers` and combines them with `line` into a request head. Throws if they are invalid, or if
  /// `Content-Length` exceeds `limits.maxBodyBytes`.
  static func head(
    _ line: RequestLine, _ headers: HTTPHeaders, _ limits: HTTPLimits
  ) throws(HTTPError) -> HTTPRequestHead {
    let fields = try FramingFields(headers, isResponse: false)
    try checkHost(fields, headers, line.version)
    let framing = try framing(fields, line.version)
    if case .length(let length) = framing, length > limits.maxBodyBytes { throw .bodyTooLarge }
    return HTTPRequestHead(
      headers: headers, version: line.version, framing: framing,
      keepsAlive: !fields.hasConnectionClose && (line.version == .http11 || fields.hasConnectionKeepAlive),
      expectsContinue: try expectsContinue(fields, headers, line.version, framing),
      methodRange: line.method, targetRange: line.target, pathRange: line.path, queryRange: line.query,
      authorityRange: line.authority ?? fields.host.map { ByteRange($0.value) })
  }

  private static func checkHost(
    _ fields: FramingFields, _ headers: HTTPHeaders, _ version: HTTPVersion
  ) throws(HTTPError) {
    guard let host = fields.host else {
      if version == .http10 { return }
      throw .malformed("the request has no Host field")
    }
    guard fields.hostCount == 1 else { throw .malformed("the request has more than one Host field") }
    guard host.value.isEmpty || RequestLine.isAuthority(headers.bytes.span, host.value) else {
      throw .malformed("the Host field is not host or host:port")
    }
  }

  private static func framing(_ fields: FramingFields, _ version: HTTPVersion) throws(HTTPError) -> HTTPFraming {
    guard fields.hasTransferEncoding else {
      guard let length = fields.contentLength else { return .none }
      return length == 0 ? .none : .length(length)
    }
    // HTTP/1.0 has no transfer codings, so a reverse proxy may have ignored `Transfer-Encoding`. The proxy and this
    // server would then disagree about where the request ends (RFC 9112, section 6.1).
    guard version == .http11 else { throw .malformed("Transfer-Encoding is not allowed in HTTP/1.0") }
    guard fields.contentLength == nil else { throw .conflictingFraming }
    try fields.checkCodings()
    return .chunked
  }

  private static func expectsContinue(
    _ fields: FramingFields, _ headers: HTTPHeaders, _ version: HTTPVersion, _ framing: HTTPFraming
  ) throws(HTTPError) -> Bool {
    guard let expectation = fields.expectation, version == .http11 else { return false }
    guard headers.bytes.span.equals("100-continue", in: expectation.value) else {
      throw HTTPError(status: 417, reason: "the only supported expectation is 100-continue")
    }
    return framing != .none
  }
}
