import Clockwork
import Contract
import HTTP
import JSON
import Loop
import Testing

@testable import Ignareo

/// A WebSocket client for a node's `/socket` endpoint. It runs on the node's event loop unless `open` is given another.
final class SocketClient: TCPConnectionDelegate, @unchecked Sendable {
  // Guarded by: the loop's thread.
  private let connection: TCPConnection
  /// The node's OpenAPI description, against which `next` validates each message.
  private let described: DescribedAPI
  private var machine = WebSocketMachine(role: .client(maskingKeys: SplitMix64(seed: 3)), limits: .generous)
  /// The head of the HTTP response to the handshake.
  private var head: [UInt8] = []
  /// Every text message received so far.
  private(set) var texts: [[UInt8]] = []
  private(set) var close: (code: WebSocketCloseCode, reason: String)?
  private(set) var isEnded = false
  /// The number of `texts` that `next` has returned.
  private var consumedCount = 0
  /// Called after each text message is received.
  var onMessage: (() -> Void)?

  private init(_ connection: TCPConnection, _ described: DescribedAPI) {
    self.connection = connection
    self.described = described
    connection.delegate = self
    connection.startReading()
  }

  /// - Parameter origin: the `Origin` header that a browser would send, or nil for a non-browser client.
  static func open(_ node: NodeBench, on loop: EventLoop? = nil, origin: String? = nil) async throws -> SocketClient {
    let loop = loop ?? node.loop
    let authority = try #require(Authority(node.url.dropFirst(7)))
    let address = try #require(SocketAddress(ip: authority.host, port: authority.port))
    let client = try await withUnsafeThrowingContinuation { continuation in
      TCPConnection.connect(to: address, on: loop, timeout: .seconds(10)) { result in
        continuation.resume(with: result.map { SocketClient($0, node.described) }.mapError { $0 as any Error })
      }
    }
    let fields = [
      "GET /socket HTTP/1.1", "Host: \(authority)", "Upgrade: websocket", "Connection: keep-alive, Upgrade",
      "Sec-WebSocket-Version: 13", "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==",
    ]
    let lines = fields + (origin.map { ["Origin: \($0)"] } ?? []) + ["", ""]
    client.connection.write(Array(lines.joined(separator: "\r\n").utf8))
    try await eventually(loop, "the handshake is answered") { client.hasHead || client.isEnded }
    return client
  }

  private var hasHead: Bool { head.suffix(4).elementsEqual("\r\n\r\n".utf8) }
  var status: Int? { Int(String(decoding: head.dropFirst(9).prefix(3), as: UTF8.self)) }

  func say(_ text: String) { connection.write { machine.send(text: text.utf8, output: &$0) } }
  func say(binary: [UInt8]) { connection.write { machine.send(binary: binary, output: &$0) } }
  func end() { connection.write { machine.close(WebSocketClose(code: .normal), output: &$0) } }
  func disconnect() { connection.close() }
  func stopReading() { connection.pauseReading() }
  func resumeReading() { connection.startReading() }
  var queuedBytes: Int { connection.queuedBytes }
  var loop: EventLoop { connection.loop }

  var messages: [JSONValue] { get throws { try texts.map { try JSONValue.parse($0) } } }

  /// Waits for the next unconsumed message, and validates it against the OpenAPI description.
  func next(sourceLocation: SourceLocation = #_sourceLocation) async throws -> JSONValue {
    try await eventually(loop, "a message comes", sourceLocation: sourceLocation) {
      texts.count > consumedCount || isEnded
    }
    try #require(
      texts.count > consumedCount, "the socket ended: \(close.map { "\($0)" } ?? "")", sourceLocation: sourceLocation)
    consumedCount += 1
    #expect(described.faults(of: texts[consumedCount - 1], as: "SocketAnswer") == [], sourceLocation: sourceLocation)
    return try JSONValue.parse(texts[consumedCount - 1])
  }

  /// Returns the next response, skipping task results.
  func nextResponse(sourceLocation: SourceLocation = #_sourceLocation) async throws -> JSONValue {
    while true {
      let message = try await next(sourceLocation: sourceLocation)
      if message["result"] == nil { return message }
    }
  }

  /// Returns the next task result, skipping responses.
  func result(sourceLocation: SourceLocation = #_sourceLocation) async throws -> JSONValue {
    while true {
      if let result = try await next(sourceLocation: sourceLocation)["result"] { return result }
    }
  }

  /// Sends a text message and returns the response.
  func ask(_ text: String, sourceLocation: SourceLocation = #_sourceLocation) async throws -> JSONValue {
    say(text)
    return try await nextResponse(sourceLocation: sourceLocation)
  }

  /// Registers one task and returns its ID.
  func register(_ task: String, sourceLocation: SourceLocation = #_sourceLocation) async throws -> String {
    let response = try await ask("{\"register\":\(task)}", sourceLocation: sourceLocation)
    return try #require(response["registered"]?["id"]?.string, "\(response.text)", sourceLocation: sourceLocation)
  }

  func connection(_ connection: TCPConnection, received bytes: Span<UInt8>) {
    var offset = 0
    while !hasHead, offset < bytes.count {
      head.append(bytes[offset])
      offset += 1
    }
    guard status == 101 else { return }
    var output: [UInt8] = []
    while let event = machine.next(in: bytes, at: &offset, output: &output) {
      switch event {
      case .text(let text):
        texts.append(text)
        onMessage?()
      case .binary: Issue.record("a binary message came")
      case .pong: break
      case .closed(let code, let reason): close = (code, reason)
      }
    }
    if !output.isEmpty { connection.write(output) }
  }

  func connectionDrained(_ connection: TCPConnection) {}
  func connection(_ connection: TCPConnection, endedWith error: LoopError?) { isEnded = true }
}

extension WebSocketLimits {
  /// Limits that are high enough for results of any size.
  fileprivate static var generous: WebSocketLimits {
    var limits = WebSocketLimits()
    limits.maxFrameBytes = 1 << 30
    limits.maxMessageBytes = 1 << 30
    return limits
  }
}
