import CCurl
import Glibc
import Loop

/// A libcurl easy handle, which runs one transfer at a time and is pooled between transfers. The HTTP client uses it
/// for the requests that its built-in HTTP/1.1 engine (its own HTTP implementation) cannot perform.
///
/// libcurl's callbacks receive an unretained pointer to this object. The pointer stays valid, because `deinit` cleans
/// up the libcurl handle. The callbacks forward their events to the `CurlExchange` (one request and its response) that
/// is using the handle. The `shim_` functions are C wrappers around libcurl's API.
///
/// Guarded by: the event loop's thread; libcurl is entered nowhere else.
final class EasyHandle: @unchecked Sendable {
  /// The state of the handle's connection to a `CurlRelay`. When the built-in HTTP/1.1 engine receives a response that
  /// it cannot process, the relay passes that response to libcurl over a local socket.
  enum RelayState {
    /// The transfer uses no relay.
    case none
    /// libcurl has yet to connect to this local socket address.
    case toDial([UInt8])
    /// libcurl has been given its socket for the relay, and may not open another.
    case dialed
  }

  /// The `CURL` pointer, owned by this object and valid until `deinit` or `recreate()`.
  private(set) var easy: UnsafeMutableRawPointer
  let sockets: CurlSockets
  /// The request/response exchange that is using the handle and receives its callbacks; nil while the handle is in the
  /// pool.
  var exchange: CurlExchange?
  /// Whether the handle is waiting to be added to the multi handle.
  var isQueued = false
  /// The current value of `CURLOPT_URL`.
  var url = ""
  /// The options that the handle is configured with; nil if it is not configured yet.
  var options: EasyOptions?
  /// The `CURLOPT_HTTPHEADER` list, which libcurl reads during the transfer. It is owned here and freed when replaced.
  var headerList: UnsafeMutablePointer<curl_slist>?
  /// The `CURLOPT_PROXYHEADER` list, sent only to the proxy. It is owned here and freed when the transfer ends.
  var proxyHeaderList: UnsafeMutablePointer<curl_slist>?
  /// The `CURLOPT_RESOLVE` list for libcurl's DNS cache. It is owned here and freed when the transfer ends.
  var resolveList: UnsafeMutablePointer<curl_slist>?
  /// The entries of `resolveList`. If the transfer ends while the handle is still queued, libcurl has not seen them, so
  /// `CurlEngine` returns them to its `CurlDNSCache` for a later transfer.
  var resolveEntries: [String] = []
  /// The lines in `headerList`, kept so that the list is rebuilt only if the next request has different headers.
  var headerLines: [[UInt8]] = []
  var headReader = ResponseHeadReader()
  /// The head of a 417 (Expectation Failed) response. It is withheld from the caller, because the request may be resent
  /// without its `Expect` header and get another response.
  var withheldHead: HTTPClientResponse.Head?
  private(set) var relayState = RelayState.none
  private var forcesFreshConnection = false
  private var forbidsReuse = false
  private var isVerbose = false
  /// The connection that the current request was sent on; nil until libcurl has chosen one.
  private(set) var connection: CurlConnection?
  /// The HTTP/2 stream ID of the current request; 0 if it has none.
  var streamID = 0
  /// The sockets opened for this transfer, which are candidates when identifying the connection that libcurl chose. The
  /// list is cleared once that connection is accepted.
  private var openedDescriptors: [Int32] = []
  /// The number of bytes sent in attempts that the server is known not to have processed.
  private var unprocessedBytes = 0
  /// The number of times that the transfer has been restarted.
  var restartCount = 0
  /// Whether the next attempt must use a new connection, because the one that libcurl chose was unsuitable.
  var wantsFreshConnection = false
  /// The number of response body bytes still to come; normally nil. `CurlExchange` sets it if libcurl would keep
  /// waiting after the last byte, for example for the connection to close. When it reaches zero, the callbacks abort
  /// the libcurl transfer, and the response counts as complete.
  var remainingBodyBytes: Int?
  /// Whether libcurl ended the transfer with an error.
  var hasFailed = false
  /// The `CURLOPT_ERRORBUFFER`, owned by this object.
  private let errorBuffer = UnsafeMutablePointer<CChar>.allocate(capacity: Int(CURL_ERROR_SIZE))

  init(sockets: CurlSockets) {
    easy = Self.makeEasy()
    self.sockets = sockets
    errorBuffer[0] = 0
  }

  private static func makeEasy() -> UnsafeMutableRawPointer {
    guard let easy = curl_easy_init() else { fatalError("libcurl has no memory for an easy handle") }
    return easy
  }

  deinit {
    curl_easy_cleanup(easy)
    curl_slist_free_all(headerList)
    curl_slist_free_all(resolveList)
    curl_slist_free_all(proxyHeaderList)
    errorBuffer.deallocate()
  }

  /// Replaces the libcurl handle with a new one, because `curl_easy_reset` does not clear all of its state.
  func recreate() {
    curl_easy_cleanup(easy)
    easy = Self.makeEasy()
    options = nil
  }

  /// Returns the `EasyHandle` that owns a `CURL` pointer.
  static func of(_ easy: UnsafeMutableRawPointer) -> EasyHandle {
    Unmanaged<EasyHandle>.fromOpaque(shim_get_pointer(easy, CURLINFO_PRIVATE)!).takeUnretainedValue()
  }

  /// The number of bytes of the current request, head included, that were sent and may have had an effect.
  var sentBytes: Int {
    // With HTTP/2, libcurl reports zero bytes for a request that it sent only in part, so a request that has a stream
    // ID counts as at least one byte.
    max(shim_get_long(easy, CURLINFO_REQUEST_SIZE) - unprocessedBytes, streamID > 0 ? 1 : 0)
  }

  /// Records that the server did not process what has been sent so far, which resets `sentBytes`.
  func resetSentBytes() {
    unprocessedBytes = shim_get_long(easy, CURLINFO_REQUEST_SIZE)
    streamID = 0
  }

  /// The message that libcurl wrote to `errorBuffer`; empty if there is none.
  var errorMessage: String { String(cString: errorBuffer) }

  /// Installs the callbacks, which are the same for every transfer. Call it after `curl_easy_reset`.
  func setUpCallbacks() {
    forcesFreshConnection = false
    forbidsReuse = false
    isVerbose = false
    let context = Unmanaged.passUnretained(self).toOpaque()
    shim_set_pointer(easy, CURLOPT_PRIVATE, context)
    shim_set_pointer(easy, CURLOPT_ERRORBUFFER, errorBuffer)
    shim_on_header(easy, headerCallback, context)
    shim_on_body(easy, bodyCallback, context)
    shim_on_read(easy, readCallback, context)
    shim_on_seek(easy, seekCallback, context)
    shim_on_prerequest(easy, prerequestCallback, context)
    shim_on_log(easy, logCallback, context)
    shim_on_open(easy, openCallback, context)
    // The close callback may run long after this transfer, so its context is `sockets`, which outlives every
    // connection.
    shim_on_close(easy, closeCallback, Unmanaged.passUnretained(sockets).toOpaque())
  }

  func clearErrorMessage() { errorBuffer[0] = 0 }

  /// Returns whether the response is complete even though libcurl may report an error. There are two such cases:
  ///
  /// - The callbacks aborted the transfer at the end of the body; see `remainingBodyBytes`.
  /// - An HTTP/2 server sent its response, and then reset the stream to stop an unwanted request body. libcurl reports
  ///   this as a stream error with an empty error message.
  func hasCompleteResponse(_ result: CURLcode) -> Bool {
    remainingBodyBytes == 0 || result == CURLE_HTTP2_STREAM && headReader.isComplete && errorMessage.isEmpty
  }

  /// Delivers `withheldHead`, if there is one, as the head of the final response. Call it once it is clear that the
  /// request will not be resent. Returns whether the transfer should continue.
  func deliverWithheldHead() -> Bool {
    guard let head = withheldHead else { return true }
    withheldHead = nil
    return exchange?.receive(head) ?? false
  }

  // MARK: Connections

  /// Handles libcurl's choice of a connection (`CURLOPT_PREREQFUNCTION`). Returns whether the request may be sent on
  /// it.
  fileprivate func didChooseConnection(_ endpoints: CurlConnection.Endpoints) -> Bool {
    guard let exchange else { return false }
    let connection = sockets.connection(endpoints, among: openedDescriptors, to: exchange.route.dialed)
    guard exchange.maySendNow(on: connection) else { return false }
    // The debug log is parsed only for HTTP/2 events, so it is turned on only if the connection may use HTTP/2.
    setVerbose(isOn: options?.version == .http2 || options?.mayMultiplex == true && connection?.speaksHTTP1 != true)
    // If this is a resend, the handle still counts as a user of its previous connection. The handle leaves that
    // connection only now, because libcurl may have chosen the same one again.
    leaveConnection()
    connection?.transferDidStart(exchange.transfer.request)
    // With HTTP/2, the head and the body must go out together; see `CurlSockets.cork`. Here, `isVerbose` means that the
    // connection may use HTTP/2.
    if isVerbose, options?.hasBody == true, let connection { sockets.cork(connection.descriptor) }
    self.connection = connection
    openedDescriptors = []
    return true
  }

  /// Records that this transfer no longer uses its connection.
  func leaveConnection() {
    connection?.transferDidEnd()
    connection = nil
  }

  /// Makes libcurl close the connection after this transfer instead of reusing it.
  func closeConnectionAfterTransfer() { forbidReuse(true) }

  private func forbidReuse(_ isForbidden: Bool) {
    guard isForbidden != forbidsReuse else { return }
    forbidsReuse = isForbidden
    shim_set_long(easy, CURLOPT_FORBID_REUSE, isForbidden ? 1 : 0)
  }

  /// Turns libcurl's debug log on or off. The log is parsed for HTTP/2 stream IDs, GOAWAY frames and refused streams.
  /// It must be off while connecting, or libcurl would log every TLS record from then on.
  func setVerbose(isOn: Bool) {
    guard isOn != isVerbose else { return }
    isVerbose = isOn
    shim_set_long(easy, CURLOPT_VERBOSE, isOn ? 1 : 0)
  }

  func forceFreshConnection(_ isFresh: Bool) {
    guard isFresh != forcesFreshConnection else { return }
    forcesFreshConnection = isFresh
    shim_set_long(easy, CURLOPT_FRESH_CONNECT, isFresh ? 1 : 0)
  }

  /// Resets the state of one attempt to send the request. Called before each attempt, and when the transfer ends.
  func resetConnectionState() {
    leaveConnection()
    forbidReuse(options?.wantsFreshConnections == true)
    streamID = 0
    openedDescriptors = []
    unprocessedBytes = 0
    withheldHead = nil
    remainingBodyBytes = nil
  }

  // MARK: Relays

  /// Makes libcurl connect to the `CurlRelay` at the local socket address `address`, instead of to the host in the
  /// request's URL. libcurl may open only one connection, and does not reuse it.
  func relay(through address: [UInt8]) {
    relayState = .toDial(address)
    // The real URL is replaced with a placeholder. It uses `http` because the relayed bytes are already decrypted, and
    // an IP literal so that libcurl does no DNS lookup. `open` substitutes the relay's address.
    url = ""
    shim_set_string(easy, CURLOPT_URL, "http://127.0.0.1/")
    forceFreshConnection(true)
    forbidReuse(true)
  }

  func endRelay() {
    if case .none = relayState { return }
    relayState = .none
    forceFreshConnection(false)
    forbidReuse(false)
  }

  /// Opens a socket for libcurl (`CURLOPT_OPENSOCKETFUNCTION`). Returns -1 and sets `errno` on failure or denial.
  fileprivate func open(_ address: UnsafeMutablePointer<curl_sockaddr>) -> Int32 {
    switch relayState {
    case .none:
      guard exchange?.mayDial(address) != false else {
        errno = EACCES
        return -1
      }
      let descriptor = sockets.open(address.pointee)
      if descriptor >= 0 { openedDescriptors.append(descriptor) }
      return descriptor
    case .dialed:
      errno = ENOTCONN
      return -1
    case .toDial(let local):
      let descriptor = InProcessListener.openClientSocket()
      guard descriptor >= 0 else { return -1 }
      relayState = .dialed
      // libcurl keeps `address` valid until this callback returns.
      local.withUnsafeBytes { shim_set_local_address(address, $0.baseAddress, UInt32($0.count)) }
      sockets.adoptRelaySocket(descriptor)
      return descriptor
    }
  }
}

private func handle(_ context: UnsafeMutableRawPointer?) -> EasyHandle {
  Unmanaged<EasyHandle>.fromOpaque(context!).takeUnretainedValue()
}

/// The `CURLOPT_HEADERFUNCTION` callback. Returning fewer bytes than were passed in aborts the transfer.
private let headerCallback: shim_bytes_callback = { bytes, size, count, context in
  // The bytes are valid only during this call.
  let line = UnsafeRawBufferPointer(start: bytes, count: size * count)
  let handle = handle(context)
  guard ResponseHeadReader.isEmptyLine(line) else {
    if handle.headReader.append(line) { return size * count }
    handle.exchange?.transfer.fail(.headTooLarge, TransferFailure.headTooLarge)
    return 0
  }
  let shouldContinue =
    handle.exchange?.receive(handle.headReader.finishBlock()) == true && handle.remainingBodyBytes != 0
  return shouldContinue ? size * count : 0
}

private let bodyCallback: shim_bytes_callback = { bytes, size, count, context in
  let handle = handle(context)
  guard handle.deliverWithheldHead() else { return 0 }
  // The bytes are valid only during this call.
  let body = UnsafeRawBufferPointer(start: bytes, count: min(size * count, handle.remainingBodyBytes ?? .max))
  switch handle.exchange?.receive(body: body) {
  case .consumed:
    handle.remainingBodyBytes? -= body.count
    return handle.remainingBodyBytes == 0 ? 0 : size * count
  case .paused: return Int(CURL_WRITEFUNC_PAUSE)
  case .aborted, nil: return 0
  }
}

private let readCallback: shim_bytes_callback = { bytes, size, count, context in
  // The buffer is valid only during this call.
  let buffer = UnsafeMutableRawBufferPointer(start: bytes, count: size * count)
  return handle(context).exchange?.readRequestBody(buffer) ?? Int(CURL_READFUNC_ABORT)
}

private let seekCallback: shim_seek_callback = { context, offset, origin in
  guard origin == SEEK_SET, handle(context).exchange?.rewindBody(to: Int(offset)) == true else {
    return CURL_SEEKFUNC_FAIL
  }
  return CURL_SEEKFUNC_OK
}

private let prerequestCallback: shim_prerequest_callback = { context, peer, _, peerPort, localPort in
  let endpoints = CurlConnection.Endpoints(
    peer: peer.map { String(cString: $0) } ?? "", peerPort: peerPort, localPort: localPort)
  return handle(context).didChooseConnection(endpoints) ? CURL_PREREQFUNC_OK : CURL_PREREQFUNC_ABORT
}

private let logCallback: shim_log_callback = { _, kind, text, size, context in
  // The text is valid only during this call.
  if kind == CURLINFO_TEXT { handle(context).read(log: UnsafeRawBufferPointer(start: text, count: size)) }
  return 0
}

private let openCallback: shim_open_callback = { context, _, address in
  let handle = handle(context)
  let descriptor = handle.open(address!)
  if descriptor < 0 { handle.exchange?.couldNotOpenSocket(errno) }
  return descriptor
}

private let closeCallback: shim_close_callback = { context, descriptor in
  Unmanaged<CurlSockets>.fromOpaque(context!).takeUnretainedValue().close(descriptor)
}
