import HTTP
import Loop
import Net

/// A WebSocket delegate that echoes every message and records all other events.
final class WebSocketEcho: WebSocketDelegate, @unchecked Sendable {
  // Guarded by: the loop's thread.
  private(set) var messages: [WebSocketMessage] = []
  private(set) var drains = 0
  private(set) var mustEnd = false
  private(set) var end: (code: WebSocketCloseCode, reason: String)?
  private(set) weak var socket: WebSocketConnection?
  /// If set, this is called for each message instead of echoing it.
  var whenReceived: ((WebSocketConnection, WebSocketMessage) -> Void)?
  /// Whether the socket is closed as soon as a draining server calls `socketShouldClose`.
  var endsOnRequest = true
  var keepsMessages = true

  init(_ socket: WebSocketConnection) { self.socket = socket }

  func socket(_ socket: WebSocketConnection, received message: WebSocketMessage) {
    if keepsMessages { messages.append(message) }
    if let whenReceived { return whenReceived(socket, message) }
    switch message {
    case .text(let text): socket.send(text: text)
    case .binary(let bytes): socket.send(binary: bytes)
    }
  }

  func socketDrained(_ socket: WebSocketConnection) { drains += 1 }

  func socketShouldClose(_ socket: WebSocketConnection) {
    mustEnd = true
    if endsOnRequest { socket.close(.goingAway, reason: "the server stops") }
  }

  func socket(_ socket: WebSocketConnection, endedWith code: WebSocketCloseCode, reason: String) {
    precondition(end == nil, "an end is told once")
    end = (code, reason)
  }
}

/// The echoes that a test's server has opened.
final class WebSocketEchoes: @unchecked Sendable {
  // Guarded by: the loop's thread.
  private(set) var all: [WebSocketEcho] = []
  private let prepare: (WebSocketEcho) -> Void

  init(_ prepare: @escaping (WebSocketEcho) -> Void = { _ in }) { self.prepare = prepare }

  /// Upgrades the exchange to a WebSocket echo, or responds with an error if it is not a valid handshake.
  func open(_ exchange: HTTPExchange) {
    do throws(WebSocketHandshake.Rejection) {
      try exchange.openWebSocket { [self] socket in
        let echo = WebSocketEcho(socket)
        prepare(echo)
        all.append(echo)
        return echo
      }
    } catch {
      exchange.respond(error)
    }
  }
}
