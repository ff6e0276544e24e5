import CCurl
import Clockwork
import HTTP
import Loop

/// One request and its response, performed by libcurl on behalf of an `HTTPTransfer` (a caller's request together with
/// its redirects and authentication retries). A transfer has one exchange for each of those requests (`Hop`s) that
/// libcurl runs. This class translates between the callbacks of a libcurl easy handle and the transfer.
///
/// The head (status line and headers) of a 417 response to an `Expect` header is withheld: it is kept in
/// `handle.withheldHead` instead of going to the transfer, because the request may be resent without that header.
///
/// Guarded by: the event loop of its client.
final class CurlExchange {
  enum ReceiveResult { case consumed, paused, aborted }

  let transfer: HTTPTransfer
  let route: Route
  /// The easy handle; nil before `send()` and after `close()`.
  private var handle: EasyHandle?
  /// The local socket that feeds the response to libcurl, if the client's built-in HTTP/1.1 implementation sent the
  /// request and libcurl only parses the response.
  private let relay: CurlRelay?
  private var startedAt: Instant
  /// Whether libcurl has chosen a connection and begun to send the request. Any bytes sent before that belong to a
  /// proxy handshake.
  private var hasStartedSending = false
  /// The number of request body bytes that libcurl has read.
  private var requestBodyOffset = 0
  /// Whether the transfer must fail, despite its response, if the request body was not completely sent. See
  /// `HTTPClientRequest.mustFinishBody`.
  private var mustFinishRequestBody = false
  private var isReceivingPaused = false
  private var isSendingPaused = false
  /// The final timing, held from the time libcurl finishes the response until the rest of the body has been delivered
  /// (see `finishResponseBody`).
  private var endTiming: HTTPClientTiming?
  /// The reason why no socket was opened for libcurl: the SSRF rules denied the address, or socket creation failed.
  private var dialError: CurlFailure.DialError?

  init(_ transfer: HTTPTransfer, _ hop: Hop, relay: CurlRelay? = nil) {
    self.transfer = transfer
    route = hop.route
    self.relay = relay
    startedAt = hop.startedAt
  }

  /// The address that libcurl is connected to.
  var peer: SocketAddress? {
    if let relay { return relay.peer }
    guard let easy = handle?.easy, let ip = shim_get_pointer(easy, CURLINFO_PRIMARY_IP) else { return nil }
    return SocketAddress(ip: String(cString: ip.assumingMemoryBound(to: CChar.self)), port: route.dialed.port)
  }

  /// The client's shared libcurl state: the multi handle, the pool of easy handles and the DNS cache.
  private var engine: CurlEngine { transfer.client.curl }

  /// Whether any bytes of the request have been sent.
  var hasSent: Bool { hasStartedSending && handle?.sentBytes ?? 0 > 0 }
  var cookies: [UInt8]? { transfer.hop?.cookies }

  var options: EasyOptions {
    let request = transfer.request
    // With the `.automatic` version policy, a direct request uses HTTP/1.1 unless the server requires HTTP/2. A request
    // through a proxy should use the same version. It may be run by libcurl only because of the proxy's type, and
    // libcurl would negotiate HTTP/2 by default, so it is restricted to HTTP/1.1.
    let keepsHTTP1 = request.version == .automatic && route.proxy != nil && !route.target.requiresHTTP2
    return EasyOptions(
      request, proxy: relay == nil ? route.proxy?.url.text : nil, policy: keepsHTTP1 ? .http1 : request.version,
      decompresses: CurlEngine.mustDecode(transfer, on: route))
  }

  // MARK: Calls from the transfer

  func send() {
    let handle = engine.acquireHandle()
    self.handle = handle
    handle.load(self, resolveEntries: relay == nil ? engine.dnsCache.takeEntries(for: route.dialed) : [])
    if let relay { handle.relay(through: relay.address) }
    engine.multi.add(handle)
  }

  func close() {
    if let handle = handle.take() { engine.release(handle) }
    relay?.end()
  }

  func resumeReceiving() {
    if let timing = endTiming.take() { return finishResponseBody(timing) }
    // The standard library's `exchange` sets the flag and returns its old value.
    if exchange(&isReceivingPaused, with: false) { updatePause() }
  }

  func resumeSending() { if exchange(&isSendingPaused, with: false) { updatePause() } }

  private func updatePause() {
    guard let handle else { return }
    let paused = (isReceivingPaused ? CURLPAUSE_RECV : 0) | (isSendingPaused ? CURLPAUSE_SEND : 0)
    // During this call, libcurl delivers the response data that it buffered while paused. That may end the transfer.
    let result = engine.multi.unpause(handle, keeping: paused)
    if result != CURLE_OK { didEnd(result) }
  }

  // MARK: Connecting

  /// Returns whether the SSRF rules allow the address for which libcurl is about to open a socket. A denial is saved in
  /// `dialError` for the error message, and libcurl then tries the next address.
  func mayDial(_ address: UnsafePointer<curl_sockaddr>) -> Bool {
    // libcurl keeps the address valid until its callback returns. The `addr` field is declared as a
    // `sockaddr`, which is too short for IPv6, so `addrlen` bytes are read through a raw pointer.
    let start = UnsafeRawPointer(address) + MemoryLayout<curl_sockaddr>.offset(of: \.addr)!
    let bytes = UnsafeRawBufferPointer(start: start, count: Int(address.pointee.addrlen))
    guard let dialed = SocketAddress(sockaddrBytes: bytes),
      let denial = transfer.client.denial(ofDialing: dialed, on: route, for: transfer)
    else { return true }
    dialError = .denied(denial)
    return false
  }

  func couldNotOpenSocket(_ errno: Int32) { dialError = dialError ?? .noSocket(errno, isRelay: relay != nil) }

  /// Returns true if the TLS handshake failed because `options` restricted ALPN to HTTP/1.1 and the server rejected
  /// that protocol. In that case, this also records that the origin requires HTTP/2, and the caller should restart the
  /// request.
  func switchToHTTP2IfRequired(after result: CURLcode) -> Bool {
    guard result == CURLE_SSL_CONNECT_ERROR, transfer.request.version == .automatic, handle?.options?.version == .http1,
      handle?.lacksCommonProtocol == true
    else { return false }
    route.target.requiresHTTP2 = true
    return true
  }

  // MARK: Sending

  /// Returns whether libcurl may send the request on the connection that it has chosen. Called before every
  /// transmission, including a resend by libcurl. When this returns false, the transfer has either failed or is set up
  /// to restart on a new connection.
  func maySendNow(on connection: CurlConnection?) -> Bool {
    guard transfer.isActive, let handle else { return false }
    transfer.recordActivity()
    // A withheld head means that libcurl is about to resend the request after a 417 (Expectation Failed). This attempt
    // is aborted, so that the request is restarted on a new connection without its `Expect` header.
    if handle.withheldHead != nil {
      handle.resetSentBytes()
      handle.withheldHead = nil
      handle.remainingBodyBytes = nil
      handle.headReader = ResponseHeadReader()
      hasStartedSending = false
      handle.wantsFreshConnection = removeExpectHeader()
      return false
    }
    if mustNotResend { return transfer.fail(.closed, TransferFailure.notResent(transfer.request.method)) }
    guard connection?.isUsable(transfer.request) ?? true else {
      handle.wantsFreshConnection = true
      return false
    }
    hasStartedSending = true
    return true
  }

  /// Whether the request has been sent and must not be sent again.
  ///
  /// When a keep-alive connection dies, libcurl may reconnect in order to resend. If the reconnect fails, `maySendNow`
  /// is never called to refuse the resend. This value is therefore also passed to `CurlFailure`, which interprets the
  /// connect error.
  private var mustNotResend: Bool { hasSent && !transfer.request.isRetryable }

  /// Records that the server refused the request without processing it, so the next transmission counts as the first.
  func requestWasRefused() { hasStartedSending = false }

  /// Removes the `Expect` header after a 417 response (RFC 9110, section 15.5.18), because libcurl would otherwise
  /// resend the request with that header forever. Also rewinds the request body; if that is impossible, fails the
  /// transfer and returns false.
  func removeExpectHeader() -> Bool {
    guard rewindBody(to: 0) else {
      return transfer.fail(.protocolError, "the server refuses `Expect`, and the uploaded body cannot be sent again")
    }
    transfer.removeHeader("Expect")
    return true
  }

  func willRestart() {
    if hasSent { transfer.recordTransmission() }
    startedAt = MonotonicClock.now
    hasStartedSending = false
    isReceivingPaused = false
    isSendingPaused = false
  }

  /// Fills `buffer` with the next bytes of the request body, for libcurl's read callback. Returns the number of bytes,
  /// 0 at the end of the body, `CURL_READFUNC_PAUSE` or `CURL_READFUNC_ABORT`.
  func readRequestBody(_ buffer: UnsafeMutableRawBufferPointer) -> Int {
    guard transfer.isActive else { return Int(CURL_READFUNC_ABORT) }
    transfer.recordActivity()
    switch transfer.request.body {
    case .none: return 0
    case .bytes(let bytes):
      let count = min(buffer.count, bytes.count - requestBodyOffset)
      bytes.withUnsafeBytes {
        buffer.copyMemory(from: UnsafeRawBufferPointer(rebasing: $0[requestBodyOffset..<requestBodyOffset + count]))
      }
      requestBodyOffset += count
      return count
    case .upload(let upload): return nextBytes(of: upload, into: buffer)
    }
  }

  private func nextBytes(of upload: HTTPUpload, into buffer: UnsafeMutableRawBufferPointer) -> Int {
    switch upload.read(into: buffer) {
    case .bytes(let count):
      requestBodyOffset += count
      if upload.shouldNotifyDrain { transfer.client.reentrancy.runOrDefer { upload.onDrain?() } }
      return count
    case .end:
      guard let byteCount = upload.byteCount, requestBodyOffset < byteCount else { return 0 }
      transfer.fail(.badRequest, "the upload ended after \(requestBodyOffset) of \(byteCount) bytes")
      return Int(CURL_READFUNC_ABORT)
    case .wouldBlock:
      isSendingPaused = true
      return Int(CURL_READFUNC_PAUSE)
    }
  }

  /// Seeks to `offset` in the request body. Returns false if that is impossible. An upload can only go back to its
  /// start, and only if it has an `UploadSource` from which to read its bytes again.
  func rewindBody(to offset: Int) -> Bool {
    guard offset != requestBodyOffset else { return true }
    switch transfer.request.body {
    case .none: return false
    case .bytes(let bytes): guard offset >= 0, offset <= bytes.count else { return false }
    case .upload(let upload): guard offset == 0, upload.rewind() else { return false }
    }
    requestBodyOffset = offset
    return true
  }

  // MARK: Receiving

  /// Handles the end of a header block. Returns whether libcurl should continue.
  func receive(_ event: ResponseHeadReader.Event) -> Bool {
    guard let handle else { return false }
    switch event {
    case .notFinalHead: return transfer.isActive
    case .malformed: return transfer.fail(.protocolError, "its status line cannot be read")
    case .head(let status, let version, let headers):
      handle.connection?.recordResponse(isMultiplexed: version == "2")
      if let reason = validateFraming(headers, status, version) { return transfer.fail(.protocolError, reason) }
      mustFinishRequestBody = transfer.request.mustFinishBody(after: status, headers)
      if status >= 300 {
        // After an error or a redirect, libcurl sends no more of the request body. But it does not finish the transfer
        // while the upload is paused, so this call unpauses the upload.
        transfer.uploadDataAvailable()
        // With HTTP/2, libcurl also waits for the server to accept the end of the request body, which may never happen.
        // `remainingBodyBytes` counts down the bytes of the response body, and ends the transfer at the last one.
        if version == "2", handle.options?.hasBody == true { handle.remainingBodyBytes = deliveredLength(headers) }
      }
      let head = HTTPClientResponse.Head(
        status: status, url: transfer.request.url, httpVersion: version, headers: headers)
      // libcurl may react to a 417 by resending the request, in which case this head is not the final response.
      guard status == 417, transfer.request.headers.contains("Expect") else { return receive(head) }
      handle.withheldHead = head
      return true
    }
  }

  func receive(_ head: HTTPClientResponse.Head) -> Bool {
    transfer.receive(head, length: deliveredLength(head.headers), isDecoded: handle?.options?.decompresses == true)
  }

  func receive(body bytes: UnsafeRawBufferPointer) -> ReceiveResult {
    guard transfer.isActive, let body = transfer.body else { return .aborted }
    guard !transfer.isPaused else {
      isReceivingPaused = true
      return .paused
    }
    return body.append(bytes) ? .consumed : .aborted
  }

  /// Validates the framing of an HTTP/1.x response. Returns an error message if it is invalid, and nil if it is
  /// acceptable. If the framing is acceptable but ambiguous, the connection is marked to close after this transfer.
  ///
  /// libcurl's own checks would allow response smuggling: it accepts the last of several `Content-Length` values, and
  /// reuses a connection after ambiguous framing.
  private func validateFraming(_ headers: HTTPHeaders, _ status: Int, _ version: String) -> String? {
    guard version.hasPrefix("1") else { return nil }
    do throws(HTTPError) {
      let isUnambiguous = try HTTPResponseHead.check(
        framing: headers, status: status, version: version == "1.0" ? .http10 : .http11,
        requestMethod: transfer.request.method)
      guard !isUnambiguous else { return nil }
      handle?.closeConnectionAfterTransfer()
      // With a transfer coding other than chunked, libcurl ignores `Content-Length` and waits for the connection to
      // close, so the handle counts the bytes and ends the transfer itself.
      if !headers.contains("Transfer-Encoding", token: "chunked") {
        handle?.remainingBodyBytes = deliveredLength(headers)
      }
      return nil
    } catch { return error.reason }
  }

  /// Returns the number of body bytes that libcurl will deliver, according to `Content-Length`. Returns nil if that
  /// header is missing or invalid, if the request is a `HEAD`, or if libcurl decompresses the body.
  private func deliveredLength(_ headers: HTTPHeaders) -> Int? {
    if handle?.options?.decompresses == true, headers.contains("content-encoding") { return nil }
    // Up to 18 digits always fit in an `Int`.
    guard transfer.request.method != "HEAD", let digits = headers.firstValue("Content-Length"),
      (1...18).contains(digits.count), digits.allSatisfy({ $0 &- UInt8(ascii: "0") < 10 })
    else { return nil }
    return digits.reduce(0) { $0 * 10 + Int($1 - UInt8(ascii: "0")) }
  }

  // MARK: Ending

  /// Handles libcurl's result for the handle. Does nothing if the transfer has already detached from this exchange.
  func didEnd(_ result: CURLcode) {
    let reentrancy = transfer.client.reentrancy
    // `withEngineOnStack` defers work that the transfer's callbacks trigger, such as a cancellation, until it returns.
    if let handle, handle.withheldHead != nil { _ = reentrancy.withEngineOnStack { handle.deliverWithheldHead() } }
    guard let handle, transfer.isActive else { return }
    // `needsNoMoreBytes` means that the rest of the body is not worth reading. `isDropped` means that the caller wants
    // none of the body or only its start, so a lost connection is not an error.
    guard let body = transfer.body,
      result == CURLE_OK || body.needsNoMoreBytes || body.isDropped && CurlFailure.isConnectionLoss(result)
    else { return fail(result, handle) }
    if mustFinishRequestBody, hasUnsentBody(handle) {
      return _ = transfer.fail(.closed, TransferFailure.bodyNotDelivered)
    }
    finishResponseBody(timing(handle))
  }

  private func hasUnsentBody(_ handle: EasyHandle) -> Bool {
    if let relay { return relay.isEarlyResponse }
    // A small body always counts as sent, because an HTTP/2 server that does not need it may end the stream before
    // libcurl has written it.
    if case .bytes(let bytes) = transfer.request.body, bytes.count <= ClientLimits.initialWindowBytes { return false }
    return shim_get_offset(handle.easy, CURLINFO_SIZE_UPLOAD_T) < transfer.request.body.byteCount ?? 0
  }

  /// Delivers the rest of the response body and ends the response. Delivery stops early if the transfer is paused, or
  /// if the decompressed output is too much for one iteration of the event loop. `resumeReceiving` then calls this
  /// again.
  private func finishResponseBody(_ timing: HTTPClientTiming) {
    guard handle != nil, transfer.isActive, let body = transfer.body else { return }
    if transfer.client.reentrancy.withEngineOnStack({ body.finish() }) { return transfer.responseDidEnd(timing) }
    endTiming = timing
    isReceivingPaused = false
    isSendingPaused = false
    transfer.recordActivity()
    let loop = transfer.client.loop
    if !transfer.isPaused { _ = loop.schedule(at: loop.now) { [self] in resumeReceiving() } }
  }

  private func fail(_ result: CURLcode, _ handle: EasyHandle) {
    if let refusal = handle.clientCertificateErrorMessage(handle.errorMessage) {
      return transfer.certificateWasRejected(refusal)
    }
    if !hasStartedSending, handle.wasClosedDuringHandshake(result) { transfer.hop?.didCloseDuringHandshake() }
    let failure = CurlFailure(
      result, handle, transfer.request, bodyBytes: transfer.body?.byteCount, hasStartedSending: hasStartedSending,
      mustNotResend: mustNotResend, dialError: dialError)
    transfer.fail(failure.code, failure.message, certificate: failure.certificate)
  }

  private func timing(_ handle: EasyHandle) -> HTTPClientTiming {
    let total = MonotonicClock.now - transfer.startedAt
    if var timing = relay?.timing {
      timing.total = total
      return timing
    }
    // libcurl's times are relative to the start of this attempt. Adding this offset makes them relative to the start of
    // the transfer.
    let attemptOffset = startedAt - transfer.startedAt
    func elapsedTime(_ info: CURLINFO) -> Duration {
      let microseconds = shim_get_offset(handle.easy, info)
      return microseconds > 0 ? attemptOffset + .microseconds(microseconds) : .zero
    }
    return HTTPClientTiming(
      dns: max(attemptOffset, elapsedTime(CURLINFO_NAMELOOKUP_TIME_T)), connect: elapsedTime(CURLINFO_CONNECT_TIME_T),
      tls: elapsedTime(CURLINFO_APPCONNECT_TIME_T), firstByte: elapsedTime(CURLINFO_STARTTRANSFER_TIME_T), total: total)
  }
}
