import HTTP
import Loop
import Net
import Testing

@Suite("Closing a WebSocket", .timeLimit(.minutes(2)))
struct WebSocketEndTests {
  @Test("a client's Close is echoed with its code and reported with its reason, and the socket is released")
  func clientCloses() async throws {
    try await withEchoes { server, loop, echoes in
      let client = try await WebSocketClient.open(server.localAddress, loop)
      client.send(text: "last")
      client.send(closeFrame(4321, "enough"))
      await client.end()
      #expect(client.received == [.text("last"), .close(.init(rawValue: 4321))])
      let echo = echoes.all[0]
      #expect(echo.end?.code.rawValue == 4321 && echo.end?.reason == "enough")
      while server.connectionCount > 0 || echo.socket != nil { await loop.yield() }
      #expect(!server.hasUnsentResponses)
    }
  }

  @Test("a Close without a code gets a reply without one, and is reported as 1005")
  func noCode() async throws {
    try await withEchoes { server, loop, echoes in
      let client = try await WebSocketClient.open(server.localAddress, loop)
      client.send(frame(.close))
      await client.end()
      #expect(client.received == [.close(nil)])
      #expect(echoes.all[0].end?.code == WebSocketCloseCode.none)
    }
  }

  @Test("after sending Close, the server waits for the reply and drops further messages in both directions")
  func serverCloses() async throws {
    try await withEchoes({ echo in
      echo.whenReceived = { socket, _ in
        socket.close(.init(rawValue: 3001), reason: "bye")
        socket.send(text: "in vain".utf8)
        socket.close(.normal)
      }
    }) { server, loop, echoes in
      let client = try await WebSocketClient.open(server.localAddress, loop)
      client.responds = false
      client.send(frame(.text, "one") + frame(.text, "two"))
      #expect(await client.receive(1) == [.close(.init(rawValue: 3001))])
      #expect(server.hasUnsentResponses && echoes.all[0].end == nil)
      client.send(frame(.text, "three") + closeFrame(3001))
      await client.end()
      #expect(client.received.count == 1 && echoes.all[0].messages.count == 1)
      #expect(echoes.all[0].end?.code.rawValue == 3001)
    }
  }

  @Test("a socket may be closed as soon as it is open, before anything was read from it")
  func closesAtOnce() async throws {
    let echoes = WebSocketEchoes()
    let handler: @Sendable (HTTPExchange) -> Void = { exchange in
      echoes.open(exchange)
      echoes.all[0].socket?.close(.tryAgainLater)
    }
    try await withServer(handler) { server, loop in
      let client = try await WebSocketClient.open(server.localAddress, loop, behind: frame(.text, "unheard"))
      await client.end()
      #expect(client.received == [.close(.tryAgainLater)] && echoes.all[0].messages.isEmpty)
      while server.connectionCount > 0 { await loop.yield() }
      #expect(echoes.all[0].end?.code == .tryAgainLater)
    }
  }

  @Test("a client that does not reply to a Close is disconnected after the close timeout")
  func noResponse() async throws {
    var limits = HTTPServerLimits()
    limits.webSocket.closeTimeout = .milliseconds(20)
    try await withEchoes(limits: limits, { $0.whenReceived = { socket, _ in socket.close() } }) {
      server, loop, echoes in
      let client = try await WebSocketClient.open(server.localAddress, loop)
      client.responds = false
      client.send(text: "close")
      await client.end()
      #expect(client.received == [.close(.normal)])
      #expect(echoes.all[0].end?.code == .abnormal && echoes.all[0].end?.reason.contains("Close") == true)
      #expect(server.connectionCount == 0)
    }
  }

  @Test("a disconnect without a Close frame is reported as 1006, whether by FIN or by RST", arguments: [true, false])
  func vanishes(_ resets: Bool) async throws {
    try await withEchoes { server, loop, echoes in
      let client = try await WebSocketClient.open(server.localAddress, loop)
      client.send(text: "here")
      _ = await client.receive(1)
      if resets { client.reset() } else { client.disconnect() }
      while echoes.all[0].end == nil { await loop.yield() }
      #expect(echoes.all[0].end?.code == .abnormal && server.connectionCount == 0)
      while echoes.all[0].socket != nil { await loop.yield() }
    }
  }

  @Test("a disconnect is reported even while reading is paused")
  func vanishesUnread() async throws {
    try await withEchoes({ echo in echo.whenReceived = { socket, _ in socket.pause() } }) { server, loop, echoes in
      let client = try await WebSocketClient.open(server.localAddress, loop)
      client.send(frame(.text, "one") + frame(.text, "two"))
      while echoes.all[0].messages.isEmpty { await loop.yield() }
      client.disconnect()
      while echoes.all[0].end == nil { await loop.yield() }
      #expect(echoes.all[0].messages.count == 1 && echoes.all[0].end?.code == .abnormal)
    }
  }

  @Test("a draining server closes its WebSockets with 1001, and has no connections once the clients reply")
  func stops() async throws {
    try await withEchoes { server, loop, echoes in
      let client = try await WebSocketClient.open(server.localAddress, loop)
      server.stopAccepting()
      await client.end()
      #expect(client.received == [.close(.goingAway)])
      while server.connectionCount > 0 || server.hasUnsentResponses { await loop.yield() }
      #expect(echoes.all[0].end?.code == .goingAway)
    }
  }

  @Test("a WebSocket stays usable on a draining server until its delegate closes it")
  func owes() async throws {
    try await withEchoes({ $0.endsOnRequest = false }) { server, loop, echoes in
      let client = try await WebSocketClient.open(server.localAddress, loop)
      server.stopAccepting()
      #expect(echoes.all[0].mustEnd)
      client.send(text: "more")
      #expect(await client.receive(1) == [.text("more")])
      echoes.all[0].socket?.close(.goingAway)
      #expect(server.hasUnsentResponses)
      await client.end()
      while server.connectionCount > 0 { await loop.yield() }
    }
  }

  @Test("a WebSocket that is opened while the server drains is notified immediately")
  func opensWhileStopping() async throws {
    let notes = Notes()
    let echoes = WebSocketEchoes()
    try await withServer({ notes.exchanges.append($0) }) { server, loop in
      let client = try await RawClient.connect(server.localAddress, loop)
      client.send(WebSocketClient.handshake)
      while notes.exchanges.isEmpty { await loop.yield() }
      server.stopAccepting()
      echoes.open(notes.exchanges[0])
      let response = await client.take(endingWith: "the server stops")
      #expect(response.hasPrefix("HTTP/1.1 101 ") && response.hasSuffix("the server stops"))
      client.send(closeFrame(1001))
      while server.connectionCount > 0 { await loop.yield() }
    }
  }

  @Test("closing the server ends its WebSockets immediately and reports 1006")
  func closes() async throws {
    try await withEchoes { server, loop, echoes in
      let client = try await WebSocketClient.open(server.localAddress, loop)
      echoes.all[0].endsOnRequest = false
      server.close()
      #expect(echoes.all[0].end?.code == .abnormal && server.connectionCount == 0)
      await client.end()
      #expect(client.received.isEmpty)
    }
  }
}
