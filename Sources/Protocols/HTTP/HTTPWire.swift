/// Serializes HTTP/1.1 response heads and chunk framing.
package enum HTTPWire {
  /// The interim response to `Expect: 100-continue`.
  package static let continueResponse = Array("HTTP/1.1 100 Continue\r\n\r\n".utf8)

  /// Appends a response head to `bytes`.
  ///
  /// `Content-Length` and `Transfer-Encoding` are generated from `framing`, and any such fields in `headers` are
  /// dropped.
  ///
  /// A `Connection` field is generated unless the status is 1xx or `headers` already has one. Its value is `close` if
  /// `keepsAlive` is false or `framing` is `.untilClose`. A persistent connection gets `keep-alive` with HTTP/1.0, and
  /// no field with HTTP/1.1.
  ///
  /// - Parameters:
  ///   - framing: how the body is delimited; `.none` writes `Content-Length: 0`. A 1xx, 204 or 304 response has no body
  ///     and gets no framing field, so pass `.none`. For a HEAD request, pass the framing that GET would have.
  ///   - version: the HTTP version of the request. The status line always says HTTP/1.1.
  ///   - date: the value of the `Date` field, from `HTTPDate.bytes`. The caller refreshes it once a second. A `Date`
  ///     field in `headers` overrides it.
  ///   - extraLines: additional header lines, each terminated by CRLF.
  package static func appendResponseHead(
    status: Int, headers: HTTPHeaders, framing: HTTPFraming, keepsAlive: Bool, version: HTTPVersion = .http11,
    date: [UInt8]? = nil, extraLines: StaticString = "", to bytes: inout [UInt8]
  ) {
    // Capacity is reserved only if `bytes` has no storage yet. `bytes` may hold many queued responses, and reserving an
    // exact size each time would copy all of them.
    if bytes.capacity == 0 { bytes.reserveCapacity(160 + headers.count * 48) }
    append("HTTP/1.1 ", to: &bytes)
    appendNumber(status, to: &bytes)
    bytes.append(Octet.space)
    append(HTTPStatus.reason(of: status), to: &bytes)
    append("\r\n", to: &bytes)
    let seen = appendFields(headers, to: &bytes)
    if let date, !seen.date {
      append("Date: ", to: &bytes)
      bytes.append(contentsOf: date)
      append("\r\n", to: &bytes)
    }
    append(extraLines, to: &bytes)
    if status >= 200, status != 204, status != 304 { appendFraming(framing, to: &bytes) }
    if !seen.connection, status >= 200 {
      if !keepsAlive || framing == .untilClose {
        append("Connection: close\r\n", to: &bytes)
      } else if version == .http10 {
        append("Connection: keep-alive\r\n", to: &bytes)
      }
    }
    append("\r\n", to: &bytes)
  }

  /// The CRLF that follows the data of each chunk.
  package static let chunkEnd = ArraySlice("\r\n".utf8)

  /// Appends a chunk-size line.
  ///
  /// - Parameter length: the size of the chunk's data. It must be at least 1, because an empty chunk ends the body.
  package static func appendChunkHead(length: Int, to bytes: inout [UInt8]) {
    bytes.append(contentsOf: String(length, radix: 16).utf8)
    append("\r\n", to: &bytes)
  }

  /// Appends the last chunk and the trailer section, which end a chunked body.
  package static func appendLastChunk(trailers: HTTPHeaders = HTTPHeaders(), to bytes: inout [UInt8]) {
    append("0\r\n", to: &bytes)
    _ = appendFields(trailers, to: &bytes)
    append("\r\n", to: &bytes)
  }

  private static func appendFraming(_ framing: HTTPFraming, to bytes: inout [UInt8]) {
    switch framing {
    case .none: append("Content-Length: 0\r\n", to: &bytes)
    case .length(let length):
      append("Content-Length: ", to: &bytes)
      appendNumber(length, to: &bytes)
      append("\r\n", to: &bytes)
    case .chunked: append("Transfer-Encoding: chunked\r\n", to: &bytes)
    case .untilClose: break
    }
  }

  /// Appends all fields except `Content-Length` and `Transfer-Encoding`. Returns whether `Date` and `Connection` were
  /// among them.
  private static func appendFields(
    _ headers: HTTPHeaders, to bytes: inout [UInt8]
  ) -> (date: Bool, connection: Bool) {
    var seen = (date: false, connection: false)
    let span = headers.bytes.span
    for field in headers.fields {
      // Switching on the name's length first avoids comparing the bytes of most names.
      switch field.name.count {
      case 14 where span.equals("content-length", in: field.name): continue
      case 17 where span.equals("transfer-encoding", in: field.name): continue
      case 4 where span.equals("date", in: field.name): seen.date = true
      case 10 where span.equals("connection", in: field.name): seen.connection = true
      default: break
      }
      bytes.append(contentsOf: headers.bytes[field.name])
      append(": ", to: &bytes)
      bytes.append(contentsOf: headers.bytes[field.value])
      append("\r\n", to: &bytes)
    }
    return seen
  }

  private static func appendNumber(_ number: Int, to bytes: inout [UInt8]) {
    bytes.append(contentsOf: String(number).utf8)
  }

  @inline(__always)
  private static func append(_ text: StaticString, to bytes: inout [UInt8]) {
    // The pointer is valid because a `StaticString` lives as long as the process.
    bytes.append(contentsOf: UnsafeBufferPointer(start: text.utf8Start, count: text.utf8CodeUnitCount))
  }
}
