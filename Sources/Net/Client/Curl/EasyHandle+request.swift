import CCurl
import HTTP

extension EasyHandle {
  /// Makes the handle ready to be added: what differs from request to request, and the shape where it does.
  ///
  /// - Parameter names: entries for libcurl's cache of names (`host:port:address,…`; `-host:port` forgets).
  func load(_ transfer: HTTPTransfer, _ configuration: HTTPClientConfiguration, names: [String]) {
    load(transfer, configuration)
    forgetConnections()
    listen(isOn: false)
    takeFreshConnection(
      wantsFreshConnection || shape?.wantsFreshConnections == true
        || !transfer.mayBeSentTwice && transfer.origin.map(sockets.isOnTrial) == true)
    self.transfer = transfer
    self.names = names
    if !names.isEmpty {
      addressList = Self.list(names)
      shim_set_list(easy, CURLOPT_RESOLVE, addressList)
    }
  }

  private func load(_ transfer: HTTPTransfer, _ configuration: HTTPClientConfiguration) {
    let request = transfer.request
    let wanted = EasyShape(request, unpacks: transfer.leavesUnpacking)
    if shape != wanted {
      wanted.apply(to: self, configuration)
      (headerLines, url) = ([], "")
      curl_slist_free_all(headerList)
      headerList = nil
    }
    clearFailureText()
    headReader = ResponseHeadReader()
    if url != request.url {
      url = request.url
      shim_set_string(easy, CURLOPT_URL, url)
    }
    let lines = wireHeaders(of: transfer, wanted)
    if lines != headerLines {
      shim_set_list(easy, CURLOPT_HTTPHEADER, nil)
      curl_slist_free_all(headerList)
      headerList = Self.list(lines)
      headerLines = lines
      shim_set_list(easy, CURLOPT_HTTPHEADER, headerList)
    }
    if request.proxy != nil, let credentials = request.headers["Proxy-Authorization"] {
      proxyHeaderList = Self.list(["Proxy-Authorization: \(credentials)"])
      shim_set_list(easy, CURLOPT_PROXYHEADER, proxyHeaderList)
    }
    if wanted.hasBody { loadBody(request.body) }
  }

  /// Lets go of all that belongs to the transfer, after the handle was removed.
  func letGo() {
    if shape?.hasBody == true { shim_set_pointer(easy, CURLOPT_POSTFIELDS, nil) }
    if addressList != nil {
      shim_set_list(easy, CURLOPT_RESOLVE, nil)
      curl_slist_free_all(addressList)
      addressList = nil
    }
    if proxyHeaderList != nil {
      shim_set_list(easy, CURLOPT_PROXYHEADER, nil)
      curl_slist_free_all(proxyHeaderList)
      proxyHeaderList = nil
    }
    names = []
    endRelay()
    // libcurl does not forget a refusal that it has not acted upon, and would act upon it in a later transfer.
    if stream > 0, hasFailed { renew() }
    forgetConnections()
    (restarts, wantsFreshConnection, hasFailed) = (0, false, false)
    transfer = nil
  }

  private func loadBody(_ body: HTTPClientRequest.Body) {
    let bytes: [UInt8]
    switch body {
    case .none: bytes = []
    case .bytes(let given): bytes = given
    case .upload(let upload):
      shim_set_offset(easy, CURLOPT_POSTFIELDSIZE_LARGE, upload.byteCount ?? -1)
      shim_set_pointer(easy, CURLOPT_POSTFIELDS, nil)
      return
    }
    shim_set_offset(easy, CURLOPT_POSTFIELDSIZE_LARGE, bytes.count)
    if bytes.isEmpty {
      shim_set_string(easy, CURLOPT_COPYPOSTFIELDS, "")
    } else if bytes.count <= ClientLimits.copiedBodyBytes {
      _ = bytes.withUnsafeBytes {
        shim_set_pointer(easy, CURLOPT_COPYPOSTFIELDS, UnsafeMutableRawPointer(mutating: $0.baseAddress))
      }
    } else {
      shim_set_pointer(easy, CURLOPT_POSTFIELDS, nil)
    }
  }

  private func wireHeaders(of transfer: HTTPTransfer, _ shape: EasyShape) -> [String] {
    let (request, hasBody) = (transfer.request, shape.hasBody)
    let unpacksHere = request.acceptsCompression && !shape.unpacks
    var lines = unpacksHere ? ["Accept-Encoding: \(AcceptedCodings.asked(by: request.headers))"] : []
    if let cookies = transfer.cookies { lines.append("Cookie: \(String(decoding: cookies, as: UTF8.self))") }
    if request.headers.isEmpty, !hasBody { return lines }
    for (name, value) in request.headers.all where !Self.areTheClients.contains(name.lowercased()) {
      if unpacksHere, name.lowercased() == "accept-encoding" { continue }
      // These lines pass through a CONNECT or SOCKS tunnel to the site.
      if request.proxy != nil, name.lowercased() == "proxy-authorization" { continue }
      // A header without a value is spelled with a semicolon: with a colon libcurl would leave it out.
      lines.append(value.isEmpty ? "\(name);" : "\(name): \(value)")
    }
    guard hasBody else { return lines }
    // What libcurl would add by itself: a form's type to any body, and a wait of a second before a large one.
    if !request.headers.contains("Content-Type") { lines.append("Content-Type:") }
    if !request.headers.contains("Expect") { lines.append("Expect:") }
    return lines
  }

  private static let areTheClients: Set = ["content-length", "transfer-encoding", "cookie"]

  private static func list(_ lines: [String]) -> UnsafeMutablePointer<curl_slist>? {
    var list: UnsafeMutablePointer<curl_slist>?  // Handed to the caller, who frees it.
    for line in lines { list = curl_slist_append(list, line) }
    return list
  }
}
