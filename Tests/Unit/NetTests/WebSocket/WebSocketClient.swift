import Clockwork
import HTTP
import Loop
import Net
import Optimized
import Testing

/// A message or control frame that the client received, without its frame header or close reason.
enum Received: Equatable {
  case text([UInt8])
  case binary([UInt8])
  case ping([UInt8])
  case pong([UInt8])
  case close(WebSocketCloseCode?)

  static func text(_ text: String) -> Received { .text(Array(text.utf8)) }
  static func pong(_ text: String) -> Received { .pong(Array(text.utf8)) }
}

/// A WebSocket test client that sends raw bytes. It replies to Ping and Close frames unless `responds` is false.
final class WebSocketClient: TCPConnectionDelegate, @unchecked Sendable {
  // Guarded by: the loop's thread.
  private let connection: TCPConnection
  private var reader: WebSocketReader
  private(set) var head: [UInt8] = []
  private(set) var received: [Received] = []
  private(set) var isEnded = false
  private(set) var wasReset = false
  var responds = true
  private var waiter: (condition: (WebSocketClient) -> Bool, continuation: UnsafeContinuation<Void, Never>)?

  private init(_ connection: TCPConnection) {
    self.connection = connection
    var limits = WebSocketLimits.standard
    limits.maxFrameBytes = 256 << 20
    limits.maxMessageBytes = 256 << 20
    reader = WebSocketReader(role: .client(maskingKeys: .init(seed: 1)), limits: limits)
    connection.delegate = self
    connection.startReading()
  }

  static let handshake = Array(
    ("GET /socket HTTP/1.1\r\nHost: a\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n"
      + "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n").utf8)

  /// Connects, and sends the handshake followed immediately by `frames`.
  static func open(
    _ address: SocketAddress, _ loop: EventLoop, behind frames: [UInt8] = []
  ) async throws -> WebSocketClient {
    let client = try await withUnsafeThrowingContinuation { continuation in
      TCPConnection.connect(to: address, on: loop, timeout: .seconds(10)) { result in
        continuation.resume(with: result.map { WebSocketClient($0) }.mapError { $0 as any Error })
      }
    }
    client.send(handshake + frames)
    await client.wait { $0.isEnded || $0.hasHead }
    try #require(String(decoding: client.head, as: UTF8.self).hasPrefix("HTTP/1.1 101 "))
    return client
  }

  private var hasHead: Bool { head.suffix(4).elementsEqual("\r\n\r\n".utf8) }

  func send(_ bytes: [UInt8]) { connection.write(bytes) }
  func send(text: String) { send(frame(.text, text)) }
  func stopReading() { connection.pauseReading() }
  func resumeReading() { connection.startReading() }
  var queuedBytes: Int { connection.queuedBytes }
  func disconnect() { connection.close() }
  func reset() { connection.reset() }

  func wait(until condition: @escaping (WebSocketClient) -> Bool) async {
    if condition(self) { return }
    await withUnsafeContinuation { waiter = (condition, $0) }
  }

  /// Waits until `count` events have been received in total or the connection ends, and returns all received events.
  func receive(_ count: Int) async -> [Received] {
    await wait { $0.isEnded || $0.received.count >= count }
    return received
  }

  func end() async { await wait { $0.isEnded } }

  func connection(_ connection: TCPConnection, received bytes: Span<UInt8>) {
    var place = 0
    while !hasHead, place < bytes.count {
      head.append(bytes[place])
      place += 1
    }
    do throws(WebSocketError) {
      while let event = try reader.next(in: bytes, at: &place) { take(event) }
    } catch {
      Issue.record("the server is not understood: \(error)")
    }
    wakeIfMet()
  }

  private func take(_ event: WebSocketEvent) {
    var response: [UInt8] = []
    switch event {
    case .text(let text): received.append(.text(text))
    case .binary(let bytes): received.append(.binary(bytes))
    case .pong(let bytes): received.append(.pong(bytes))
    case .ping(let bytes):
      received.append(.ping(bytes))
      WebSocketWire.appendPong(bytes, maskingKey: 7, to: &response)
    case .close(let close):
      received.append(.close(close.code))
      WebSocketWire.appendClose(close, maskingKey: 7, to: &response)
    }
    if responds, !response.isEmpty { connection.write(response) }
  }

  func connectionDrained(_ connection: TCPConnection) {}

  func connection(_ connection: TCPConnection, endedWith error: LoopError?) {
    isEnded = true
    wasReset = error != nil
    wakeIfMet()
  }

  private func wakeIfMet() {
    guard let (condition, continuation) = waiter, condition(self) else { return }
    waiter = nil
    continuation.resume()
  }
}

enum Opcode: UInt8 {
  case continuation, text, binary
  case close = 8
  case ping, pong
}

/// Builds a frame that may be invalid. `first` is the byte with FIN, the reserved bits and the opcode; `length`
/// overrides the encoded payload length.
func rawFrame(_ first: UInt8, _ payload: [UInt8] = [], isMasked: Bool = true, length: [UInt8]? = nil) -> [UInt8] {
  let mask: UInt8 = isMasked ? 0x80 : 0
  let count = payload.count
  func bytes(_ width: Int) -> [UInt8] { (0..<width).reversed().map { UInt8(count >> (8 * $0) & 0xff) } }
  let shortest = count <= 125 ? [UInt8(count)] : count <= 0xffff ? [126] + bytes(2) : [127] + bytes(8)
  let said = length ?? shortest
  let key: [UInt8] = [0x37, 0xfa, 0x21, 0x3d]
  let head = [first, said[0] | mask] + said.dropFirst()
  return isMasked ? head + key + [UInt8](count: count) { Int(payload[$0] ^ key[$0 & 3]) } : head + payload
}

func frame(_ opcode: Opcode, _ payload: [UInt8] = [], isFinal: Bool = true) -> [UInt8] {
  rawFrame(opcode.rawValue | (isFinal ? 0x80 : 0), payload)
}

func frame(_ opcode: Opcode, _ text: String, isFinal: Bool = true) -> [UInt8] {
  frame(opcode, Array(text.utf8), isFinal: isFinal)
}

func closeFrame(_ code: UInt16, _ reason: String = "") -> [UInt8] {
  frame(.close, [UInt8(code >> 8), UInt8(code & 0xff)] + Array(reason.utf8))
}

/// Runs `body` with a server that upgrades every request to a WebSocket echo, and with the list of those echoes.
func withEchoes(
  limits: HTTPServerLimits = HTTPServerLimits(), _ prepare: @escaping @Sendable (WebSocketEcho) -> Void = { _ in },
  _ body: @escaping @Sendable (HTTPServer, EventLoop, WebSocketEchoes) async throws -> Void
) async throws {
  let echoes = WebSocketEchoes(prepare)
  try await withServer(limits: limits, { echoes.open($0) }) { server, loop in try await body(server, loop, echoes) }
}
