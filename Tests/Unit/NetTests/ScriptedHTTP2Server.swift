import Certificates
import Loop
import TLS

@testable import Net

/// An HTTP/2 test server whose response frames are chosen by the test. It does not decode headers, so requests are
/// identified by their stream ID. An HTTP/1.1 client gets an empty 200 response.
final class ScriptedHTTP2Server: @unchecked Sendable {
  // Guarded by: the loop's thread.
  let loop: EventLoop
  private(set) var connections: [ScriptedHTTP2Connection] = []
  private(set) var requests = 0
  private let connectionsAreSecure: Bool
  private var listener: TCPListener!
  /// Whether the server responds to a request's HEADERS frame without waiting for its body.
  var isHasty = false
  /// The callback for each request, which receives the stream ID. It runs when the request is complete, unless
  /// `isHasty` is set.
  var response: (ScriptedHTTP2Connection, Int) -> Void = { $0.respond($1) }

  /// - Parameter isOverTLS: whether to use TLS. libcurl multiplexes requests on one connection only over TLS.
  init(_ loop: EventLoop, isOverTLS: Bool = true) throws {
    let identity = try TLSIdentity(pem: TestAuthority().issue().text)
    self.loop = loop
    connectionsAreSecure = isOverTLS
    let context = try isOverTLS ? TLSContext.server(as: identity, protocols: ["h2", "http/1.1"]) : nil
    listener = try TCPListener(loop: loop, address: SocketAddress(ip: "127.0.0.1", port: 0)!) { [unowned self] in
      if let context { $0.startTLS(with: TLSStream(accepting: context)) }
      connections.append(ScriptedHTTP2Connection(self, $0))
    }
  }

  func request(_ method: String = "GET") -> HTTPClientRequest {
    let body = method == "POST" ? HTTPClientRequest.Body.bytes(Array("order".utf8)) : .none
    let scheme = connectionsAreSecure ? "https" : "http"
    var request = HTTPClientRequest("\(scheme)://localhost:\(listener.localAddress.port)/", method: method, body: body)
    request.verifiesTLS = false
    request.version = .http2
    return request
  }

  fileprivate func received(on connection: ScriptedHTTP2Connection, stream: Int) {
    requests += 1
    response(connection, stream)
  }

  func close() {
    listener.close()
    for connection in connections { connection.tcp.close() }
  }
}

final class ScriptedHTTP2Connection: TCPConnectionDelegate, @unchecked Sendable {
  private enum Frame {
    static let data: UInt8 = 0
    static let headers: UInt8 = 1
    static let reset: UInt8 = 3
    static let settings: UInt8 = 4
    static let goAway: UInt8 = 7
  }

  private static let preface = Array("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".utf8)

  // Guarded by: the loop's thread.
  let tcp: TCPConnection
  private unowned let server: ScriptedHTTP2Server
  private var bytes: [UInt8] = []
  private var hasBegun = false
  private(set) var requests = 0
  private(set) var peerHasClosed = false

  fileprivate init(_ server: ScriptedHTTP2Server, _ tcp: TCPConnection) {
    self.server = server
    self.tcp = tcp
    tcp.delegate = self
    tcp.startReading()
  }

  // MARK: Sending frames

  /// - Parameter status: the `:status` field as an index into the HPACK static table: 0x88 is 200, 0x8c is 400.
  func respond(_ stream: Int, _ body: String = "ok", status: UInt8 = 0x88) {
    // 0x0f 0x0d encodes index 28 of the static table, which is the name `content-length`.
    let length = Array(String(body.utf8.count).utf8)
    send(Frame.headers, flags: 4, stream, [status, 0x0f, 0x0d, UInt8(length.count)] + length)
    send(Frame.data, flags: 1, stream, Array(body.utf8))
  }

  func reset(_ stream: Int, error: Int) { send(Frame.reset, stream, Self.number(error)) }

  func goAway(last: Int, error: Int = 0) { send(Frame.goAway, 0, Self.number(last) + Self.number(error)) }

  func send(_ type: UInt8, flags: UInt8 = 0, _ stream: Int = 0, _ payload: [UInt8] = []) {
    tcp.write(Self.number(payload.count).dropFirst() + [type, flags] + Self.number(stream) + payload)
  }

  private static func number(_ value: Int) -> [UInt8] {
    (0..<4).map { UInt8(truncatingIfNeeded: value >> (24 - 8 * $0)) }
  }

  // MARK: Receiving frames

  func connection(_ connection: TCPConnection, received bytes: Span<UInt8>) {
    bytes.withUnsafeBufferPointer { self.bytes.append(contentsOf: $0) }
    if !hasBegun {
      guard self.bytes.count >= Self.preface.count else { return }
      guard self.bytes.starts(with: Self.preface) else {
        return tcp.write(Array("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n".utf8))
      }
      self.bytes.removeFirst(Self.preface.count)
      hasBegun = true
      send(Frame.settings)
    }
    while self.bytes.count >= 9 {
      let head = self.bytes.prefix(9).map(Int.init)
      let length = head[0] << 16 | head[1] << 8 | head[2]
      guard self.bytes.count >= 9 + length else { return }
      self.bytes.removeFirst(9 + length)
      take(UInt8(head[3]), flags: head[4], stream: head[5] << 24 | head[6] << 16 | head[7] << 8 | head[8])
    }
  }

  private func take(_ type: UInt8, flags: Int, stream: Int) {
    let isLast = flags & 1 != 0
    if type == Frame.settings, !isLast { send(Frame.settings, flags: 1) }
    if server.isHasty ? type == Frame.headers : isLast && (type == Frame.headers || type == Frame.data) {
      requests += 1
      server.received(on: self, stream: stream)
    }
  }

  func connectionDrained(_ connection: TCPConnection) {}

  func connection(_ connection: TCPConnection, endedWith error: LoopError?) {
    peerHasClosed = true
    tcp.close()
  }
}
