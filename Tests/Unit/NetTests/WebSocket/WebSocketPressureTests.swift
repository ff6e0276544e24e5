import HTTP
import Loop
import Net
import Testing

/// Tests of the backpressure, timeouts and limits that bound the resources used by a slow or silent WebSocket client.
@Suite("Slow WebSockets", .timeLimit(.minutes(2)))
struct WebSocketPressureTests {
  @Test("a client that is closed while a large message is being sent receives that message, then the Close")
  func longBeforeEnd() async throws {
    let text = String(repeating: "0123456789", count: 300_000)
    var limits = HTTPServerLimits()
    limits.maxBufferedBytes = 10_000
    try await withEchoes(limits: limits, { $0.whenReceived = { socket, _ in socket.send(text: text.utf8) } }) {
      server, loop, _ in
      let client = try await WebSocketClient.open(server.localAddress, loop)
      client.send(frame(.text, "go") + frame(.text, String(repeating: "x", count: 50_000)))
      #expect(await client.receive(2) == [.text(text), .close(.tryAgainLater)])
    }
  }

  @Test("while the socket is congested by a slow reader, a ping gets its pong and incoming messages wait")
  func pings() async throws {
    let text = String(repeating: "0123456789", count: 2_000_000)
    try await withEchoes({ $0.whenReceived = { socket, _ in socket.send(text: text.utf8) } }) { server, loop, echoes in
      let client = try await WebSocketClient.open(server.localAddress, loop)
      client.stopReading()
      client.send(text: "go")
      while echoes.all.first?.socket?.isCongested != true { await loop.yield() }
      client.send(frame(.ping, "alive?") + frame(.text, "more"))
      client.send(frame(.ping, "later"))
      client.resumeReading()
      #expect(await client.receive(4) == [.pong("alive?"), .text(text), .pong("later"), .text(text)])
    }
  }

  @Test("a large message is queued and sent in full before later messages and the Close frame")
  func long() async throws {
    let text = String(repeating: "0123456789", count: 300_000)
    try await withEchoes({ echo in
      echo.whenReceived = { socket, _ in
        socket.send(text: text.utf8)
        #expect(socket.isCongested && socket.queuedBytes > text.utf8.count)
        socket.send(text: "behind it".utf8)
        socket.close()
      }
    }) { server, loop, _ in
      let client = try await WebSocketClient.open(server.localAddress, loop)
      client.send(text: "go")
      #expect(await client.receive(3) == [.text(text), .text("behind it"), .close(.normal)])
    }
  }

  private static let large = Array(repeating: UInt8(ascii: "x"), count: 1 << 20)

  @Test("the server stops reading from a client that does not read, and no message is lost when it resumes")
  func congestion() async throws {
    try await withEchoes { server, loop, echoes in
      let client = try await WebSocketClient.open(server.localAddress, loop)
      client.stopReading()
      let count = 40
      let message = frame(.text, Self.large)
      for _ in 0..<count { client.send(message) }
      let echo = echoes.all[0]
      while echo.socket?.isCongested != true { await loop.yield() }
      for _ in 0..<100 { await loop.yield() }
      let receivedCount = echo.messages.count
      #expect(receivedCount < count && client.queuedBytes > 0)
      // The queue exceeds the congestion threshold by at most one echoed message.
      #expect(echo.socket?.queuedBytes ?? .max < 2 * Self.large.count)
      client.resumeReading()
      #expect(await client.receive(count) == Array(repeating: .text(Self.large), count: count))
      #expect(echo.drains > 0 && echo.messages.count == count)
    }
  }

  @Test("a ping flood from a client that does not read its pongs causes backpressure, not unbounded buffering")
  func pingFlood() async throws {
    try await withEchoes { server, loop, echoes in
      let client = try await WebSocketClient.open(server.localAddress, loop)
      client.stopReading()
      let payload = Array(repeating: UInt8(7), count: 125)
      let flood = (0..<10_000).flatMap { _ in frame(.ping, payload) }
      for _ in 0..<8 { client.send(flood) }
      while echoes.all[0].socket?.isCongested != true { await loop.yield() }
      for _ in 0..<100 { await loop.yield() }
      // The kernel's socket buffers may have grown to hold all those pings, so the client sends more until it is
      // blocked.
      var floods = 8
      while client.queuedBytes == 0, floods < 64 {
        client.send(flood)
        floods += 1
        for _ in 0..<100 { await loop.yield() }
      }
      #expect(client.queuedBytes > 0)
      #expect(echoes.all[0].socket?.queuedBytes ?? .max < 1 << 20)
      client.resumeReading()
      #expect(await client.receive(floods * 10_000).count == floods * 10_000)
    }
  }

  @Test("a client that reads none of its queued data is disconnected and reported as 1006")
  func stalled() async throws {
    var limits = HTTPServerLimits()
    limits.webSocket.writeTimeout = .milliseconds(50)
    try await withEchoes(
      limits: limits,
      { echo in
        echo.whenReceived = { socket, _ in for _ in 0..<32 { socket.send(text: Self.large) } }
      }
    ) { server, loop, echoes in
      let client = try await WebSocketClient.open(server.localAddress, loop)
      client.stopReading()
      client.send(text: "much")
      while server.connectionCount > 0 { try await loop.sleep(for: .milliseconds(5)) }
      #expect(echoes.all[0].end?.code == .abnormal && echoes.all[0].end?.reason.contains("read none of") == true)
    }
  }

  @Test("a client that never responds is pinged, then closed with 1008")
  func silent() async throws {
    var limits = HTTPServerLimits()
    limits.webSocket.pingInterval = .milliseconds(20)
    limits.webSocket.pongTimeout = .milliseconds(20)
    try await withEchoes(limits: limits) { server, loop, echoes in
      let client = try await WebSocketClient.open(server.localAddress, loop)
      client.responds = false
      await client.end()
      #expect(client.received == [.ping([]), .close(.policyViolation)])
      #expect(echoes.all[0].end?.code == .abnormal && echoes.all[0].end?.reason.contains("ping") == true)
    }
  }

  @Test("a client that responds to pings stays connected, and is pinged again")
  func responding() async throws {
    var limits = HTTPServerLimits()
    limits.webSocket.pingInterval = .milliseconds(5)
    try await withEchoes(limits: limits) { server, loop, echoes in
      let client = try await WebSocketClient.open(server.localAddress, loop)
      #expect(await client.receive(5) == Array(repeating: .ping([]), count: 5))
      #expect(echoes.all[0].end == nil)
    }
  }

  @Test("a client that stops in the middle of a frame is closed with 1008, like a silent one")
  func halfFrame() async throws {
    var limits = HTTPServerLimits()
    limits.webSocket.pingInterval = .milliseconds(20)
    limits.webSocket.pongTimeout = .milliseconds(20)
    try await withEchoes(limits: limits) { server, loop, echoes in
      let client = try await WebSocketClient.open(server.localAddress, loop)
      client.responds = false
      client.send(Array(frame(.text, "half").dropLast()))
      await client.end()
      #expect(client.received.last == .close(.policyViolation) && echoes.all[0].messages.isEmpty)
    }
  }

  @Test("incomplete messages share one memory limit, and only the socket that exceeds it is closed with 1013")
  func unfinishedMessages() async throws {
    var limits = HTTPServerLimits()
    limits.maxBufferedBytes = 3 << 20
    try await withEchoes(limits: limits) { server, loop, echoes in
      let begun = frame(.text, Self.large, isFinal: false)
      var clients: [WebSocketClient] = []
      for _ in 0..<3 {
        let client = try await WebSocketClient.open(server.localAddress, loop)
        client.send(begun + frame(.ping, "read"))
        _ = await client.receive(1)
        clients.append(client)
      }
      let tooMuch = try await WebSocketClient.open(server.localAddress, loop)
      tooMuch.send(begun)
      await tooMuch.end()
      #expect(tooMuch.received == [.close(.tryAgainLater)] && echoes.all[3].end?.code == .tryAgainLater)
      clients[0].send(frame(.continuation, "end"))
      #expect(await clients[0].receive(2).last == .text(Self.large + Array("end".utf8)))
      let next = try await WebSocketClient.open(server.localAddress, loop)
      next.send(begun + frame(.continuation, ""))
      #expect(await next.receive(1) == [.text(Self.large)])
    }
  }

  @Test("a message that is not completed in time closes its socket with 1008, even if the client sends pongs")
  func endlessMessage() async throws {
    var limits = HTTPServerLimits()
    limits.webSocket.messageTimeout = .milliseconds(50)
    limits.webSocket.pingInterval = .milliseconds(10)
    try await withEchoes(limits: limits) { server, loop, echoes in
      let client = try await WebSocketClient.open(server.localAddress, loop)
      client.send(frame(.text, "half", isFinal: false))
      await client.end()
      #expect(client.received.last == .close(.policyViolation) && echoes.all[0].end?.code == .policyViolation)
      #expect(echoes.all[0].end?.reason.contains("not complete") == true && echoes.all[0].messages.isEmpty)
    }
  }

  @Test("a message counts toward the memory limit until its paused socket is resumed")
  func heldMessage() async throws {
    var limits = HTTPServerLimits()
    limits.maxBufferedBytes = 3 << 20
    let pause: @Sendable (WebSocketEcho) -> Void = { echo in echo.whenReceived = { socket, _ in socket.pause() } }
    try await withEchoes(limits: limits, pause) { server, loop, echoes in
      for number in 0..<3 {
        let client = try await WebSocketClient.open(server.localAddress, loop)
        client.send(frame(.text, Self.large))
        while echoes.all[number].messages.isEmpty { await loop.yield() }
      }
      let tooMuch = try await WebSocketClient.open(server.localAddress, loop)
      tooMuch.send(frame(.text, Self.large))
      await tooMuch.end()
      #expect(tooMuch.received == [.close(.tryAgainLater)])
      for echo in echoes.all { echo.socket?.resume() }
      let next = try await WebSocketClient.open(server.localAddress, loop)
      next.send(frame(.text, Self.large))
      while echoes.all[4].messages.isEmpty { await loop.yield() }
    }
  }
}
