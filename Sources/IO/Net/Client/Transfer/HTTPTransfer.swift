import Clockwork
import HTTP
import Loop
import Messages

/// An `HTTPClient` request in progress. It consists of one or more `Hop`s: the original request, and one for each
/// redirect or authentication retry. The transfer feeds events to `TransferStateMachine` and performs the actions that
/// the state machine returns.
///
/// A hop resolves its host, passes the request's gate (an optional admission control hook, such as a rate limiter),
/// takes a slot (one unit of the limit on requests in flight), gets or dials a connection, and is sent. It is run by
/// one of two engines: the built-in `HTTP1Engine` or libcurl. The transfer's owner is the caller that started it and
/// receives the response.
///
/// Guarded by: the event loop's thread; every entry point from another module asserts this.
package final class HTTPTransfer: ListElement, @unchecked Sendable {
  let client: HTTPClient
  // Swift's runtime exclusivity checks would cost a tenth of a request's CPU time, so they are disabled for properties
  // whose every access is a plain load or store.
  /// The request of the current hop. Access its properties directly: copying the struct retains each of its fields.
  @exclusivity(unchecked) private(set) var request: HTTPClientRequest
  let startedAt = MonotonicClock.now
  @exclusivity(unchecked) private(set) var hop: Hop?
  /// The body of the current response; nil until the response head has arrived.
  @exclusivity(unchecked) private(set) var body: ResponseBody?
  /// The intrusive list link for the queue that the transfer is waiting in. A transfer is in at most one queue at a
  /// time.
  @exclusivity(unchecked) var link = ListLink<HTTPTransfer>()
  /// The transfer's index in the client's array of active transfers.
  @exclusivity(unchecked) var index = -1
  /// The transfer's index in the client's `DeferredTimers`, which holds transfers whose timeout timers are not armed
  /// yet. Negative if the transfer is not in it.
  @exclusivity(unchecked) var deferredIndex = -1

  @exclusivity(unchecked) private var machine: TransferStateMachine
  /// Decides whether a response needs another hop (`isPending`), and builds that hop's request.
  @exclusivity(unchecked) private var followUps = FollowUps()
  @exclusivity(unchecked) private(set) var redirects = RedirectTrail()
  @exclusivity(unchecked) private var owner = TransferOwner.none
  @exclusivity(unchecked) private var observer: (any TransferObserver)?
  /// The head of the final response, that is, the one that causes no redirect or authentication retry.
  @exclusivity(unchecked) private var head: HTTPClientResponse.Head?
  @exclusivity(unchecked) private var failure: HTTPClientError?
  @exclusivity(unchecked) private var timer: (deadline: Instant, handle: LoopTimer)?
  @exclusivity(unchecked) private var isPausedByOwner = false

  init(_ client: HTTPClient, _ request: consuming HTTPClientRequest, observer: (any TransferObserver)? = nil) {
    let clock = TransferClock(timeout: request.timeout, idleTimeout: request.idleTimeout, at: startedAt)
    machine = TransferStateMachine(clock: clock)
    // For a request with an observer or a gate, time spent in the client's queues does not count toward the timeouts.
    if observer != nil || request.gate != nil { machine.excludeQueueTimeFromTimeouts() }
    self.client = client
    self.observer = observer
    self.request = consume request
  }

  // MARK: Called by the owner

  /// The delegate that chooses where the body goes once the final response head has arrived. If set, it overrides the
  /// request's `bodyUse`.
  @exclusivity(unchecked) package var sink: (any BodySink)?

  /// How long after its scheduled `notBefore` time the request was written; nil if it has no such time or has not been
  /// written.
  @exclusivity(unchecked) package private(set) var lateness: Duration?
  /// Whether the observer has refused to let a request start.
  @exclusivity(unchecked) package private(set) var isWithdrawn = false

  /// Whether a redirect was followed. If so, a server may have acted on the request, whatever the final status is.
  package var wasRedirected: Bool { followUps.redirectCount > 0 }

  /// Cancels the transfer, which closes its connection or resets its HTTP/2 stream.
  ///
  /// The owner's `onEnd` callback receives the error code `cancelled`, normally before this method returns. If this
  /// method is called from the owner's `onHead` or `onBody`, `onEnd` runs right after that callback returns.
  package func cancel() {
    client.loop.assertCurrent()
    fail(.cancelled, "cancelled")
  }

  /// Stops delivering the response body, so that TCP flow control slows the server down, and suspends the idle timeout.
  /// While paused, the owner may still receive the head, and a response with an empty body may still complete.
  package func pause() {
    client.loop.assertCurrent()
    isPausedByOwner = true
    machine.clock.pauseIdleTimeout()
  }

  /// Lets the server be silent for any time from now on.
  package func endIdleTimeout() { machine.clock.endIdleTimeout() }

  package func resume() {
    client.loop.assertCurrent()
    guard machine.isActive, exchange(&isPausedByOwner, with: false) else { return }
    machine.clock.resumeIdleTimeout(at: client.loop.now)
    armTimer()
    resumeBody()
  }

  /// Returns the response, or throws the transfer's error. Call it only after the transfer has ended, and only once,
  /// because it moves the body out of the transfer.
  package func takeResponse() throws(HTTPClientError) -> HTTPClientResponse {
    guard case .notified(let outcome) = owner else { preconditionFailure("the transfer has not ended") }
    let timing = try outcome.get()
    guard let head, let body = body.take() else { preconditionFailure("the transfer has no response to take") }
    return body.response(head, timing, redirects: followUps.redirectCount)
  }

  // MARK: Called by the client and its queues

  var isActive: Bool { machine.isActive }
  /// Whether delivery of the body is paused, by the owner or because the memory budget for response bodies is
  /// exhausted.
  var isPaused: Bool { isPausedByOwner || machine.wait == .memory }
  /// Whether the request may be sent on a connection that has already carried another request.
  var mayReuseConnection: Bool { !machine.needsNewConnection }

  /// Whether the request is safe to resend. Equivalent to `request.isRetryable`, but avoids copying the request.
  var isRetryable: Bool {
    HTTPClientRequest.isRetryable(request.method, request.body, isIdempotent: request.isIdempotent)
  }

  /// Starts the transfer. The owner's callbacks are never called from within this call.
  func start(for owner: TransferOwner) {
    self.owner = owner
    guard failure == nil else { return failSoon(.cancelled, "cancelled") }
    if request.method != "GET", let validationError = request.validationError {
      return failSoon(.badRequest, validationError)
    }
    if let source = request.redirectSource {
      redirects.append(earlier: source)
      request.headers[RedirectMark.fieldName] = RedirectMark.foreign
    }
    if !client.deferredTimers.add(self, deadline: machine.clock.deadline) { armTimer() }
    handle(.start)
  }

  /// Continues once the hop has a slot in `ConnectionSlots`, which limits the requests in flight.
  func slotWasGranted() {
    currentHop.stage = .none
    currentHop.hasSlot = true
    handle(.slotGranted)
  }

  /// Returns whether the transfer may proceed. Called before the transfer is given a connection or a dial.
  ///
  /// Returns false if the transfer is already ending. If the observer refuses the start, this cancels the transfer and
  /// returns false too.
  func confirmStart() -> Bool {
    if machine.isActive, observer?.transferMayStart() == false {
      isWithdrawn = true
      failSoon(.cancelled, "cancelled")
    }
    return machine.isActive
  }

  func didStart(_ dial: HTTP1Dial) {
    hop?.stage = .dial(dial)
    handle(.dialStarted)
  }

  func didAcquire(_ connection: HTTP1Connection) {
    hop?.stage = .connection(connection)
    handle(.connectionAssigned)
  }

  /// Records that the transfer is waiting for a file descriptor, a local port or memory.
  func recordBlocked() { handle(.blocked) }

  /// Resumes a response body that the memory budget had paused.
  func unblockBody() {
    handle(.unblocked)
    resumeBody()
  }

  func uploadDataAvailable() {
    client.loop.assertCurrent()
    // `runOrDefer` waits until no engine call is on the stack, because an engine must not be reentered.
    client.reentrancy.runOrDefer { [self] in
      if case .connection(let connection) = hop?.stage { connection.sendUpload(of: self) }
      if case .curl(let exchange) = hop?.stage { exchange.resumeSending() }
    }
  }

  // MARK: Called by the engines

  /// Restarts the idle timeout.
  func recordActivity() { machine.clock.recordActivity(at: client.loop.now) }
  /// Records that a server may have processed the request, so that a later error is not reported as safe to retry.
  func recordTransmission() { machine.recordTransmission() }
  func removeHeader(_ name: String) { request.headers.remove(name) }

  /// Handles the head of a response.
  ///
  /// - Parameters:
  ///   - length: the length of the body on the wire, if the response declares it.
  ///   - isDecoded: whether the engine decompresses the body itself.
  /// - Returns: whether the engine should continue reading.
  func receive(_ head: HTTPClientResponse.Head, length: Int?, isDecoded: Bool = false) -> Bool {
    guard machine.isActive, let hop else { return false }
    recordActivity()
    hop.didReceive(head)
    // Cookies are stored from redirect responses too, which is how login pages usually set them.
    request.cookies?.storeCookies(head.headers, from: hop.route.cookieOrigin(request.url))
    if head.status >= 300 {
      if !redirects.isEmpty, RedirectMark.isRefusal(head) {
        return fail(.forbidden, TargetGuard.denial(ofRedirectToMember: hop.route.target.host))
      }
      followUps.inspect(head, of: request)
      if followUps.isRedirect { redirects.append(hop.serverAddress) }
    }
    let callbacks: TransferOwner.Callbacks? = if case .streaming(let callbacks) = owner { callbacks } else { nil }
    if !followUps.isPending { self.head = head }
    let body = ResponseBody(of: self, destination: bodyDestination(head), stream: callbacks?.onBody)
    self.body = body
    body.begin(head, length: length, isDecoded: isDecoded)
    if machine.isActive, !followUps.isPending { callbacks?.onHead(head) }
    return body.wantsMore
  }

  /// Returns the destination of the response body. The body of a redirect or Digest challenge is discarded. If the
  /// request's `isErrorStatus` classifies the status as an error, only the first bytes of the body are kept.
  private func bodyDestination(_ head: HTTPClientResponse.Head) -> BodyDestination {
    if followUps.isPending { return BodyDestination(.dropped) }
    if request.isErrorStatus?(head.status) == true { return BodyDestination(.prefixOnly) }
    return sink?.bodyDestination(head, of: self) ?? BodyDestination(request.bodyUse)
  }

  /// Ends the transfer or starts its next hop. Called when the response is complete, or the rest of it is not needed.
  func responseDidEnd(_ timing: HTTPClientTiming) {
    guard machine.isActive, let hop else { return }
    guard followUps.isPending else { return end(.success(timing)) }
    let isRedirect = followUps.isRedirect
    do throws(FollowUps.Failure) {
      request = try followUps.next(after: request, secrets: observer?.masks ?? []) ?? request
    } catch {
      machine.recordTransmission()
      fail(error.code, error.message)
      return
    }
    hop.detach(self)
    self.hop = nil
    body = nil
    hop.release(in: client)
    handle(.nextHop(mayHaveBeenProcessed: isRedirect))
  }

  /// Handles a connection that closed before any of the response arrived.
  ///
  /// - Parameter reason: the error message, or nil if the connection closed cleanly.
  func connectionWasLost(wasReused: Bool, reason: String?) {
    let wasSent = hop?.isSent == true
    hop?.stage = .none
    let input = TransferStateMachine.Input.connectionLost(
      wasReused: wasReused, wasSent: wasSent, isIdempotent: request.isRetryable)
    handle(input, lossReason: reason)
  }

  /// Fails the transfer because the server rejected the client certificate. Such a server has not processed the
  /// request.
  func certificateWasRejected(_ message: String) {
    hop?.detach(self)
    fail(.tls, message, certificate: .client)
  }

  func dialDidFail() { hop?.stage = .none }

  /// Hands the response over to libcurl after the HTTP/1.1 engine has sent the request.
  func relayResponse(through relay: CurlRelay) {
    machine.recordTransmission()
    let exchange = CurlExchange(self, currentHop, relay: relay)
    currentHop.stage = .curl(exchange)
    exchange.send()
  }

  /// Handles a server that supports only HTTP/2. This request and later ones to the origin go through libcurl.
  func http1WasRefused() {
    hop?.route.target.requiresHTTP2 = true
    handle(.http1Refused)
  }

  // MARK: State machine actions

  private func handle(_ input: TransferStateMachine.Input, lossReason: String? = nil) {
    let oldWait = machine.wait
    let action = machine.handle(input, at: client.loop.now)
    if machine.wait != oldWait { waitDidChange(from: oldWait) }
    switch action {
    case .none: break
    case .resolve: resolve()
    case .requestAdmission: requestAdmission(currentHop)
    case .requestSlot: requestSlot(currentHop)
    case .requestConnection: requestConnection(currentHop)
    case .requestPermissionToSend: requestPermissionToSend(currentHop)
    case .send: send(currentHop)
    case .fail(.notIdempotent): fail(.closed, TransferFailure.notResent(request.method))
    case .fail(.newConnectionClosed): fail(.closed, TransferFailure.closedBeforeResponse(lossReason))
    }
  }

  private var currentHop: Hop {
    guard let hop else { preconditionFailure("a transfer in the phase \(machine.phase) has no hop") }
    return hop
  }

  private func waitDidChange(from old: RequestWait?) {
    if old != nil, machine.isActive {
      if body == nil, machine.phase != .exchanging { hop?.startedAt = MonotonicClock.now }
      armTimer()
    }
    observer?.transferWaitDidChange(from: old, to: machine.wait)
  }

  private func resolve() {
    let route: Route
    do throws(URLParseError) { route = try client.origins.route(for: &request) } catch {
      return failSoon(.badURL, error.text)
    }
    let hop = Hop(route, at: followUps.redirectCount == 0 ? startedAt : MonotonicClock.now)
    self.hop = hop
    if HostLookup.canUseCachedAddresses(for: route.dialed, group: request.lookupGroup, in: client) {
      return handle(.resolved)
    }
    let lookup = HostLookup(route.dialed, group: request.lookupGroup, in: client) { [self] failure in
      hop.stage = .none
      if let failure { fail(.dns, failure) } else { handle(.resolved) }
    }
    hop.stage = .lookup(lookup)
    handle(.blocked)
  }

  /// Fails the transfer if the SSRF protection denies the hop's addresses. If they are allowed, asks the request's gate
  /// to admit the hop, which may happen later.
  private func requestAdmission(_ hop: Hop) {
    if let denial = client.denial(of: hop.route, for: self) { return failSoon(.forbidden, denial) }
    if !redirects.isEmpty, client.configuration.targetGuard.exempts(hop.route) { removeHeader(RedirectMark.fieldName) }
    request.recordAddresses(of: hop.route)
    hop.enter(request.gate)
    handle(!hop.isGated || hop.admit { self.handle(.admitted) } ? .admitted : .blocked)
  }

  private func requestSlot(_ hop: Hop) {
    guard !client.slots.acquire(hop.route.target.slots, for: self) else { return slotWasGranted() }
    hop.stage = .slotQueue
    handle(.blocked)
  }

  private func requestConnection(_ hop: Hop) {
    if case .upload(let upload) = request.body { upload.transfer = self }
    guard client.configuration.engines == .both, HTTP1Engine.canHandle(self, on: hop.route) else {
      guard confirmStart() else { return }
      client.http1.closeSurplusIdleConnections()
      hop.stage = .curl(CurlExchange(self, hop))
      return handle(.connectionAssigned)
    }
    let pool = client.http1.pool(for: self, on: hop.route)
    hop.stage = .poolQueue(pool)
    pool.acquire(for: self)
    if machine.phase == .awaitingConnection { handle(.blocked) }
  }

  /// Signals `.sendPermitted` to the state machine once the request's `notBefore` time has come and its gate allows it
  /// to be written. Does not block.
  private func requestPermissionToSend(_ hop: Hop) {
    if let time = request.notBefore, time > MonotonicClock.now {
      hop.startTimer = client.loop.schedule(at: time) { self.requestPermissionToSend(hop) }
      return handle(.blocked)
    }
    handle(!hop.isGated || hop.clearToSend { self.handle(.sendPermitted) } ? .sendPermitted : .blocked)
  }

  private func send(_ hop: Hop) {
    if let authorization = request.authorizationProvider {
      guard let header = authorization() else { return failSoon(.cancelled, "cancelled") }
      request.headers["Authorization"] = header
    }
    if let time = request.notBefore.take() { lateness = MonotonicClock.now - time }
    hop.loadCookies(from: request.cookies, for: request.url, adding: request.headers)
    hop.didSend()
    switch hop.stage {
    case .connection(let connection): connection.send(self, hop)
    case .curl(let exchange): exchange.send()
    case .none, .lookup, .slotQueue, .poolQueue, .dial: preconditionFailure("a hop is sent without a connection")
    }
  }

  private func resumeBody() {
    client.reentrancy.runOrDefer { [self] in
      guard !isPaused else { return }
      if case .connection(let connection) = hop?.stage { connection.resume(self) }
      if case .curl(let exchange) = hop?.stage { exchange.resumeReceiving() }
    }
  }

  // MARK: Timeouts

  /// Arms the timeout timer. Does nothing if the transfer is in `DeferredTimers`, has no deadline, or already has a
  /// timer that fires by the deadline.
  ///
  /// Receiving data moves the deadline later, but does not reschedule the timer. Instead, a timer that fires before the
  /// deadline rearms itself.
  func armTimer() {
    guard deferredIndex < 0, let deadline = machine.clock.deadline, deadline < timer?.deadline ?? .distantFuture else {
      return
    }
    timer?.handle.cancel()
    timer = (deadline, client.loop.schedule(at: deadline) { self.timerDidFire() })
  }

  private func timerDidFire() {
    timer = nil
    guard let expiry = machine.clock.expiry(at: client.loop.now) else { return armTimer() }
    let progress = TransferFailure.Progress(
      phase: machine.phase, isSent: hop?.isSent == true, awaitsDelivery: hop?.awaitsDelivery == true,
      status: head?.status, bodyBytes: body?.byteCount ?? 0,
      redirectNumber: followUps.isPending ? followUps.redirectCount + 1 : nil)
    fail(.timeout, TransferFailure.timedOut(expiry, progress))
  }

  // MARK: Ending

  /// Fails the transfer. It ends at once or, if this is called from within an engine's callback, when that engine call
  /// returns. Only the first failure is reported.
  ///
  /// - Returns: false, for engine callbacks that return whether to continue.
  @discardableResult
  func fail(_ code: HTTPClientError.Code, _ message: String, certificate: HTTPClientError.Certificate? = nil) -> Bool {
    if let error = abort(code, message, certificate) { client.reentrancy.runOrDefer { self.end(.failure(error)) } }
    return false
  }

  /// Fails the transfer now, but notifies the owner in a later event loop job. Use this where the owner's callbacks
  /// must not run: inside `start(for:)`, or while a queue is serving its waiters.
  func failSoon(_ code: HTTPClientError.Code, _ message: String) {
    // The request may already be in a write buffer, and the event loop may flush that buffer before the transfer ends.
    // The request therefore counts as sent.
    if machine.phase == .exchanging { machine.recordTransmission() }
    guard let error = abort(code, message, nil) else { return }
    client.loop.execute { self.end(.failure(error)) }
  }

  /// Records the failure, unless an earlier one is recorded, and returns the recorded error. The caller must pass that
  /// error to `end`.
  ///
  /// Returns nil if the transfer has already ended. Also returns nil if it has not started yet; `start(for:)` then ends
  /// it.
  private func abort(
    _ code: HTTPClientError.Code, _ message: String, _ certificate: HTTPClientError.Certificate?
  ) -> HTTPClientError? {
    if machine.isActive {
      let host = hop?.route.description ?? ""
      let subject = host.isEmpty ? request.summary(masking: observer?.masks ?? []) : host
      failure = HTTPClientError(
        code, host: host, "\(subject): \(message)",
        isKnownUnprocessed: !machine.mayHaveBeenProcessed && hop?.isSent != true, certificate: certificate,
        response: head.map { HTTPClientError.Response(status: $0.status, url: $0.url) })
      handle(.abort)
    }
    if case .none = owner { return nil }
    return machine.phase == .ended ? nil : failure
  }

  private func end(_ outcome: TransferOwner.Outcome) {
    guard machine.phase != .ended else { return }
    handle(.end)
    observer = nil
    sink = nil
    timer.take()?.handle.cancel()
    client.deferredTimers.remove(self)
    let hop = hop.take()
    hop?.detach(self)
    body?.close()
    if failure != nil { body = nil }
    client.remove(self, failure: failure?.code)
    hop?.release(in: client, failure: failure?.code)
    exchange(&owner, with: .notified(outcome)).notify(outcome)
  }
}
