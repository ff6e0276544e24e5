import Clockwork
import Glibc
import Loop

/// The client's record of one libcurl connection to a server or proxy, inferred from libcurl's callbacks.
///
/// libcurl exposes transfers but not connections. The client needs the state of a connection to decide whether a
/// request may be resent, and to detect unsolicited data. A connection is identified by its peer address and its two
/// ports.
///
/// Guarded by: the event loop of its client.
final class CurlConnection {
  struct Ends: Hashable {
    let peer: String
    let peerPort: Int32
    let localPort: Int32
  }

  /// How long a keep-alive trial leaves a connection idle. A server that closes the connection after each response has
  /// done so by then.
  private static let trial: Duration = .milliseconds(60)

  let ends: Ends
  let descriptor: Int32
  private let origin: Origin
  private let loop: EventLoop
  /// The socket table, which outlives its connections.
  private unowned let sockets: CurlSockets
  private(set) var isOpen = true
  /// Whether the connection uses HTTP/2, so that it multiplexes requests and the server may send frames at any time.
  private var isShared = false
  private(set) var answers = 0
  /// The number of transfers that libcurl has assigned to this connection.
  private var users = 0
  private var restingSince = Instant.distantFuture
  /// The time of the last socket event, or the time at which the idle connection got a request, whichever is later.
  private var heardAt = Instant.distantFuture
  /// How long the connection may stay silent: the connect timeout, within which a new connection could be established.
  private var patience = Duration.zero
  private var trial: LoopTimer?
  /// The last stream ID that the server will process, according to its GOAWAY frame.
  private var lastStream = Int.max

  init(_ ends: Ends, _ descriptor: Int32, to origin: Origin, of sockets: CurlSockets) {
    (self.ends, self.descriptor, self.origin, self.sockets) = (ends, descriptor, origin, sockets)
    loop = sockets.loop
  }

  /// Returns whether the connection is safe to use for a request that has not been sent yet.
  func mayCarry(_ request: HTTPClientRequest) -> Bool {
    guard isResting else { return !isSilent }
    guard survives() else { return false }
    return request.mayBeSentTwice || origin.keepAlive.isSafe(after: loop.now - restingSince)
  }

  func begin(_ request: HTTPClientRequest) {
    endTrial()
    if users == 0 { heardAt = loop.now }
    patience = request.connectTimeout
    users += 1
  }

  func heard() { heardAt = loop.now }

  /// Whether responses are outstanding and the server has been silent for so long that it may be gone. With HTTP/2, a
  /// transfer that times out leaves the connection open for others, so a dead one must be detected here.
  private var isSilent: Bool { users > 0 && loop.now - heardAt >= patience }

  /// Records that a response head has arrived.
  func answered(isShared: Bool) {
    self.isShared = isShared
    answers += 1
  }

  /// Records that a transfer has stopped using the connection.
  func end() {
    if isSilent, users == 1, isOpen { shutdown(descriptor, Int32(SHUT_RDWR)) }
    users -= 1
    restingSince = loop.now
    // A trial leaves the connection idle briefly and checks that it is still open. If all requests to the origin are
    // non-idempotent, nothing else would show that the server keeps connections alive.
    guard isResting, !origin.keepAlive.isSafe(after: .zero), sockets.beginTrial(at: origin) else { return }
    trial = loop.schedule(after: Self.trial) { [unowned self] in
      endTrial()
      _ = survives()
    }
  }

  func closed() {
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

  /// Whether the connection is known to use HTTP/1.x, which requires a first response.
  var speaksHTTP1: Bool { answers > 0 && !isShared }

  /// Whether this is an idle HTTP/1.x connection, on which any input is either unsolicited data or EOF.
  var isResting: Bool { isOpen && users == 0 && speaksHTTP1 }

  /// Returns whether the idle connection is still open and has no pending input, which libcurl would mistake for the
  /// next response. If so, records the idle time in the origin's keep-alive history.
  private func survives() -> Bool {
    var byte: UInt8 = 0
    let count = recv(descriptor, &byte, 1, Int32(MSG_PEEK) | Int32(MSG_DONTWAIT))
    guard count < 0, errno == EAGAIN else { return false }
    origin.keepAlive.survived(loop.now - restingSince)
    return true
  }

  /// Handles EOF or unsolicited data on the idle connection. It shuts the socket down, so that both the server and
  /// libcurl see it as closed.
  func endRest() {
    endTrial()
    origin.keepAlive.ended(after: loop.now - restingSince)
    shutdown(descriptor, Int32(SHUT_RDWR))
  }

  // MARK: HTTP/2

  /// Records the last stream ID of a GOAWAY frame.
  func takesNoMore(behind stream: Int) { lastStream = min(lastStream, stream) }

  /// Returns whether a GOAWAY frame guarantees that the server has not processed the stream.
  func hasRefused(_ stream: Int) -> Bool { stream > lastStream }
}
