import CCurl
import Clockwork
import Glibc
import HTTP
import Loop

/// One request under way: what has come of it so far, and the way to stop or slow it.
///
/// Guarded by: the loop's thread; each entry from outside asserts it.
package final class HTTPTransfer: @unchecked Sendable {
  enum State {
    /// For its host's addresses, or for a place among its host's connections; nil: not even its host is known.
    case waiting(Origin?)
    case running(Carrier, Origin)
    case ended
  }

  /// What carries a request that has its place.
  enum Carrier {
    case curl(EasyHandle)
    /// The loop's own engine: before there is a connection, and on it.
    case dialling(HTTP1Dial)
    case direct(HTTP1Connection)
    /// Begun by the loop's own engine; libcurl reads the answer.
    case relayed(CurlRelay)
  }

  /// Who is told, until the end.
  enum Owner {
    case nobody
    /// Takes the answer as it comes.
    case callbacks(Callbacks)
    /// Takes the whole answer, whose body is collected, when it has come.
    case awaiting(UnsafeContinuation<Void, Never>)
    case told(Result<HTTPClientTiming, HTTPClientError>)
  }

  /// Where an answer only says how to go on.
  indirect enum Detour {
    case redirect(Redirect.Answer)
    /// The same request, with the proof of a password.
    case password(DigestChallenge)
  }

  struct Callbacks {
    let onHead: (HTTPClientResponse.Head) -> Void
    let onBody: ([UInt8]) -> Void
    let onEnd: (Result<HTTPClientTiming, HTTPClientError>) -> Void
  }

  let client: HTTPClient
  /// Of the present hop: redirects change it. Read member by member: a copy of the whole would count references to each
  /// of its parts, which costs a plain request a twentieth of its time.
  private(set) var request: HTTPClientRequest
  private(set) var mayBeSentTwice: Bool
  var state = State.waiting(nil)
  var owner = Owner.nobody
  /// Why it was broken off while an engine was on the stack; the first reason stays.
  var failure: HTTPClientError?
  /// Its place in the client's list.
  var place = -1
  /// Of the present hop; nil where libcurl alone can dial it.
  var plainHost: PlainHost?

  let startedAt: Instant
  var hopStartedAt: Instant
  var lastActivity: Instant
  var idleTimer: LoopTimer?
  /// Called once, when it first has a place among its host's connections, where somebody wants to know: then its
  /// timeout counts from there, and not from its start.
  package var whenPlaced: (() -> Void)?
  /// Its cancellation is on its way: it is not to take a place that others free by theirs.
  var isUnwanted = false
  /// Told when its body has to wait for room, and when it reads on: that time is not the server's.
  package var whenHeld: ((Bool) -> Void)?
  /// Since when its body waits for room.
  var heldSince: Instant?
  /// When the whole timeout is over; never, where there is none.
  var deadline = Instant.distantFuture
  var redirects = 0
  var permit: (any RequestPermit)?
  var isAdmitted = false
  var isAtGate = false
  var sentAt: Instant?
  var hopOutcome: HopOutcome?
  /// Bytes of the requests of earlier hops, and of this hop's on a kept-alive connection that died or on one that has
  /// handed its answer over.
  var sentBefore = 0

  var head: HTTPClientResponse.Head?
  /// Nobody is shown the present answer: another request follows it.
  var detour: Detour?
  /// Answers to such questions since the last redirect.
  var passwordsTold = 0
  var collected: [UInt8] = []
  /// So much of it counts against the budget of bodies.
  var countedBytes = 0
  /// What it holds of that budget once it has ended.
  var share: BodyShare?
  var bodyBytes = 0

  /// Of the present answer, where its body is packed, and whether something waits in it.
  var decoder: ContentDecoder?
  var holdsRest = false
  var takesAll = false
  /// All that is wanted of the present answer has come; its connection ends with it.
  var hasEnough = false

  /// The value of the present hop's `Cookie` field: the jar's and the request's own.
  private(set) var cookies: [UInt8]?

  var bodyOffset = 0
  /// How often a connection was there for the present hop.
  var timesReadyToSend = 0
  /// What its owner wants.
  private(set) var isPaused = false
  /// What libcurl was told.
  var receivingIsPaused = false
  var sendingIsPaused = false
  /// Whose certificate TLS has failed for.
  var badCertificate: HTTPClientError.Certificate?
  /// Why the process could not open a socket; 0: it could.
  var openErrno: Int32 = 0
  /// Why an address of the present hop was not dialled.
  var dialDenial: String?

  init(_ client: HTTPClient, _ request: consuming HTTPClientRequest) {
    mayBeSentTwice = request.mayBeSentTwice
    (self.client, self.request) = (client, request)
    startedAt = MonotonicClock.now
    hopStartedAt = startedAt
    lastActivity = startedAt
  }

  /// Where it dials, once that is known.
  var origin: Origin? {
    switch state {
    case .waiting(let origin): origin
    case .running(_, let origin): origin
    case .ended: nil
    }
  }

  func goOn(with request: HTTPClientRequest) {
    mayBeSentTwice = request.mayBeSentTwice
    self.request = request
  }

  /// Known once it is settled where it goes.
  var isOverTLS: Bool { plainHost?.isOverTLS ?? request.url.hasPrefix("https:") }

  var cookiePlace: CookiePlace { CookiePlace(url: request.url, host: targetHost, isTLS: isOverTLS) }

  /// Of the server itself, also where a proxy is dialled.
  private var targetHost: String {
    if request.proxy == nil, let origin { return origin.host }
    return (try? URLParts(request.url))?.host ?? ""
  }

  /// Its body is gathered for who awaits it.
  var isCollected: Bool { if case .callbacks = owner { false } else { true } }

  // MARK: For its owner

  /// Ends the transfer: its connection is closed, or its HTTP/2 stream reset. `onEnd` is called with the code
  /// `cancelled` before this returns; from within `onHead` and `onBody`, right after they have returned.
  package func cancel() {
    client.loop.assertCurrent()
    client.fail(self, .cancelled, "cancelled")
  }

  /// No more of the body from here on: the kernel's buffers fill and the server is slowed down. The head may still
  /// come, and so may the end where no body is left.
  package func pause() {
    client.loop.assertCurrent()
    isPaused = true
  }

  package func resume() {
    client.loop.assertCurrent()
    if case .ended = state { return }
    guard isPaused else { return }
    isPaused = false
    lastActivity = client.loop.now
    armIdleTimer()
    client.nesting.afterwards { [self] in
      guard !isPaused else { return }
      if case .running(.direct(let connection), _) = state { return connection.resume(self) }
      guard receivingIsPaused else { return }
      receivingIsPaused = false
      unpause()
    }
  }

  /// libcurl's handle, where one carries the request.
  var handle: EasyHandle? {
    switch state {
    case .running(.curl(let handle), _): handle
    case .running(.relayed(let relay), _): relay.handle
    case .running(.dialling, _), .running(.direct, _), .waiting, .ended: nil
    }
  }

  /// Tells libcurl which directions still pause.
  private func unpause() {
    guard let handle else { return }
    let paused = (receivingIsPaused ? CURLPAUSE_RECV : 0) | (sendingIsPaused ? CURLPAUSE_SEND : 0)
    let result = client.multi.unpause(handle, keeping: paused)
    // What libcurl still held is delivered from within that call, which may end the transfer in any way.
    if result != CURLE_OK, self.handle === handle { client.hopEnded(handle, result) }
  }

  func uploadHasMore() {
    client.loop.assertCurrent()
    client.nesting.afterwards { [self] in
      if case .running(.direct(let connection), _) = state { return connection.sendUpload(of: self) }
      guard sendingIsPaused else { return }
      sendingIsPaused = false
      unpause()
    }
  }

  /// Before each hop.
  func beginHop(at start: Instant) {
    hopStartedAt = start
    let jar = request.cookies?.field(for: cookiePlace)
    cookies = jar == nil && request.headers.isEmpty ? nil : CookieField.value(request.headers, jar: jar)
    (head, detour, bodyBytes, bodyOffset, timesReadyToSend, openErrno) = (nil, nil, 0, 0, 0, 0)
    dialDenial = nil
    (receivingIsPaused, sendingIsPaused, hasEnough, holdsRest, takesAll) = (false, false, false, false, false)
    releaseDecoder()
    if case .upload(let upload) = request.body { upload.transfer = self }
  }
}
