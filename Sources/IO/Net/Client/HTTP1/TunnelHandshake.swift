import HTTP

/// The `CONNECT` exchange that opens a tunnel through an HTTP proxy (RFC 9110, section 9.3.6). It does no I/O: to
/// connect to an HTTPS server, `HTTP1Dial` sends the result of `request` to the proxy, and passes the response bytes to
/// `receive`.
struct TunnelHandshake {
  enum Progress: Equatable {
    case needsMore, established
    case failed(String)
  }

  private var parser = HTTPResponseParser(limits: ClientLimits.parserLimits)
  private var receivedBytes = 0

  /// Configures the parser as if the request were `HEAD`, so that it expects no response body. A successful response to
  /// `CONNECT` has none, even if the proxy sends `Content-Length` or `Transfer-Encoding`.
  init() { parser.requestMethod = "HEAD" }

  /// Returns the serialized `CONNECT` request.
  ///
  /// - Parameters:
  ///   - authority: the `host:port` that the proxy should connect to.
  ///   - authorization: the value of the `Proxy-Authorization` header.
  ///   - userAgent: the complete `User-Agent` header line, including its CRLF.
  static func request(to authority: String, authorization: [UInt8]?, userAgent: [UInt8]?) -> [UInt8] {
    var bytes = Array("CONNECT \(authority) HTTP/1.1\r\nHost: \(authority)\r\n".utf8)
    if let authorization { bytes += Array("Proxy-Authorization: ".utf8) + authorization + "\r\n".utf8 }
    return bytes + (userAgent ?? []) + "\r\n".utf8
  }

  mutating func receive(_ bytes: Span<UInt8>) -> Progress {
    receivedBytes += bytes.count
    guard receivedBytes <= ClientLimits.maxHeadBytes else { return .failed("the response to CONNECT is too large") }
    var offset = 0
    do throws(HTTPError) {
      while let event = try parser.next(in: bytes, at: &offset) {
        guard case .head(let head) = event else { continue }
        guard head.status / 100 == 2 else {
          let hint = head.status == 407 ? "; check the proxy's user name and password" : ""
          return .failed("the proxy responded to CONNECT with status \(head.status)\(hint)")
        }
        // The tunnel carries TLS, in which the client sends first. Bytes after the response head therefore cannot have
        // come from the origin server, and are rejected.
        return offset == bytes.count ? .established : .failed("the proxy sent data before the TLS handshake")
      }
      return .needsMore
    } catch { return .failed("the response to CONNECT is invalid: \(error.reason)") }
  }
}
