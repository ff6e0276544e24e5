import HTTP
import Loop
import Net
import Testing

/// Test cases in the categories of the Autobahn test suite, run against a live echo server. Each case is sent in one
/// write and, if it is short, also byte by byte.
@Suite("WebSocket conformance", .timeLimit(.minutes(5)))
struct WebSocketConformanceTests {
  @Test(
    "1: messages with every payload length encoding are echoed, and invalid encodings are rejected",
    arguments: ConformanceCase.framing)
  func framing(_ conformance: ConformanceCase) async throws { try await conformance.check() }

  @Test("2: a ping gets a pong with the same payload, and a pong gets no reply", arguments: ConformanceCase.pings)
  func pings(_ conformance: ConformanceCase) async throws { try await conformance.check() }

  @Test(
    "3: a reserved bit closes the connection, after the preceding valid frames are processed",
    arguments: ConformanceCase.reservedBits)
  func reservedBits(_ conformance: ConformanceCase) async throws { try await conformance.check() }

  @Test("4: a reserved opcode ends the connection", arguments: ConformanceCase.opcodes)
  func opcodes(_ conformance: ConformanceCase) async throws { try await conformance.check() }

  @Test(
    "5: fragments are reassembled, and control frames between them are processed", arguments: ConformanceCase.fragments)
  func fragments(_ conformance: ConformanceCase) async throws { try await conformance.check() }

  @Test("6: text is UTF-8 or the connection ends with 1007", arguments: ConformanceCase.texts)
  func texts(_ conformance: ConformanceCase) async throws { try await conformance.check() }

  @Test(
    "7: a Close frame gets exactly one Close in reply, and later frames are ignored", arguments: ConformanceCase.closes)
  func closes(_ conformance: ConformanceCase) async throws { try await conformance.check() }

  @Test(
    "9: messages up to the limits are echoed, and those over the limits close the connection with 1009",
    arguments: ConformanceCase.limits)
  func limits(_ conformance: ConformanceCase) async throws { try await conformance.check() }

  @Test("10: messages and fragments of mixed sizes are echoed in order", arguments: ConformanceCase.mixed)
  func mixed(_ conformance: ConformanceCase) async throws { try await conformance.check() }

  @Test("an unmasked frame closes the connection with a protocol error")
  func unmasked() async throws {
    let bytes = frame(.text, "one") + rawFrame(0x81, Array("two".utf8), isMasked: false)
    try await ConformanceCase("unmasked", bytes, [.text("one"), .close(.protocolError)]).check()
  }
}

/// The bytes that a client sends after its handshake, and the events that it must receive until the connection ends. If
/// the bytes do not end the connection, a Close frame is appended to them.
struct ConformanceCase: CustomTestStringConvertible, Sendable {
  let testDescription: String
  let sent: [UInt8]
  let received: [Received]

  init(_ name: String, _ sent: [UInt8], _ received: [Received]) {
    testDescription = name
    if case .close = received.last {
      self.sent = sent
      self.received = received
    } else {
      self.sent = sent + closeFrame(1000)
      self.received = received + [.close(.normal)]
    }
  }

  static func broken(_ name: String, _ sent: [UInt8], after received: [Received] = []) -> ConformanceCase {
    ConformanceCase(name, sent, received + [.close(.protocolError)])
  }

  func check() async throws {
    try await withEchoes { [self] server, loop, _ in
      let whole = try await WebSocketClient.open(server.localAddress, loop, behind: sent)
      await whole.end()
      #expect(whole.received == received && !whole.wasReset)
      guard sent.count <= 2000 else { return }
      let trickled = try await WebSocketClient.open(server.localAddress, loop)
      for byte in sent where !trickled.isEnded {
        trickled.send([byte])
        await loop.yield()
      }
      await trickled.end()
      #expect(trickled.received == received && !trickled.wasReset)
      while server.connectionCount > 0 { await loop.yield() }
    }
  }
}
