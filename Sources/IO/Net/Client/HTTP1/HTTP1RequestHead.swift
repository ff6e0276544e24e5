import Glibc
import HTTP

/// Serializes the request line and header section of an HTTP/1.1 request for `HTTP1Connection`. The fields and their
/// order are the same as with libcurl, the client's other HTTP implementation.
enum HTTP1RequestHead {
  /// Appends the request head to `bytes`.
  ///
  /// - Parameters:
  ///   - transfer: the request in progress, which spans its redirects and authentication retries.
  ///   - hop: the transfer's current request/response exchange, which supplies the cookies and the route. A route is an
  ///     endpoint (a URL prefix such as `https://host:port`) and the proxy, if any.
  ///   - userAgent: the complete default `User-Agent` header line.
  static func append(_ transfer: HTTPTransfer, _ hop: Hop, userAgent: [UInt8]?, into bytes: inout [UInt8]) {
    let endpoint = hop.route.endpoint
    let isForwarded = hop.route.proxy != nil && !endpoint.isTLS
    bytes += transfer.request.method.utf8
    bytes.append(0x20)
    // A forwarding proxy needs the absolute form (RFC 9112, section 3.2.2).
    if isForwarded { bytes += endpoint.prefix.utf8 }
    appendTarget(transfer.request.url, from: endpoint.prefix.utf8.count, to: &bytes)
    let hasCredentials = isForwarded && hop.route.proxy?.url.authorization != nil
    if transfer.request.headers.isEmpty, hop.cookies == nil, !hasCredentials, case .none = Framing(transfer) {
      bytes += cachedSuffix(of: transfer, hop, userAgent)
    } else {
      appendFields(of: transfer, hop, userAgent, to: &bytes)
    }
  }

  /// Returns the part of the head that follows the request target. The request must have no custom headers, cookies,
  /// proxy credentials or framing field. That part is then the same for all such requests to a host, so it is cached in
  /// the `Endpoint`.
  private static func cachedSuffix(of transfer: HTTPTransfer, _ hop: Hop, _ userAgent: [UInt8]?) -> [UInt8] {
    let endpoint = hop.route.endpoint
    let cached =
      transfer.request.acceptsCompression
      ? endpoint.cachedHeadSuffixes.compressed : endpoint.cachedHeadSuffixes.identity
    if let cached { return cached }
    var suffix: [UInt8] = []
    suffix.reserveCapacity(128)
    appendFields(of: transfer, hop, userAgent, to: &suffix)
    if transfer.request.acceptsCompression {
      endpoint.cachedHeadSuffixes.compressed = suffix
    } else {
      endpoint.cachedHeadSuffixes.identity = suffix
    }
    return suffix
  }

  /// Appends the part of the head that follows the request target: the HTTP version, the fields and the empty line.
  private static func appendFields(
    of transfer: HTTPTransfer, _ hop: Hop, _ userAgent: [UInt8]?, to bytes: inout [UInt8]
  ) {
    append(" HTTP/1.1\r\n", to: &bytes)
    let headers = transfer.request.headers
    if let name = headers.firstValue("host") {
      append("Host: ", to: &bytes)
      bytes += name
      append("\r\n", to: &bytes)
    } else {
      bytes += hop.route.endpoint.hostLine
    }
    if !hop.route.isTunneled, let credentials = hop.route.proxy?.authorization(for: headers) {
      append("Proxy-Authorization: ", to: &bytes)
      bytes += credentials
      append("\r\n", to: &bytes)
    }
    if let userAgent, !headers.contains("user-agent") { bytes += userAgent }
    if !headers.contains("accept") { append("Accept: */*\r\n", to: &bytes) }
    if transfer.request.acceptsCompression {
      append("Accept-Encoding: ", to: &bytes)
      bytes += AcceptedCodings.fieldValue(from: headers).utf8
      append("\r\n", to: &bytes)
    }
    if let cookies = hop.cookies {
      append("Cookie: ", to: &bytes)
      bytes += cookies
      append("\r\n", to: &bytes)
    }
    append(
      headers, acceptsCompression: transfer.request.acceptsCompression, isProxied: hop.route.proxy != nil, to: &bytes)
    switch Framing(transfer) {
    case .none: break
    case .chunked: append("Transfer-Encoding: chunked\r\n", to: &bytes)
    case .length(let length):
      append("Content-Length: ", to: &bytes)
      bytes += String(length).utf8
      append("\r\n", to: &bytes)
    }
    append("\r\n", to: &bytes)
  }

  /// The message framing, which determines where the request body ends (RFC 9112, section 6).
  private enum Framing {
    case none
    case length(Int)
    case chunked

    init(_ transfer: HTTPTransfer) {
      switch transfer.request.body {
      case .bytes(let body): self = .length(body.count)
      case .upload(let upload): self = upload.byteCount.map { .length($0) } ?? .chunked
      case .none:
        switch transfer.request.method {
        case "GET": self = .none
        // These methods get `Content-Length: 0`, because a server may otherwise wait for a body (RFC 9110, section
        // 8.6).
        case "POST", "PUT", "PATCH": self = .length(0)
        default: self = .none
        }
      }
    }
  }

  /// Appends the request target: the path and query of `url`, which begin at the byte offset `start`.
  private static func appendTarget(_ url: String, from start: Int, to bytes: inout [UInt8]) {
    var url = url
    url.withUTF8 { text in
      // `url` owns the bytes until this closure returns.
      let target = UnsafeRawBufferPointer(text).dropFirst(start)
      if target.first != UInt8(ascii: "/") { bytes.append(UInt8(ascii: "/")) }
      bytes += target.prefix(bytesBeforeFragment(UnsafeRawBufferPointer(rebasing: target)))
    }
  }

  /// Returns the number of bytes before the URL's fragment, which is never sent to the server.
  private static func bytesBeforeFragment(_ target: UnsafeRawBufferPointer) -> Int {
    guard let start = target.baseAddress, let hash = memchr(start, Int32(UInt8(ascii: "#")), target.count) else {
      return target.count
    }
    return start.distance(to: UnsafeRawPointer(hash))
  }

  /// Appends the caller's headers, except those that `appendFields` writes itself or that must not be sent.
  private static func append(_ headers: HTTPHeaders, acceptsCompression: Bool, isProxied: Bool, to bytes: inout [UInt8])
  {
    headers.forEach { name, value in
      // Switching on the length of the name avoids most string comparisons.
      switch name.count {
      case 4 where name.elementsEqual("host".utf8, by: equalsIgnoringCase): return
      // `Expect: 100-continue` is dropped, because this client never waits for 100 (Continue) before it sends the body.
      // The header would only let a server reject the request with 417 (Expectation Failed).
      case 6 where name.elementsEqual("expect".utf8, by: equalsIgnoringCase): return
      // `appendFields` has already written `hop.cookies`, which includes the cookies of this header.
      case 6 where name.elementsEqual("cookie".utf8, by: equalsIgnoringCase): return
      // The client sets the framing fields itself.
      case 14 where name.elementsEqual("content-length".utf8, by: equalsIgnoringCase): return
      case 15 where acceptsCompression && name.elementsEqual("accept-encoding".utf8, by: equalsIgnoringCase): return
      case 17 where name.elementsEqual("transfer-encoding".utf8, by: equalsIgnoringCase): return
      // This field is meant only for the proxy. It has already been written by `appendFields` or, for a tunnel, in the
      // `CONNECT` request; the origin server at the end of a tunnel must not receive it.
      case 19 where isProxied && name.elementsEqual("proxy-authorization".utf8, by: equalsIgnoringCase): return
      default: break
      }
      bytes += name
      append(value.isEmpty ? ":" : ": ", to: &bytes)
      bytes += value
      append("\r\n", to: &bytes)
    }
  }

  /// Compares two ASCII bytes, ignoring case. `right` must not be an uppercase letter. `left` is converted to lowercase
  /// by setting bit 0x20.
  private static func equalsIgnoringCase(_ left: UInt8, _ right: UInt8) -> Bool {
    left == right || (left | 0x20 == right && right >= UInt8(ascii: "a") && right <= UInt8(ascii: "z"))
  }

  @inline(__always)
  private static func append(_ text: StaticString, to bytes: inout [UInt8]) {
    // The pointer is always valid, because a `StaticString` lives as long as the process.
    bytes.append(contentsOf: UnsafeBufferPointer(start: text.utf8Start, count: text.utf8CodeUnitCount))
  }
}
