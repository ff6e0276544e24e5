import Clockwork
import Glibc
import Loop

/// A connection of libcurl's with a server or a proxy, as far as libcurl tells of it.
///
/// libcurl shows its transfers and never its connections, but those decide what may be sent once more, and what came
/// without being asked for. One is known again by its two ends.
/// Guarded by: the loop of its client.
final class CurlConnection {
  struct Ends: Hashable {
    let peer: String
    let peerPort: Int32
    let localPort: Int32
  }

  /// By then, a server that closes behind its answers has closed.
  private static let trial: Duration = .milliseconds(60)

  let ends: Ends
  let descriptor: Int32
  private let origin: Origin
  private let loop: EventLoop
  /// Outlives its connections.
  private unowned let sockets: CurlSockets
  private(set) var isOpen = true
  /// HTTP/2: it carries several requests at a time, and its server may say something at any time.
  private var isShared = false
  private(set) var answers = 0
  /// Transfers that libcurl has given to it.
  private var users = 0
  private var restingSince = Instant.distantFuture
  /// When something last came, or had first to be waited for.
  private var heardAt = Instant.distantFuture
  /// A new connection would have come about meanwhile.
  private var patience = Duration.zero
  private var trial: LoopTimer?
  /// The last stream that its server handles, once that has said so.
  private var lastStream = Int.max

  init(_ ends: Ends, _ descriptor: Int32, to origin: Origin, of sockets: CurlSockets) {
    (self.ends, self.descriptor, self.origin, self.sockets) = (ends, descriptor, origin, sockets)
    loop = sockets.loop
  }

  /// Whether it may carry a request of which nothing has been sent.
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

  /// It owes answers, and its server may have vanished. With HTTP/2, whoever gives up leaves it open for others.
  private var isSilent: Bool { users > 0 && loop.now - heardAt >= patience }

  /// The head of an answer has come.
  func answered(isShared: Bool) {
    self.isShared = isShared
    answers += 1
  }

  /// A transfer has left.
  func end() {
    if isSilent, users == 1, isOpen { shutdown(descriptor, Int32(SHUT_RDWR)) }
    users -= 1
    restingSince = loop.now
    // Where nothing is sent but what must not be sent twice, nothing else would show that connections live on.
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

  // MARK: HTTP/1.1 between two requests

  /// That is known once it has answered.
  var speaksHTTP1: Bool { answers > 0 && !isShared }

  /// Whatever comes now is nobody's, or its end.
  var isResting: Bool { isOpen && users == 0 && speaksHTTP1 }

  /// Whether nothing has come since it rests. libcurl would take that for the next answer.
  private func survives() -> Bool {
    var byte: UInt8 = 0
    let count = recv(descriptor, &byte, 1, Int32(MSG_PEEK) | Int32(MSG_DONTWAIT))
    guard count < 0, errno == EAGAIN else { return false }
    origin.keepAlive.survived(loop.now - restingSince)
    return true
  }

  /// Something has come: its server is told that nobody reads it, and libcurl finds it closed.
  func endRest() {
    endTrial()
    origin.keepAlive.ended(after: loop.now - restingSince)
    shutdown(descriptor, Int32(SHUT_RDWR))
  }

  // MARK: HTTP/2

  func takesNoMore(behind stream: Int) { lastStream = min(lastStream, stream) }

  /// Whether its server has surely not begun to handle that request.
  func hasRefused(_ stream: Int) -> Bool { stream > lastStream }
}
