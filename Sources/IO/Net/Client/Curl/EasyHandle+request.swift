import CCurl
import HTTP

extension EasyHandle {
  /// Prepares this pooled libcurl easy handle for the request of `exchange`. An exchange is one request and its
  /// response; `exchange.transfer` is the whole operation, including its redirects. The options that rarely change
  /// (`EasyOptions`) are set only if they differ from those of the handle's previous request.
  ///
  /// - Parameter resolveEntries: `CURLOPT_RESOLVE` entries for libcurl's DNS cache. `host:port:address,…` adds an
  ///   entry, and `-host:port` removes one.
  func load(_ exchange: CurlExchange, resolveEntries: [String]) {
    loadRequest(of: exchange)
    resetConnectionState()
    setVerbose(isOn: false)
    // `CurlConnection` tests whether a server keeps idle connections open by leaving one idle briefly (a keep-alive
    // trial). Until the result is in, a request on a reused connection could be lost, so a request that must not be
    // resent gets a new connection. `route.dialed` is the server, or the proxy if there is one.
    forceFreshConnection(
      wantsFreshConnection || options?.wantsFreshConnections == true
        || !exchange.transfer.request.isRetryable && sockets.isAwaitingKeepAliveTrial(exchange.route.dialed))
    self.exchange = exchange
    self.resolveEntries = resolveEntries
    if !resolveEntries.isEmpty {
      resolveList = Self.list(resolveEntries.map { Array($0.utf8) })
      shim_set_list(easy, CURLOPT_RESOLVE, resolveList)
    }
  }

  private func loadRequest(of exchange: CurlExchange) {
    let request = exchange.transfer.request
    let newOptions = exchange.options
    if options != newOptions {
      newOptions.apply(to: self, exchange.transfer.client.configuration)
      headerLines = []
      url = ""
      curl_slist_free_all(headerList)
      headerList = nil
    }
    clearErrorMessage()
    headReader = ResponseHeadReader()
    if url != request.url {
      url = request.url
      shim_set_string(easy, CURLOPT_URL, url)
    }
    let lines = wireHeaders(of: request, cookies: exchange.cookies, newOptions)
    if lines != headerLines {
      shim_set_list(easy, CURLOPT_HTTPHEADER, nil)
      curl_slist_free_all(headerList)
      headerList = Self.list(lines)
      headerLines = lines
      shim_set_list(easy, CURLOPT_HTTPHEADER, headerList)
    }
    if newOptions.proxy != nil, let credentials = request.headers.firstValue("Proxy-Authorization") {
      proxyHeaderList = Self.list([Array("Proxy-Authorization: ".utf8) + credentials])
      shim_set_list(easy, CURLOPT_PROXYHEADER, proxyHeaderList)
    }
    if newOptions.hasBody { loadBody(request.body) }
  }

  /// Releases all per-transfer state. Call it after removing the handle from the multi handle.
  ///
  /// It also ends any use of a relay (`CurlRelay`): a local socket from which libcurl reads a response that the
  /// client's built-in HTTP/1.1 implementation received but cannot process.
  func releaseTransferState() {
    if options?.hasBody == true { shim_set_pointer(easy, CURLOPT_POSTFIELDS, nil) }
    if resolveList != nil {
      shim_set_list(easy, CURLOPT_RESOLVE, nil)
      curl_slist_free_all(resolveList)
      resolveList = nil
    }
    if proxyHeaderList != nil {
      shim_set_list(easy, CURLOPT_PROXYHEADER, nil)
      curl_slist_free_all(proxyHeaderList)
      proxyHeaderList = nil
    }
    resolveEntries = []
    endRelay()
    // After a failed HTTP/2 transfer, libcurl may leave its internal "stream refused" flag set on the handle. The flag
    // would make libcurl resend a later, unrelated request, so the libcurl handle is replaced.
    if streamID > 0, hasFailed { recreate() }
    resetConnectionState()
    restartCount = 0
    wantsFreshConnection = false
    hasFailed = false
    exchange = nil
  }

  /// Sets the request body. A small body is copied into libcurl; a large or streamed one goes through the read
  /// callback.
  private func loadBody(_ body: HTTPClientRequest.Body) {
    let bytes: [UInt8]
    switch body {
    case .none: bytes = []
    case .bytes(let bodyBytes): bytes = bodyBytes
    case .upload(let upload):
      upload.rewind()
      shim_set_offset(easy, CURLOPT_POSTFIELDSIZE_LARGE, upload.byteCount ?? -1)
      shim_set_pointer(easy, CURLOPT_POSTFIELDS, nil)
      return
    }
    shim_set_offset(easy, CURLOPT_POSTFIELDSIZE_LARGE, bytes.count)
    if bytes.isEmpty {
      shim_set_string(easy, CURLOPT_COPYPOSTFIELDS, "")
    } else if bytes.count <= ClientLimits.maxCopiedBodyBytes {
      _ = bytes.withUnsafeBytes {
        shim_set_pointer(easy, CURLOPT_COPYPOSTFIELDS, UnsafeMutableRawPointer(mutating: $0.baseAddress))
      }
    } else {
      shim_set_pointer(easy, CURLOPT_POSTFIELDS, nil)
    }
  }

  /// Returns the lines for `CURLOPT_HTTPHEADER`. They are bytes, because header values need not be UTF-8.
  private func wireHeaders(of request: HTTPClientRequest, cookies: [UInt8]?, _ options: EasyOptions) -> [[UInt8]] {
    let clientDecodes = request.acceptsCompression && !options.decompresses
    var lines =
      clientDecodes ? [Array("Accept-Encoding: \(AcceptedCodings.fieldValue(from: request.headers))".utf8)] : []
    if let cookies { lines.append("Cookie: ".utf8 + cookies) }
    request.headers.forEach { name, value in
      switch String(decoding: name, as: UTF8.self).lowercased() {
      case "content-length", "transfer-encoding", "cookie": break
      case "accept-encoding" where clientDecodes: break
      // libcurl may send these lines through a CONNECT or SOCKS tunnel to the origin server, which must not see the
      // proxy credentials. `loadRequest` therefore puts this header in `CURLOPT_PROXYHEADER` instead.
      case "proxy-authorization" where request.proxy != nil: break
      // libcurl omits a header with an empty value unless it is written as `Name;`.
      default: lines.append(Array(name) + (value.isEmpty ? ";" : ": ").utf8 + value)
      }
    }
    guard options.hasBody else { return lines }
    // By default, libcurl adds `Content-Type: application/x-www-form-urlencoded` to a request with a body. For a large
    // body, it also adds `Expect: 100-continue` and waits up to a second before sending the body. A line with no value,
    // such as `Expect:`, suppresses the default header of that name.
    if !request.headers.contains("Content-Type") { lines.append(Array("Content-Type:".utf8)) }
    if !request.headers.contains("Expect") { lines.append(Array("Expect:".utf8)) }
    return lines
  }

  private static func list(_ lines: [[UInt8]]) -> UnsafeMutablePointer<curl_slist>? {
    var list: UnsafeMutablePointer<curl_slist>?  // The caller owns the list and frees it.
    for line in lines { list = curl_slist_append(list, line.map { CChar(truncatingIfNeeded: $0) } + [0]) }
    return list
  }
}
