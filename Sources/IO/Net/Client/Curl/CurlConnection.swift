import Clockwork
import Glibc
import Loop

/// `HTTPClient`'s record of one libcurl connection to a server or proxy, inferred from libcurl's callbacks.
///
/// libcurl exposes transfers (single requests with their responses) but not connections. The client needs the state of
/// a connection to decide whether a request may be resent, and to detect unsolicited data. A connection is identified
/// by its peer address, peer port and local port.
final class CurlConnection {
  struct Endpoints: Hashable {
    let peer: String
    let peerPort: Int32
    let localPort: Int32
  }

  /// The duration of a keep-alive trial. A trial finds out whether the server keeps idle connections open: it leaves a
  /// connection idle for this long, and then checks that it is still open. A server without keep-alive is expected to
  /// close the connection within this time.
  private static let trial: Duration = .milliseconds(60)

  let endpoints: Endpoints
  let descriptor: Int32
  /// The client's state for the peer's host and port. Its keep-alive history (`keepAlive`) records how long the peer
  /// has kept idle connections open.
  private let origin: Origin
  private let loop: EventLoop
  /// The socket table, which outlives its connections.
  private unowned let sockets: CurlSockets
  private(set) var isOpen = true
  /// Whether the connection uses HTTP/2, so that it multiplexes requests and the server may send frames at any time.
  private var isMultiplexed = false
  private(set) var responseCount = 0
  /// The number of transfers that libcurl has assigned to this connection.
  private var activeTransferCount = 0
  private var idleSince = Instant.distantFuture
  /// The time of the last socket event. It is also reset when a transfer starts on a connection that has no other
  /// transfers, so that idle time does not count as silence from the server.
  private var lastActivity = Instant.distantFuture
  /// How long the server may send nothing before the connection is presumed dead. It is the connect timeout of the most
  /// recently started request, since a new connection could have been established in that time.
  private var silenceTimeout = Duration.zero
  /// The timer that ends this connection's keep-alive trial; nil if none is in progress.
  private var trial: LoopTimer?
  /// The highest stream ID that the server may have processed, according to its GOAWAY frame. `Int.max` until such a
  /// frame arrives.
  private var lastStreamID = Int.max

  init(_ endpoints: Endpoints, _ descriptor: Int32, to origin: Origin, of sockets: CurlSockets) {
    self.endpoints = endpoints
    self.descriptor = descriptor
    self.origin = origin
    self.sockets = sockets
    loop = sockets.loop
  }

  /// Returns whether the connection is safe to use for `request`, which has not been sent yet. For an idle connection,
  /// this peeks at the socket and updates the origin's keep-alive history (see `checkAlive`).
  func isUsable(_ request: HTTPClientRequest) -> Bool {
    guard isIdle else { return !isUnresponsive }
    guard checkAlive() else { return false }
    return request.isRetryable || origin.keepAlive.isSafeToReuse(after: loop.now - idleSince)
  }

  /// Records that a transfer has started using the connection.
  func transferDidStart(_ request: HTTPClientRequest) {
    endTrial()
    if activeTransferCount == 0 { lastActivity = loop.now }
    silenceTimeout = request.connectTimeout
    activeTransferCount += 1
  }

  func recordActivity() { lastActivity = loop.now }

  /// Whether responses are outstanding and the server has been silent for at least `silenceTimeout`. This check is
  /// needed for HTTP/2: a transfer that times out leaves the connection open, so later transfers would keep using a
  /// dead connection.
  private var isUnresponsive: Bool { activeTransferCount > 0 && loop.now - lastActivity >= silenceTimeout }

  /// Records that a response head has arrived.
  func recordResponse(isMultiplexed: Bool) {
    self.isMultiplexed = isMultiplexed
    responseCount += 1
  }

  /// Records that a transfer has stopped using the connection. An unresponsive connection is shut down when its last
  /// transfer ends, so that libcurl does not reuse it.
  func transferDidEnd() {
    if isUnresponsive, activeTransferCount == 1, isOpen { shutdown(descriptor, Int32(SHUT_RDWR)) }
    activeTransferCount -= 1
    idleSince = loop.now
    // A request that must not be resent reuses a connection only once the origin is known to keep idle connections
    // open. That is normally learned when other requests reuse connections. An origin may get no such requests, so a
    // keep-alive trial tests it directly.
    guard isIdle, !origin.keepAlive.isSafeToReuse(after: .zero), sockets.beginTrial(at: origin) else { return }
    trial = loop.schedule(after: Self.trial) { [unowned self] in
      endTrial()
      _ = checkAlive()
    }
  }

  func markClosed() {
    endTrial()
    isOpen = false
  }

  private func endTrial() {
    guard let trial else { return }
    trial.cancel()
    self.trial = nil
    sockets.endTrial(at: origin)
  }

  // MARK: Idle HTTP/1.1 connections

  /// Whether the connection is known to use HTTP/1.x. The version is unknown until the first response arrives.
  var speaksHTTP1: Bool { responseCount > 0 && !isMultiplexed }

  /// Whether this is an idle HTTP/1.x connection, on which any input is either unsolicited data or EOF.
  var isIdle: Bool { isOpen && activeTransferCount == 0 && speaksHTTP1 }

  /// Returns whether the idle connection is still open and has no pending input. libcurl would mistake such input for
  /// the next response. When the check passes, the idle time is recorded in the origin's keep-alive history.
  private func checkAlive() -> Bool {
    var byte: UInt8 = 0
    let count = recv(descriptor, &byte, 1, Int32(MSG_PEEK) | Int32(MSG_DONTWAIT))
    guard count < 0, errno == EAGAIN else { return false }
    origin.keepAlive.recordStillOpen(loop.now - idleSince)
    return true
  }

  /// Handles EOF or unsolicited data on the idle connection. Records a close by the server in the origin's keep-alive
  /// history, and shuts the socket down, so that both the server and libcurl see it as closed.
  func shutDownIdle() {
    endTrial()
    origin.keepAlive.recordServerClose(after: loop.now - idleSince)
    shutdown(descriptor, Int32(SHUT_RDWR))
  }

  // MARK: HTTP/2

  /// Records the last stream ID of a GOAWAY frame.
  func recordGoAway(lastProcessed stream: Int) { lastStreamID = min(lastStreamID, stream) }

  /// Returns whether a GOAWAY frame guarantees that the server has not processed the stream.
  func hasRefused(_ stream: Int) -> Bool { stream > lastStreamID }
}
