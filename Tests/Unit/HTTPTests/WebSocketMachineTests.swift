import Testing

@testable import HTTP

@Suite("The WebSocket state machine")
struct WebSocketMachineTests {
  /// A client and a server state machine, and the bytes in flight between them.
  private struct Pair {
    var server = WebSocketMachine(role: .server)
    var client = WebSocketMachine(role: clientRole)
    var toServer: [UInt8] = []
    var toClient: [UInt8] = []

    /// Delivers bytes in both directions until none are in flight, and returns the events of each side.
    mutating func settle() -> (server: [WebSocketMachine.Event], client: [WebSocketMachine.Event]) {
      var received: (server: [WebSocketMachine.Event], client: [WebSocketMachine.Event]) = ([], [])
      while !toServer.isEmpty || !toClient.isEmpty {
        var input = toServer
        var place = 0
        toServer = []
        while let event = server.next(in: input.span, at: &place, output: &toClient) { received.server.append(event) }
        input = toClient
        place = 0
        toClient = []
        while let event = client.next(in: input.span, at: &place, output: &toServer) { received.client.append(event) }
      }
      return received
    }
  }

  @Test("messages are delivered in both directions")
  func messages() {
    var pair = Pair()
    let sent = [
      pair.client.send(text: "hi".utf8, output: &pair.toServer),
      pair.client.send(binary: [0, 1], output: &pair.toServer),
      pair.server.send(text: "ho".utf8, output: &pair.toClient),
    ]
    #expect(sent == [true, true, true])
    let received = pair.settle()
    #expect(received.server == [.text(Array("hi".utf8)), .binary([0, 1])])
    #expect(received.client == [.text(Array("ho".utf8))])
  }

  @Test("a client masks each frame with a different key")
  func keys() {
    var pair = Pair()
    var frames: [[UInt8]] = []
    for _ in 0..<3 {
      pair.client.send(text: "same".utf8, output: &pair.toServer)
      frames.append(pair.toServer)
      pair.toServer = []
    }
    #expect(Set(frames).count == 3)
  }

  @Test("a ping gets a pong with the same payload and is not reported to the caller")
  func ping() {
    var pair = Pair()
    pair.server.ping("are you there".utf8, output: &pair.toClient)
    let received = pair.settle()
    #expect(received.client.isEmpty)
    #expect(received.server == [.pong(Array("are you there".utf8))])
  }

  @Test("a close frame is echoed, both sides report it, and later sends fail")
  func close() {
    var pair = Pair()
    pair.server.close(WebSocketClose(code: .goingAway, reason: "draining"), output: &pair.toClient)
    #expect(!pair.server.isOpen)
    let sent = [
      pair.server.send(text: "late".utf8, output: &pair.toClient), pair.server.ping(output: &pair.toClient),
      pair.server.send(binary: [0], output: &pair.toClient),
    ]
    #expect(sent == [false, false, false])
    pair.server.close(WebSocketClose(code: .normal), output: &pair.toClient)
    let received = pair.settle()
    #expect(received.client == [.closed(.goingAway, reason: "draining")])
    #expect(received.server == [.closed(.goingAway, reason: "draining")])
    let isSent = pair.client.send(text: "late".utf8, output: &pair.toServer)
    #expect(!isSent && pair.toServer.isEmpty)
  }

  @Test("while awaiting the peer's close frame, messages are still received and pings still get pongs")
  func closing() {
    var pair = Pair()
    pair.client.send(text: "on its way".utf8, output: &pair.toServer)
    pair.client.ping("p".utf8, output: &pair.toServer)
    pair.server.close(WebSocketClose(code: .normal), output: &pair.toClient)
    pair.toClient = []
    let received = pair.settle()
    #expect(received.server == [.text(Array("on its way".utf8))])
    #expect(received.client == [.pong(Array("p".utf8))])
    #expect(!pair.server.isOpen)
  }

  @Test("both sides may close simultaneously")
  func crossing() {
    var pair = Pair()
    pair.server.close(WebSocketClose(code: .goingAway), output: &pair.toClient)
    pair.client.close(WebSocketClose(code: .normal, reason: "done"), output: &pair.toServer)
    let received = pair.settle()
    #expect(received.server == [.closed(.normal, reason: "done")])
    #expect(received.client == [.closed(.goingAway, reason: "")])
  }

  @Test("an empty close gets an empty close in reply and is reported as 1005")
  func emptyClose() {
    var server = WebSocketMachine(role: .server)
    var place = 0
    var output = [UInt8]()
    let input = frame(.close)
    let event = server.next(in: input.span, at: &place, output: &output)
    #expect(event == .closed(.none, reason: ""))
    #expect(output == [0x88, 0x00])
  }

  @Test("a protocol violation sends one close frame with the reason, and later input is discarded")
  func failure() {
    var server = WebSocketMachine(role: .server)
    var place = 0
    var output = [UInt8]()
    let input = frame(.text, "ok") + frame(.text, [0xff]) + frame(.text, "never read")
    var events: [WebSocketMachine.Event?] = []
    for _ in 0..<3 { events.append(server.next(in: input.span, at: &place, output: &output)) }
    #expect(events == [.text(Array("ok".utf8)), .closed(.invalidText, reason: "text is not valid UTF-8"), nil])
    #expect(place == input.count)
    #expect(
      readFrames(output, role: clientRole)
        == [.event(.close(WebSocketClose(code: .invalidText, reason: "text is not valid UTF-8")))])
  }

  @Test("a close reason that is too long is truncated at a character boundary")
  func longReason() {
    let close = WebSocketClose(code: .normal, reason: String(repeating: "é", count: 100))
    #expect(close.reason == String(repeating: "é", count: 61))
    #expect(readFrames(frame(.close, close.payload)) == [.event(.close(close))])
  }
}
