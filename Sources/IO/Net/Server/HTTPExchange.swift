package import HTTP
package import Loop

/// One HTTP request and its response, as seen by an `HTTPHandler`. The handler reads the request body with `readBody`
/// or `collectBody`. It responds either with `respond`, or with `startStream`, `write` and `finish`.
///
/// Guarded by: the thread of the server's event loop, which each entry point asserts.
package final class HTTPExchange: @unchecked Sendable {
  package enum BodyEvent: Sendable {
    case chunk([UInt8])
    case end
    /// The body is incomplete: it is malformed, it timed out, or the client disconnected. The handler may still
    /// respond.
    case failed(HTTPError)
  }

  private enum Body {
    /// The handler has not started to read the body.
    case unread
    case reading((BodyEvent) -> Void)
    case paused((BodyEvent) -> Void)
    case complete
    case failed(HTTPError)
  }

  private enum ResponseState {
    case none
    case streaming(chunked: Bool)
    /// The handler has finished the response, but part of its body is still queued in `backlog` (see below), and is
    /// sent as the client reads.
    case ending(chunked: Bool)
    case complete
  }

  package let request: HTTPRequestHead
  package let loop: EventLoop
  package let peer: SocketAddress
  package let isOverTLS: Bool
  /// The authenticated client. Nil if the server or the route does not require authentication.
  package internal(set) var caller: Caller?
  /// Whether credentials, such as passwords, must be masked when the results of submitted tasks are sent to this
  /// client. True if the client has only the `read` role, the lowest `AccessRole`.
  package var needsRedaction: Bool { caller?.role == .read }
  /// The index of the matched route in `HTTPHandler.routes`, which labels the response in the metrics. Nil if no route
  /// matched.
  package var routeIndex: Int?
  /// Whether the handler continues after the client's EOF, for as long as the client reads. Otherwise, an
  /// EOF aborts an unfinished response at once, as members expect of each other.
  package var outlastsHalfClose = false
  private var connection: HTTPServerConnection?
  private var body = Body.unread
  private var responseState = ResponseState.none
  /// The response body bytes that the handler has written, but that do not yet fit in the connection's write queue.
  private var backlog = ResponseBacklog()
  /// Nil until the response has a backlog or a reservation, which most never have.
  private var share: ResponseBudget.Share?
  /// Whether the client sent `Expect: 100-continue` and has not yet been sent the 100 (Continue) response.
  private(set) var awaitsContinue: Bool
  /// Whether the request body is exempt from the body timeout and may stay idle indefinitely.
  private(set) var bodyMayIdle = false
  /// The number of bytes that this request has charged to the server's memory budget (see `setBufferedBytes`).
  private var reservedBytes = 0
  /// Whether the connection closes after this response.
  private(set) var mustClose = false
  private var abortHandlers: [() -> Void] = []
  private var drainHandlers: [() -> Void] = []

  /// - Parameter isComplete: whether the request has no body, and so is already complete.
  init(_ request: HTTPRequestHead, isComplete: Bool, connection: HTTPServerConnection) {
    self.request = request
    self.connection = connection
    loop = connection.loop
    peer = connection.peer
    isOverTLS = connection.isOverTLS
    awaitsContinue = request.expectsContinue && !isComplete
    if isComplete { body = .complete }
  }

  /// The header fields sent with every response. `nosniff` stops browsers from overriding the declared `Content-Type`.
  static let constantFields: StaticString = "X-Content-Type-Options: nosniff\r\n"

  /// Whether the exchange is still attached to its connection, so that a response can reach the client.
  package var isOpen: Bool { connection != nil }

  /// Calls `handler` once if the connection closes before `finish()` or `respond` is called. If the connection has
  /// already closed in that way, calls `handler` immediately.
  package func onAbort(_ handler: @escaping () -> Void) {
    loop.assertCurrent()
    guard !isFinishedByHandler else { return }
    if connection == nil { handler() } else { abortHandlers.append(handler) }
  }

  // MARK: Request body

  /// Streams the request body to `handler` as it arrives. Call this method at most once.
  ///
  /// - Parameter mayIdle: whether the body is a long-lived stream that may stay idle indefinitely. If false, the body
  ///   timeout applies.
  package func readBody(mayIdle: Bool = false, _ handler: @escaping (BodyEvent) -> Void) {
    loop.assertCurrent()
    switch body {
    case .unread:
      body = .reading(handler)
      bodyMayIdle = mayIdle
      guard let connection else { return fail(Self.clientDisconnected) }
      if awaitsContinue {
        awaitsContinue = false
        connection.write { $0 += HTTPWire.continueResponse }
      }
      connection.resumeReadingBody()
    case .complete: handler(.end)
    case .failed(let error): handler(.failed(error))
    case .reading, .paused: preconditionFailure("the body of \(request.target) is read already")
    }
  }

  /// Stops delivering the body until `resumeBody()` is called. This applies backpressure to the client.
  package func pauseBody() {
    guard case .reading(let handler) = body else { return }
    body = .paused(handler)
    connection?.suspendBodyTimeout()
  }

  package func resumeBody() {
    guard case .paused(let handler) = body else { return }
    body = .reading(handler)
    connection?.resumeReadingBody()
  }

  /// Sets the number of bytes buffered for this request. They count toward the memory budget that all connections
  /// share, and are released when the response ends.
  ///
  /// - Throws: an error with status 503 if the budget would be exceeded. The previous amount then stays charged.
  package func setBufferedBytes(_ bytes: Int) throws(HTTPError) {
    guard let connection, bytes != reservedBytes else { return }
    try connection.reserveMemory(bytes - reservedBytes)
    reservedBytes = bytes
  }

  /// Buffers the whole body. Fails with 413 as soon as its size is known to exceed `limit` bytes.
  package func collectBody(upTo limit: Int, _ completion: @escaping (Result<[UInt8], HTTPError>) -> Void) {
    DecodedBody(self, .identity).collect(upTo: limit, completion)
  }

  // MARK: Response

  /// Makes the response carry `Connection: close`, and the connection close after it. Call this method before
  /// responding.
  package func closeAfterResponse() { mustClose = true }

  /// Waits until the server has memory for `bytes` of this response. Call it before loading them. The reservation lasts
  /// until the response ends, another one is made, or `endReservation()` is called.
  ///
  /// - Parameter completion: receives an error if the wait times out or the client disconnects. It is called
  ///   immediately if the bytes are few, or fit.
  package func reserveResponse(bytes: Int, _ completion: @escaping (Problem?) -> Void) {
    guard bytes > HTTPServerLimits.smallResponseBytes else { return completion(nil) }
    let problem = Problem(HTTPError(status: 503, reason: "Other clients are still reading large responses; retry."))
    guard let share = attachedShare else { return completion(problem) }
    share.reserve(bytes) { [self] isGranted in completion(isGranted && isOpen ? nil : problem) }
  }

  /// Ends the reservation of a stream that has written the bytes. They still count until they are sent.
  package func endReservation() { share?.endReservation() }

  private var attachedShare: ResponseBudget.Share? {
    guard let connection else { return nil }
    if share == nil { share = ResponseBudget.Share(of: connection.responseBudget) }
    return share
  }

  /// Sends a complete response, adding `Content-Length` and `Date`.
  package func respond(status: Int, headers: HTTPHeaders = [:], body: [UInt8] = []) {
    startResponse(status: status, headers: headers, length: body.count)
    if Self.hasBody(status) { write(body) }
    finish()
  }

  /// Starts a response whose body follows by `write` and `finish`, and has exactly `length` bytes.
  package func startResponse(status: Int, headers: HTTPHeaders, length: Int) {
    guard canStartResponse() else { return }
    writeHead(status, headers, Self.hasBody(status) ? .length(length) : .none)
    responseState = .streaming(chunked: false)
  }

  private static func hasBody(_ status: Int) -> Bool { status != 204 && status != 304 }

  package func respond(status: Int = 200, headers: HTTPHeaders = [:], json: [UInt8]) {
    var headers = headers
    headers.add("Content-Type", "application/json")
    respond(status: status, headers: headers, body: json)
  }

  /// Sends a complete JSON response whose body is `parts`, without first copying them into one buffer.
  package func respond(status: Int = 200, headers: HTTPHeaders = [:], json parts: [ArraySlice<UInt8>]) {
    var headers = headers
    headers.add("Content-Type", "application/json")
    startResponse(status: status, headers: headers, length: parts.reduce(0) { $0 + $1.count })
    for part in parts { write(part) }
    finish()
  }

  package func respond(_ problem: Problem, headers: HTTPHeaders = [:]) {
    var headers = headers
    for (name, value) in problem.headers.all { headers.add(name, value) }
    headers.add("Content-Type", "application/problem+json")
    if let seconds = problem.retryAfter { headers.add("Retry-After", String(seconds)) }
    if let allow = problem.allow { headers.add("Allow", allow) }
    if let codings = problem.acceptEncoding { headers.add("Accept-Encoding", codings) }
    respond(status: problem.status, headers: headers, body: problem.json())
  }

  package func respond(_ error: HTTPError) { respond(Problem(error)) }

  /// Starts a response of unknown length. The body is chunked for HTTP/1.1. For HTTP/1.0, closing the connection marks
  /// its end.
  package func startStream(status: Int, headers: HTTPHeaders = [:]) {
    guard canStartResponse() else { return }
    let framing = HTTPFraming.stream(for: request.version)
    if framing == .untilClose {
      mustClose = true
      // A body that ends with the connection looks complete even if it is cut off. nginx, which proxies with HTTP/1.0
      // by default, would pass it on as complete. An aborted stream therefore ends with a TCP reset.
      connection?.resetUnlessFlushed()
    }
    var headers = headers
    // This header disables response buffering in an nginx proxy, which would otherwise hold the stream back until its
    // buffer is full.
    headers["X-Accel-Buffering"] = "no"
    writeHead(status, headers, framing)
    responseState = .streaming(chunked: framing == .chunked)
  }

  /// Sets a timeout for unacknowledged TCP data, so that a streamed response detects a client whose host or network is
  /// down. The timeout also applies to later exchanges on the connection.
  package func limitUnacknowledgedData(to timeout: Duration) { connection?.limitUnacknowledgedData(to: timeout) }

  /// Queues part of a streamed response body. Small writes in one iteration of the event loop are coalesced. A large
  /// write is passed to the connection only as fast as the client reads.
  package func write(_ bytes: ArraySlice<UInt8>) { write(parts: [bytes]) }

  package func write(_ bytes: [UInt8]) { write(bytes[...]) }

  /// Queues several parts of a streamed response body without first copying them into one buffer.
  package func write(parts: [ArraySlice<UInt8>]) {
    loop.assertCurrent()
    let count = parts.reduce(0) { $0 + $1.count }
    guard connection != nil, case .streaming(let isChunked) = responseState, count > 0, !request.methodIs("HEAD") else {
      return
    }
    guard count > ResponseBacklog.maxChunkBytes || !backlog.isEmpty else {
      return writeToConnection(parts, count: count, isChunked)
    }
    for part in parts where !part.isEmpty { backlog.append(part) }
    attachedShare?.setUnsent(backlog.byteCount)
    sendBacklog()
  }

  private func writeToConnection(_ parts: [ArraySlice<UInt8>], count: Int, _ isChunked: Bool) {
    if isChunked { connection?.write { HTTPWire.appendChunkHead(length: count, to: &$0) } }
    connection?.write(slices: isChunked ? parts + [HTTPWire.chunkEnd] : parts)
  }

  private func sendBacklog() {
    switch responseState {
    case .none, .complete: break
    case .streaming(let isChunked): flushBacklog(isChunked)
    case .ending(let isChunked):
      flushBacklog(isChunked)
      if backlog.isEmpty { complete(isChunked) }
    }
  }

  private func flushBacklog(_ isChunked: Bool) {
    while let connection, !connection.isCongested, let chunk = backlog.next() {
      writeToConnection([chunk], count: chunk.count, isChunked)
    }
    if backlog.isEmpty { share?.setUnsent(0) }
  }

  /// Ends a streamed response. Bytes that are still queued are sent first.
  package func finish() {
    loop.assertCurrent()
    guard case .streaming(let isChunked) = responseState else { return }
    if backlog.isEmpty { complete(isChunked) } else { responseState = .ending(chunked: isChunked) }
  }

  private func complete(_ isChunked: Bool) {
    responseState = .complete
    if isChunked, !request.methodIs("HEAD") { connection?.write { HTTPWire.appendLastChunk(to: &$0) } }
    end()
  }

  /// Whether the client is reading more slowly than the response is being written. A streaming writer should then wait
  /// for `onDrain`.
  package var isCongested: Bool { connection.map { $0.isCongested || !backlog.isEmpty } ?? false }

  /// Calls `handler` once, when `isCongested` becomes false or the connection closes. Calls it immediately if
  /// `isCongested` is already false.
  package func onDrain(_ handler: @escaping () -> Void) {
    loop.assertCurrent()
    if isCongested { drainHandlers.append(handler) } else { handler() }
  }

  /// Aborts a response in progress by closing the connection, so that the client can detect the truncation.
  package func abort() {
    loop.assertCurrent()
    guard !isFinishedByHandler else { return }
    connection?.abort()
  }

  /// Responds with 101 (Switching Protocols) and detaches the connection from this exchange.
  ///
  /// - Returns: the connection, or nil if the client has disconnected.
  func switchProtocols(_ headers: HTTPHeaders) -> HTTPServerConnection? {
    precondition(bodyIsComplete, "\(request.target) has a body, which would be taken for the next protocol")
    guard canStartResponse(), let connection else { return nil }
    writeHead(101, headers, .none)
    responseState = .complete
    detachFromConnection()
    return connection
  }

  /// Returns whether a response can be started: none has been started yet, and the client is still connected. If the
  /// client has disconnected, also marks the response as complete.
  private func canStartResponse() -> Bool {
    loop.assertCurrent()
    guard case .none = responseState else {
      assertionFailure("\(request.method) \(request.target) has a response already")
      return false
    }
    if connection == nil { responseState = .complete }
    return connection != nil
  }

  private func writeHead(_ status: Int, _ headers: HTTPHeaders, _ framing: HTTPFraming) {
    guard let connection else { return }
    connection.recordResponse(route: routeIndex, status: status)
    // If the client is still waiting for 100 (Continue), it may or may not send the body after this response. The start
    // of its next request would be ambiguous, so the connection must close.
    if awaitsContinue || !connection.keepsAlive(request) { mustClose = true }
    // The connection also closes if the rest of the request body cannot be discarded: it may stay idle indefinitely, or
    // it is too long.
    if !bodyIsComplete, bodyMayIdle || connection.isTooLongToDiscard(request.framing) { mustClose = true }
    connection.write { output in
      HTTPWire.appendResponseHead(
        status: status, headers: headers, framing: framing, keepsAlive: !mustClose, version: request.version,
        date: connection.date, extraLines: Self.constantFields, to: &output)
    }
  }

  private func end() {
    guard let connection else { return }
    try? setBufferedBytes(0)
    share?.release()
    connection.responseCompleted()
    // The exchange releases its connection once both the response and the request body are complete.
    if bodyIsComplete { detachFromConnection() }
  }

  // MARK: Interface for the connection

  /// Throws if the request comes from a web page of an origin that is not allowed (see `OriginPolicy`).
  func checkOrigin() throws(HTTPError) {
    guard let connection else { return }
    try OriginPolicy.checkOrigin(request, allowedHosts: connection.allowedHosts)
  }

  /// Bytes that can be sent now without changing the response: an interim response, or a leading zero of the next
  /// chunk's size. Nil if the framing allows none, as in HTTP/1.0.
  var probe: [UInt8]? {
    switch responseState {
    case .none where HTTPFraming.stream(for: request.version) == .chunked: HTTPWire.continueResponse
    case .streaming(chunked: true) where !request.methodIs("HEAD"): [UInt8(ascii: "0")]
    default: nil
    }
  }

  /// Whether the response has started but is not complete.
  var isStreaming: Bool {
    switch responseState {
    case .streaming, .ending: true
    case .none, .complete: false
    }
  }
  /// Whether the handler has finished the response, whether or not all of it has left `backlog`.
  var isFinishedByHandler: Bool { isResponseComplete || isEnding }
  /// Whether the handler has finished the response, but part of it is still in `backlog`.
  var isEnding: Bool { if case .ending = responseState { true } else { false } }
  /// The number of response bytes that the handler has written, but that wait in `backlog` for space in the
  /// connection's write queue.
  package var backlogBytes: Int { backlog.byteCount }
  var isResponseComplete: Bool { if case .complete = responseState { true } else { false } }

  /// Whether the request body has been completely received or has failed.
  var bodyIsComplete: Bool {
    switch body {
    case .complete, .failed: true
    case .unread, .reading, .paused: false
    }
  }

  /// Whether the connection should parse more of the request body, either to deliver it to the handler or, once the
  /// response is complete, to discard it.
  var wantsBody: Bool {
    switch body {
    case .unread, .paused: isResponseComplete
    case .reading: true
    case .complete, .failed: false
    }
  }

  func bodyArrived(_ bytes: [UInt8]) {
    if case .reading(let handler) = body, !isFinishedByHandler { handler(.chunk(bytes)) }
  }

  func bodyEnded() {
    let body = self.body
    self.body = .complete
    if case .reading(let handler) = body, !isFinishedByHandler { handler(.end) }
    if isResponseComplete { detachFromConnection() }
  }

  /// Fails the request body. The rest of the input cannot be parsed, so the connection closes after this response.
  func bodyFailed(_ error: HTTPError) {
    mustClose = true
    fail(error)
  }

  /// Sends more of the backlog after the connection's write queue has drained, and calls the `onDrain` handlers if the
  /// congestion is over.
  func drained() {
    sendBacklog()
    guard !isCongested else { return }
    let handlers = drainHandlers
    drainHandlers = []
    for handler in handlers { handler() }
  }

  func connectionEnded() {
    let handlers = isFinishedByHandler ? [] : abortHandlers
    detachFromConnection()
    fail(Self.clientDisconnected)
    for handler in handlers { handler() }
    drained()
  }

  private static let clientDisconnected = HTTPError(status: 400, reason: "The client disconnected.")

  private func fail(_ error: HTTPError) {
    let body = self.body
    switch body {
    case .complete, .failed: return
    case .unread: self.body = .failed(error)
    case .reading(let handler), .paused(let handler):
      self.body = .failed(error)
      if !isFinishedByHandler { handler(.failed(error)) }
    }
  }

  /// Detaches the exchange from its connection and releases its shares of the memory budgets.
  private func detachFromConnection() {
    try? setBufferedBytes(0)
    share?.release()
    connection = nil
    backlog = ResponseBacklog()
    abortHandlers = []
  }
}
