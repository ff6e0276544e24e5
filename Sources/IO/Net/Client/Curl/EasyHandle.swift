import CCurl
import Glibc
import Loop

/// A libcurl easy handle: one transfer at a time, pooled between transfers.
///
/// libcurl calls back with a pointer to this object, which the client keeps alive until the handle is cleaned up. What
/// the callbacks say is passed on to the transfer that holds the handle.
/// Guarded by: the loop's thread; libcurl is entered nowhere else.
final class EasyHandle: @unchecked Sendable {
  /// Where a transfer dials that serves a `CurlRelay`.
  enum RelayAddress {
    case none
    case toDial([UInt8])
    case dialled
  }

  /// Owned by this object; valid until it goes, or takes another one.
  private(set) var easy: UnsafeMutableRawPointer
  let sockets: CurlSockets
  /// Whom the callbacks serve; nil in the pool.
  var exchange: CurlExchange?
  /// Waits to be added to libcurl's multi handle.
  var isQueued = false
  /// What libcurl was last told to fetch.
  var url = ""
  /// What the handle is set up for; nil: nothing yet.
  var shape: EasyShape?
  /// The header lines libcurl reads while the transfer runs; owned here, freed when they are replaced.
  var headerList: UnsafeMutablePointer<curl_slist>?
  /// Header lines for the proxy alone; owned here, freed when the transfer is over.
  var proxyHeaderList: UnsafeMutablePointer<curl_slist>?
  /// Addresses handed to libcurl's cache; owned here, freed when the transfer is over.
  var addressList: UnsafeMutablePointer<curl_slist>?
  /// The same addresses, for whom they are given back to when libcurl never saw them.
  var names: [String] = []
  var headerLines: [[UInt8]] = []
  var headReader = ResponseHeadReader()
  /// A head that may not be the answer: libcurl may go on to another one.
  var heldHead: HTTPClientResponse.Head?
  private(set) var relayAddress = RelayAddress.none
  private var takesFreshConnection = false
  private var forbidsReuse = false
  private var isListening = false
  /// What the present request has gone out on; nil before libcurl has chosen one.
  private(set) var connection: CurlConnection?
  /// Its number there: HTTP/2.
  var stream = 0
  /// Descriptors that libcurl has opened for it, until it has chosen.
  private var opened: [Int32] = []
  /// Bytes that went out and surely had no effect.
  private var harmlessBytes = 0
  /// How often the transfer was begun anew.
  var restarts = 0
  /// The one that libcurl has chosen was not good enough for it.
  var wantsFreshConnection = false
  /// Bytes that the body still has where libcurl does not know its end; at none, libcurl is told to break off.
  var bodyLeft: Int?
  /// libcurl has ended the transfer with a failure.
  var hasFailed = false
  /// libcurl's words for a failure; owned here.
  private let words = UnsafeMutablePointer<CChar>.allocate(capacity: Int(CURL_ERROR_SIZE))

  init(sockets: CurlSockets) {
    (easy, self.sockets) = (Self.makeEasy(), sockets)
    words[0] = 0
  }

  private static func makeEasy() -> UnsafeMutableRawPointer {
    guard let easy = curl_easy_init() else { fatalError("libcurl has no memory for an easy handle") }
    return easy
  }

  deinit {
    curl_easy_cleanup(easy)
    curl_slist_free_all(headerList)
    curl_slist_free_all(addressList)
    curl_slist_free_all(proxyHeaderList)
    words.deallocate()
  }

  /// Takes another handle from libcurl, which remembers of the old one more than a reset undoes.
  func renew() {
    curl_easy_cleanup(easy)
    easy = Self.makeEasy()
    shape = nil
  }

  /// The object behind a handle that libcurl names.
  static func of(_ easy: UnsafeMutableRawPointer) -> EasyHandle {
    Unmanaged<EasyHandle>.fromOpaque(shim_get_pointer(easy, CURLINFO_PRIVATE)!).takeUnretainedValue()
  }

  /// Bytes of the present request that went out, its head included, and may have had an effect.
  var sentBytes: Int {
    // With HTTP/2, libcurl counts a request that it could not send to its end as nothing.
    max(shim_get_long(easy, CURLINFO_REQUEST_SIZE) - harmlessBytes, stream > 0 ? 1 : 0)
  }

  /// The server has surely not acted upon what it was sent so far.
  func forgetSent() {
    harmlessBytes = shim_get_long(easy, CURLINFO_REQUEST_SIZE)
    stream = 0
  }

  /// What libcurl says of the failure, without a trailing stop; empty when it says nothing.
  var failureText: String { String(cString: words) }

  /// After `curl_easy_reset`: what is the same for every transfer.
  func setUpCallbacks() {
    (takesFreshConnection, forbidsReuse, isListening) = (false, false, false)
    let context = Unmanaged.passUnretained(self).toOpaque()
    shim_set_pointer(easy, CURLOPT_PRIVATE, context)
    shim_set_pointer(easy, CURLOPT_ERRORBUFFER, words)
    shim_on_header(easy, headerCallback, context)
    shim_on_body(easy, bodyCallback, context)
    shim_on_read(easy, readCallback, context)
    shim_on_seek(easy, seekCallback, context)
    shim_on_prerequest(easy, prerequestCallback, context)
    shim_on_log(easy, logCallback, context)
    shim_on_open(easy, openCallback, context)
    // Called when a connection closes, long after this transfer: hence the sockets, which outlive every connection.
    shim_on_close(easy, closeCallback, Unmanaged.passUnretained(sockets).toOpaque())
  }

  func clearFailureText() { words[0] = 0 }

  /// What libcurl takes for a failure may be none: it was told to break off behind the answer's end, or a server of
  /// HTTP/2 has broken the body off that it did not want, behind its answer, which libcurl finds nothing to say about.
  func hasWholeAnswer(_ result: CURLcode) -> Bool {
    bodyLeft == 0 || result == CURLE_HTTP2_STREAM && headReader.isComplete && failureText.isEmpty
  }

  /// libcurl has not gone on from the held head: it is the answer's. Returns whether to go on.
  func passHeldHead() -> Bool {
    guard let head = heldHead else { return true }
    heldHead = nil
    return exchange?.receive(head) ?? false
  }

  // MARK: Connections

  /// libcurl has chosen one. Returns whether the transfer goes on with it.
  fileprivate func choose(_ ends: CurlConnection.Ends) -> Bool {
    guard let exchange else { return false }
    let connection = sockets.connection(ends, among: opened, to: exchange.route.dialled)
    guard exchange.maySendNow(on: connection) else { return false }
    listen(isOn: shape?.version == .http2 || shape?.mayShareConnection == true && connection?.speaksHTTP1 != true)
    // Only now: behind a question, it may be the same.
    leaveConnection()
    connection?.begin(exchange.transfer.request)
    if isListening, shape?.hasBody == true, let connection { sockets.hold(connection.descriptor) }
    (self.connection, opened) = (connection, [])
    return true
  }

  func leaveConnection() {
    connection?.end()
    connection = nil
  }

  /// The connection carries no other request.
  func closeConnectionBehind() { forbidReuse(true) }

  private func forbidReuse(_ isForbidden: Bool) {
    guard isForbidden != forbidsReuse else { return }
    forbidsReuse = isForbidden
    shim_set_long(easy, CURLOPT_FORBID_REUSE, isForbidden ? 1 : 0)
  }

  /// Whether libcurl writes its log, which tells what becomes of a request of HTTP/2. Not while it connects: it would
  /// tell of each piece that TLS sends from then on.
  func listen(isOn: Bool) {
    guard isOn != isListening else { return }
    isListening = isOn
    shim_set_long(easy, CURLOPT_VERBOSE, isOn ? 1 : 0)
  }

  func takeFreshConnection(_ isFresh: Bool) {
    guard isFresh != takesFreshConnection else { return }
    takesFreshConnection = isFresh
    shim_set_long(easy, CURLOPT_FRESH_CONNECT, isFresh ? 1 : 0)
  }

  /// Before each beginning.
  func forgetConnections() {
    leaveConnection()
    forbidReuse(shape?.wantsFreshConnections == true)
    (stream, opened, harmlessBytes, heldHead, bodyLeft) = (0, [], 0, nil, nil)
  }

  // MARK: Relays

  /// The transfer dials a local address once, whatever its URL says; its connection is neither an old one nor kept.
  func relay(through address: [UInt8]) {
    relayAddress = .toDial(address)
    // The relayed bytes are already decrypted, and a literal address needs no lookup.
    url = ""
    shim_set_string(easy, CURLOPT_URL, "http://127.0.0.1/")
    takeFreshConnection(true)
    forbidReuse(true)
  }

  func endRelay() {
    if case .none = relayAddress { return }
    relayAddress = .none
    takeFreshConnection(false)
    forbidReuse(false)
  }

  /// -1 with `errno` where there is none to be had.
  fileprivate func open(_ address: UnsafeMutablePointer<curl_sockaddr>) -> Int32 {
    switch relayAddress {
    case .none:
      guard exchange?.mayDial(address) != false else {
        errno = EACCES
        return -1
      }
      let descriptor = sockets.open(address.pointee)
      if descriptor >= 0 { opened.append(descriptor) }
      return descriptor
    case .dialled:
      errno = ENOTCONN
      return -1
    case .toDial(let local):
      let descriptor = OwnListener.openDialler()
      guard descriptor >= 0 else { return -1 }
      relayAddress = .dialled
      // Guarded by: libcurl, until this callback returns.
      local.withUnsafeBytes { shim_set_local_address(address, $0.baseAddress, UInt32($0.count)) }
      sockets.adopt(descriptor)
      return descriptor
    }
  }
}

private func handle(_ context: UnsafeMutableRawPointer?) -> EasyHandle {
  Unmanaged<EasyHandle>.fromOpaque(context!).takeUnretainedValue()
}

/// Fewer bytes than were handed over end the transfer.
private let headerCallback: shim_bytes_callback = { bytes, size, count, context in
  // The bytes live as long as the call.
  let line = UnsafeRawBufferPointer(start: bytes, count: size * count)
  let handle = handle(context)
  guard ResponseHeadReader.isBlank(line) else {
    if handle.headReader.take(line) { return size * count }
    handle.exchange?.transfer.fail(.headTooLarge, TransferFailure.headTooLarge)
    return 0
  }
  let goesOn = handle.exchange?.receive(handle.headReader.blankLine()) == true && handle.bodyLeft != 0
  return goesOn ? size * count : 0
}

private let bodyCallback: shim_bytes_callback = { bytes, size, count, context in
  let handle = handle(context)
  guard handle.passHeldHead() else { return 0 }
  // The bytes live as long as the call.
  let body = UnsafeRawBufferPointer(start: bytes, count: min(size * count, handle.bodyLeft ?? .max))
  switch handle.exchange?.receive(body: body) {
  case .taken:
    handle.bodyLeft? -= body.count
    return handle.bodyLeft == 0 ? 0 : size * count
  case .paused: return Int(CURL_WRITEFUNC_PAUSE)
  case .refused, nil: return 0
  }
}

private let readCallback: shim_bytes_callback = { bytes, size, count, context in
  // The space lives as long as the call.
  let space = UnsafeMutableRawBufferPointer(start: bytes, count: size * count)
  return handle(context).exchange?.nextBodyBytes(space) ?? Int(CURL_READFUNC_ABORT)
}

private let seekCallback: shim_seek_callback = { context, offset, origin in
  guard origin == SEEK_SET, handle(context).exchange?.rewindBody(to: Int(offset)) == true else {
    return CURL_SEEKFUNC_FAIL
  }
  return CURL_SEEKFUNC_OK
}

private let prerequestCallback: shim_prerequest_callback = { context, peer, _, peerPort, localPort in
  let ends = CurlConnection.Ends(
    peer: peer.map { String(cString: $0) } ?? "", peerPort: peerPort, localPort: localPort)
  return handle(context).choose(ends) ? CURL_PREREQFUNC_OK : CURL_PREREQFUNC_ABORT
}

private let logCallback: shim_log_callback = { _, kind, text, size, context in
  // The text lives as long as the call.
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
