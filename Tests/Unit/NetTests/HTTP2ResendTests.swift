import HTTP
import Loop
import Testing

@testable import Net

@Suite("Resending HTTP/2 requests")
struct HTTP2ResendTests {
  /// The ways in which a server refuses one or both of two requests, on a connection that has already served one.
  enum Fate: CaseIterable {
    case refused, refusedByFarewell, refusedByFarewellAndEnd, secondRefused, secondRefusedAndEnd, wantsHTTP1

    func meet(_ connection: ScriptedHTTP2Connection, _ streams: [Int]) {
      switch self {
      case .refused: for stream in streams { connection.reset(stream, error: 7) }
      case .wantsHTTP1: for stream in streams { connection.reset(stream, error: 13) }
      case .refusedByFarewell, .refusedByFarewellAndEnd: connection.goAway(last: 1)
      case .secondRefused, .secondRefusedAndEnd:
        connection.goAway(last: streams[0])
        connection.respond(streams[0])
      }
      if self == .refusedByFarewellAndEnd || self == .secondRefusedAndEnd { connection.tcp.closeAfterFlush() }
    }
  }

  @Test("a request that the server refuses without processing it is resent, even a POST")
  func refused() async throws {
    try await withServer { server in
      for fate in Fate.allCases {
        for method in ["GET", "POST"] {
          let outcomes = try await server.outcomes(of: method) { fate.meet($0, $1) }
          #expect(outcomes.map { (try? $0.get())?.status } == [200, 200], "\(fate): \(outcomes)")
        }
      }
    }
  }

  @Test("a request that the server may have processed before it closed is resent only if it is idempotent")
  func lost() async throws {
    try await withServer { server in
      for method in ["GET", "POST"] {
        let outcomes = try await server.outcomes(of: method) { connection, streams in
          connection.goAway(last: streams[1])
          connection.tcp.closeAfterFlush()
        }
        for outcome in outcomes {
          switch outcome {
          case .success: #expect(method == "GET")
          case .failure(let error):
            #expect(method == "POST" && !error.isKnownUnprocessed && error.code == .closed, "\(error)")
          }
        }
      }
    }
  }

  @Test("a POST whose stream is reset with INTERNAL_ERROR is not resent")
  func failedInside() async throws {
    try await withServer { server in
      let outcomes = try await server.outcomes(of: "POST") { connection, streams in
        for stream in streams { connection.reset(stream, error: 2) }
        connection.tcp.closeAfterFlush()
      }
      for outcome in outcomes {
        let error = #expect(throws: HTTPClientError.self) { try outcome.get() }
        #expect(error?.isKnownUnprocessed == false, "\(outcome)")
      }
    }
  }

  @Test("a request that the server keeps refusing fails after a bounded number of attempts and is safe to retry")
  func endlessRefusal() async throws {
    try await withServer { server in
      for farewell in [false, true] {
        let before = server.requests
        server.response = { farewell ? $0.goAway(last: 0, error: 11) : $0.reset($1, error: 7) }
        let client = HTTPClient(loop: server.loop)
        defer { client.close() }
        let error = try await failure(of: server.request("POST"), on: client)
        #expect(error.isKnownUnprocessed && error.code == .closed, "\(error)")
        #expect(server.requests - before > 1 && server.requests - before < 50)
      }
    }
  }

  @Test("a response that arrives before the body is sent is delivered, even if flow control blocks the rest")
  func earlyResponse() async throws {
    try await withServer { server in
      server.isHasty = true
      server.response = { $0.respond($1, "too much", status: 0x8c) }
      let client = HTTPClient(loop: server.loop)
      defer { client.close() }
      var request = server.request("POST")
      // The body is larger than the initial flow-control window, which this server never extends.
      request.body = .bytes([UInt8](repeating: 7, count: 1 << 20))
      let response = try await client.fetch(request)
      #expect(response.status == 400 && response.body == Array("too much".utf8))
    }
  }

  @Test("a 200 followed by RST_STREAM before a required body is sent is an error, and may have taken effect")
  func bodyCutOff() async throws {
    try await withServer { server in
      server.isHasty = true
      server.response = { connection, stream in
        connection.respond(stream)
        connection.reset(stream, error: 0)
      }
      let client = HTTPClient(loop: server.loop)
      defer { client.close() }
      var request = server.request("POST")
      request.body = .bytes([UInt8](repeating: 7, count: 1 << 20))
      request.requiresCompleteUpload = true
      let error = try await failure(of: request, on: client)
      #expect(error.code != .timeout && !error.isKnownUnprocessed, "\(error)")
    }
  }

  @Test("a response followed by RST_STREAM with NO_ERROR succeeds, even if it precedes a small request body")
  func responseBeforeBody() async throws {
    // The server runs on its own event loop, so that it can respond while the client is still sending.
    let serverLoop = try EventLoop.start(name: "server-test")
    defer { serverLoop.stop() }
    let (server, request) = try await serverLoop.spawn {
      let server = try ScriptedHTTP2Server(serverLoop)
      server.isHasty = true
      server.response = { connection, stream in
        connection.respond(stream)
        connection.reset(stream, error: 0)
      }
      return (server, server.request("POST"))
    }.value
    try await withClient { loop, _ in
      // The first request on a connection is sent differently from later ones, so each round uses a new client.
      for _ in 0..<20 {
        let client = HTTPClient(loop: loop)
        defer { client.close() }
        var results: [Result<HTTPClientTiming, HTTPClientError>] = []
        for _ in 0..<30 { client.start(request, onBody: { _ in }) { results.append($0) } }
        try await eventually(loop, "all have ended") { results.count == 30 }
        let lost = results.compactMap { if case .failure(let error) = $0 { error } else { nil } }
        #expect(lost.isEmpty)
      }
    }
    await serverLoop.spawn { server.close() }.value
  }

  @Test("a request uses a new connection when the existing one has stopped responding to its streams")
  func silentConnection() async throws {
    try await withServer { server in
      let client = HTTPClient(loop: server.loop)
      defer { client.close() }
      _ = try await client.fetch(server.request())
      let dead = server.connections[0]
      server.response = { if $0 !== dead { $0.respond($1) } }
      var request = server.request("POST")
      request.connectTimeout = .milliseconds(20)
      client.start(request, onBody: { _ in }, onEnd: { _ in })
      try await eventually(server.loop, "it waits") { server.requests == 2 }
      try await server.loop.sleep(for: .milliseconds(21))
      #expect(try await client.fetch(server.request("POST")).status == 200)
      #expect(server.connections.count == 2)
    }
  }

  private func withServer(_ body: @escaping @Sendable (ScriptedHTTP2Server) async throws -> Void) async throws {
    try await withClient { loop, _ in
      let server = try ScriptedHTTP2Server(loop)
      defer { server.close() }
      try await body(server)
    }
  }
}

extension ScriptedHTTP2Server {
  /// Sends two requests on an established connection and returns their results. `meet` decides how the server reacts
  /// once both have arrived. All other requests get a normal response.
  fileprivate func outcomes(
    of method: String, _ meet: @escaping (ScriptedHTTP2Connection, [Int]) -> Void
  ) async throws -> [Result<HTTPClientResponse.Head, HTTPClientError>] {
    let client = HTTPClient(loop: loop)
    defer { client.close() }
    var first: ScriptedHTTP2Connection?
    var waiting: [Int] = []
    response = { connection, stream in
      if first == nil {
        first = connection
      } else if first === connection {
        waiting.append(stream)
        if waiting.count == 2 { meet(connection, waiting) }
        return
      }
      connection.respond(stream)
    }
    _ = try await client.fetch(request())
    var outcomes: [Result<HTTPClientResponse.Head, HTTPClientError>] = []
    for _ in 0..<2 {
      var head: HTTPClientResponse.Head?
      client.start(request(method), onHead: { head = $0 }, onBody: { _ in }) { result in
        outcomes.append(result.map { _ in head! })
      }
    }
    try await eventually(loop, "both have ended") { outcomes.count == 2 }
    return outcomes
  }
}
