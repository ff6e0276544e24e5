import Clockwork
import HTTP
import Loop
import Testing

@testable import Net

/// Tests of the client's internals: which engine runs a request, and how the HTTP/1.1 engine relays a response to
/// libcurl.
@Suite("HTTP client engines")
struct ClientEngineTests {
  @Test(
    "both engines send the same bytes for the same request",
    arguments: [
      HTTPClientRequest("/"), HTTPClientRequest(""), HTTPClientRequest("?q=1&r=%20"),
      HTTPClientRequest("/a/b.c?x={y}|z^`[]"), HTTPClientRequest("/%2e%2e/x;y=1,2@3:4!$'()*~"),
      HTTPClientRequest("/", method: "POST"), HTTPClientRequest("/", method: "PUT", body: .bytes([1, 2, 3])),
      HTTPClientRequest("/", method: "PATCH"), HTTPClientRequest("/", method: "DELETE"),
      HTTPClientRequest("/", method: "DELETE", body: .bytes([])), HTTPClientRequest("/", method: "HEAD"),
      HTTPClientRequest("/", method: "OPTIONS"), HTTPClientRequest("/", method: "PURGE"),
      HTTPClientRequest("/", method: "GET", body: .bytes(Array("body".utf8))),
      HTTPClientRequest(
        "/", method: "POST", headers: ["Content-Type": "a/b", "X-One": "1", "x-one": "2", "X-Empty": ""],
        body: .bytes([UInt8](repeating: 65, count: 100_000))),
      HTTPClientRequest("/", headers: ["User-Agent": "mine", "Accept": "a/b", "Authorization": "Bearer x"]),
      HTTPClientRequest("/", headers: ["Cookie": "a=b; c=d", "Range": "bytes=0-9", "Referer": "http://x/"]),
      HTTPClientRequest("/", headers: ["Content-Length": "7", "Transfer-Encoding": "chunked", "X": "y"]),
      HTTPClientRequest("/", headers: ["X-One": "1", "Host": "shop.example", "TE": "trailers"]),
      HTTPClientRequest("/", headers: ["If-None-Match": "\"é\"", "Accept-Language": "de, en;q=0.5"]),
    ], [false, true])
  func sameBytes(_ request: HTTPClientRequest, acceptsCompression: Bool) async throws {
    var seen: [Engines: [UInt8]] = [:]
    for engines in Engines.allCases {
      seen[engines] = try await bytes(of: request, acceptsCompression, engines)
    }
    #expect(seen[.both] == seen[.libcurl] && seen[.both]?.isEmpty == false)
  }

  /// Returns the bytes that a server receives for `request`, without the parts that are expected to differ between
  /// engines: the server's address and `Accept-Encoding`.
  private func bytes(
    of request: HTTPClientRequest, _ acceptsCompression: Bool, _ engines: Engines
  ) async throws -> [UInt8] {
    let ears = Ears()
    try await withClient(engines) { loop, client in
      let listener = try ears.listen(on: loop)
      defer { listener.close() }
      var request = request
      let authority = "127.0.0.1:\(listener.localAddress.port)"
      request.url = "http://\(authority)" + request.url
      request.acceptsCompression = acceptsCompression
      _ = try await client.fetch(request)
      #expect(client.own.opened == (engines == .both ? 1 : 0))
      ears.forget(authority)
      // libcurl advertises every content coding that it supports, so this header differs between the engines.
      ears.forget("Accept-Encoding: gzip, deflate")
      ears.forget("Accept-Encoding: deflate, gzip, br, zstd")
    }
    return ears.bytes
  }

  @Test("a session's cookies are handled without starting libcurl")
  func cookies() async throws {
    try await withClient { loop, client in
      let server = try ScriptedServer(loop) { connection, request in
        connection.send(headers: request.target == "/login" ? "Set-Cookie: id=1; Path=/\r\n" : "", body: "x")
      }
      defer { server.close() }
      let jar = CookieJar()
      for (path, jar) in [("/login", jar), ("/plain", nil), ("/mine", jar), ("/login", CookieJar())] {
        var request = HTTPClientRequest(server.url(path))
        request.cookies = jar
        #expect(try await client.fetch(request).status == 200)
      }
      #expect(server.requests.map { $0.header("cookie") } == [nil, nil, "id=1", nil])
      #expect(server.connections.count == 1 && !client.curl.isStarted)
    }
  }

  /// More header fields than the HTTP/1.1 engine accepts, so that it relays the response to libcurl.
  private static let manyFields = String(repeating: "X: y\r\n", count: 1100)

  /// Returns a request that accepts only Brotli, which makes the client send it with libcurl.
  private func libcurls(_ url: String) -> HTTPClientRequest {
    var request = HTTPClientRequest(url, headers: ["Accept-Encoding": "br"])
    request.acceptsCompression = true
    return request
  }

  @Test("a response that is relayed to libcurl does not use a connection that libcurl keeps alive")
  func keptConnection() async throws {
    try await withClient { loop, client in
      let server = try ScriptedServer(loop) { connection, request in
        connection.send(headers: request.target == "/login" ? Self.manyFields : "", body: request.target)
      }
      defer { server.close() }
      _ = try await client.fetch(libcurls(server.url("/kept")))
      #expect(client.own.opened == 0 && client.connectionCounts.open == 1)
      let request = HTTPClientRequest(server.url("/login"), method: "POST", body: .bytes([1]))
      #expect(try await client.fetch(request).body == Array("/login".utf8))
      #expect(server.requests.map(\.target) == ["/kept", "/login"] && client.own.opened == 1)
    }
  }

  @Test("a request whose response is relayed is sent once, even if libcurl has an idle connection to the server")
  func withIdleConnections() async throws {
    try await withClient { loop, client in
      let server = try ScriptedServer(loop) { connection, request in
        connection.send(headers: request.method == "POST" ? Self.manyFields : "", body: "x")
      }
      defer { server.close() }
      var libcurls = libcurls(server.url("/warm"))
      _ = try await client.fetch(libcurls)
      #expect(client.own.opened == 0 && client.connectionCounts.open == 1)
      // This request has different options from the previous one, so libcurl's handle is reconfigured.
      _ = try await client.fetch(HTTPClientRequest(server.url("/login"), method: "POST"))
      #expect(client.own.opened == 1)
      // libcurl must not reuse the relay connection afterwards as if it led to the server.
      libcurls.method = "PUT"
      _ = try await client.fetch(libcurls)
      #expect(server.requests.map(\.target) == ["/warm", "/login", "/warm"] && server.connections.count == 2)
    }
  }

  @Test("a cookie that a redirect sets is stored and sent on the next hop")
  func redirectWithCookie() async throws {
    try await withClient { loop, client in
      let server = try ScriptedServer(loop) { connection, request in
        guard request.target == "/" else { return connection.send(body: request.header("cookie") ?? "none") }
        connection.send(status: "302 Go", headers: "Location: /in\r\nSet-Cookie: id=7\r\n", body: "gone")
      }
      defer { server.close() }
      var request = HTTPClientRequest(server.url())
      request.cookies = CookieJar()
      #expect(try await client.fetch(request).body == Array("id=7".utf8))
      #expect(server.requests.map(\.target) == ["/", "/in"])
    }
  }

  private static let gzip: [UInt8] = [
    0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 3, 0xcb, 0x48, 0xcd, 0xc9, 0xc9, 0x07, 0, 0x86, 0xa6, 0x10, 0x36, 5, 0, 0, 0,
  ]

  @Test(
    "a gzip response is decompressed with any framing and any read size, and is requested only once",
    arguments: ["length", "chunked", "close"], [1, 7, 1000])
  func compression(framing: String, pieceBytes: Int) async throws {
    try await withClient { loop, client in
      let server = try ScriptedServer(loop) { connection, request in
        guard request.method != "HEAD" else {
          return connection.send("HTTP/1.1 200 OK\r\nContent-Encoding: gzip\r\nContent-Length: 25\r\n\r\n")
        }
        Self.send(Self.respond(framing), in: pieceBytes, on: connection, closes: framing == "close")
      }
      defer { server.close() }
      var request = HTTPClientRequest(server.url())
      request.acceptsCompression = true
      let response = try await client.fetch(request)
      #expect(response.body == Array("hello".utf8) && client.own.opened == 1)
      #expect(client.own.open == (framing == "close" ? 0 : 1))
      #expect(response.timing.firstByte <= response.timing.total && response.timing.connect > .zero)
      request.method = "HEAD"
      #expect(try await client.fetch(request).body.isEmpty)
      #expect(server.requests.map(\.method) == ["GET", "HEAD"])
    }
  }

  private static func respond(_ framing: String) -> [UInt8] {
    let head = "HTTP/1.1 200 OK\r\nContent-Encoding: gzip\r\n"
    switch framing {
    case "length": return Array("\(head)Content-Length: \(gzip.count)\r\n\r\n".utf8) + gzip
    case "chunked":
      return Array("\(head)Transfer-Encoding: chunked\r\n\r\n19\r\n".utf8) + gzip + Array("\r\n0\r\n\r\n".utf8)
    default: return Array("\(head)\r\n".utf8) + gzip
    }
  }

  private static func send(_ bytes: [UInt8], in pieceBytes: Int, on connection: ScriptedConnection, closes: Bool) {
    var rest = bytes[...]
    func sendNext() {
      connection.tcp.write(Array(rest.prefix(pieceBytes)))
      rest = rest.dropFirst(pieceBytes)
      if rest.isEmpty {
        if closes { connection.tcp.closeAfterFlush() }
      } else {
        connection.tcp.loop.execute(Later(sendNext).run)
      }
    }
    sendNext()
  }

  /// A closure wrapper that can be passed as `@Sendable`. Guarded by: the loop's thread, which creates and runs it.
  private final class Later: @unchecked Sendable {
    private let work: () -> Void
    init(_ work: @escaping () -> Void) { self.work = work }
    @Sendable func run() { work() }
  }

  @Test("the body size limit applies to a response relayed to libcurl, and exceeding it closes the connection")
  func relayedLimit() async throws {
    try await withClient { loop, client in
      let server = try ScriptedServer(loop) { connection, _ in
        connection.send("HTTP/1.1 200 OK\r\n\(Self.manyFields)\r\n")
        connection.tcp.write([UInt8](repeating: 1, count: 32 << 20))
      }
      defer { server.close() }
      var request = HTTPClientRequest(server.url())
      request.maxBodyBytes = 1000
      #expect(try await failure(of: request, on: client).code == .tooLarge)
      try await eventually(loop, "the server sees the close") { server.connections[0].peerHasClosed }
      #expect(client.own.opened == 1 && client.connectionCounts.open == 0)
    }
  }

  @Test("a response relayed to libcurl fails with the right error when it is truncated, stalls or is canceled")
  func relayedEnds() async throws {
    for path in ["/broken", "/stuck", "/cancelled"] {
      try await withClient { loop, client in
        let server = try ScriptedServer(loop) { connection, request in
          connection.send("HTTP/1.1 200 OK\r\n\(Self.manyFields)Content-Length: 5\r\n\r\nab")
          if request.target == "/broken" { connection.tcp.closeAfterFlush() }
        }
        defer { server.close() }
        var request = HTTPClientRequest(server.url(path), method: "POST", body: .bytes([1]))
        // The timeout is long enough for the first bytes to arrive on a busy machine.
        if path == "/stuck" { request.idleTimeout = .milliseconds(500) }
        var received = 0
        var result: Result<HTTPClientTiming, HTTPClientError>?
        let transfer = client.start(request, onBody: { received += $0.count }, onEnd: { result = $0 })
        try await eventually(loop, "the first bytes have come") { received == 2 }
        if path == "/cancelled" { transfer.cancel() }
        try await eventually(loop, "the end has come") { result != nil }
        guard case .failure(let error) = result else { return #expect(Bool(false), "it must fail") }
        let expected: [String: HTTPClientError.Code] = [
          "/broken": .closed, "/stuck": .timeout, "/cancelled": .cancelled,
        ]
        #expect(error.code == expected[path] && !error.isKnownUnprocessed, "\(error)")
        try await eventually(loop, "nothing stays open") { client.connectionCounts.open == 0 }
        #expect(client.own.opened == 1)
      }
    }
  }

  @Test("if the relay runs out of file descriptors, the error says that the request may have taken effect")
  func relayWithoutDescriptors() async throws {
    try await withClient { loop, client in
      let server = try ScriptedServer(loop) { connection, _ in
        connection.send("HTTP/1.1 200 OK\r\n\(Self.manyFields)Content-Length: 1\r\n\r\n")
        if connection.requestCount == 1 { connection.send("x") }
      }
      defer { server.close() }
      _ = try await client.fetch(HTTPClientRequest(server.url("/")))
      client.trustConnections(to: server.url())
      let request = HTTPClientRequest(server.url("/order"), method: "POST")
      // One file descriptor is left: the relay can listen, but libcurl cannot connect to it.
      let error = try await Descriptors.withFreeDescriptors(for: 1) { try await failure(of: request, on: client) }
      #expect(error.code == .closed && !error.isKnownUnprocessed, "\(error)")
      #expect(error.message.contains("too many open files"))
    }
  }

  @Test("when file descriptors run out, idle connections are closed so that a new one can be opened")
  func descriptorsUsedUp() async throws {
    try await withClient { loop, client in
      var held: [ScriptedConnection] = []
      let server = try ScriptedServer(loop) { connection, request in
        if request.target == "/held" { held.append(connection) } else { connection.send(body: "x") }
      }
      let other = try ScriptedServer(loop) { connection, _ in connection.send(body: "y") }
      defer {
        server.close()
        other.close()
      }
      var ends = 0
      for _ in 0..<8 {
        client.start(HTTPClientRequest(server.url("/held")), onBody: { _ in }, onEnd: { _ in ends += 1 })
      }
      try await eventually(loop, "eight connections are open") { held.count == 8 }
      for connection in held { connection.send(body: "x") }
      try await eventually(loop, "nobody uses them") { ends == 8 }
      let response = try await Descriptors.withFreeDescriptors(for: 0) {
        try await client.fetch(HTTPClientRequest(other.url("/")))
      }
      #expect(response.body == Array("y".utf8))
      #expect(client.own.opened == 9 && client.own.open < 9)
    }
  }

  @Test("pausing a large response relayed to libcurl applies backpressure, and the body still arrives in full")
  func relayedBackPressure() async throws {
    try await withClient { loop, client in
      let size = 24 << 20
      let server = try ScriptedServer(loop) { connection, _ in
        connection.send("HTTP/1.1 200 OK\r\n\(Self.manyFields)Content-Length: \(size)\r\n\r\n")
        connection.tcp.write([UInt8](repeating: 9, count: size))
      }
      defer { server.close() }
      let request = HTTPClientRequest(server.url())
      var received = 0
      var result: Result<HTTPClientTiming, HTTPClientError>?
      var transfer: HTTPTransfer!
      transfer = client.start(
        request,
        onBody: {
          if received == 0 { transfer.pause() }
          received += $0.count
        }, onEnd: { result = $0 })
      try await eventually(loop, "the first piece has come") { received > 0 }
      let queued = { server.connections[0].tcp.queuedBytes }
      var last = -1
      try await eventually(loop, "the server is stuck") {
        defer { last = queued() }
        return queued() == last
      }
      // Only the kernel's buffers and the relay's bounded buffer hold data between the server and the reader.
      #expect(queued() > size / 2)
      transfer.resume()
      try await eventually(loop, "the rest has come") { result != nil }
      #expect(received == size && client.own.opened == 1)
    }
  }

  @Test("idle connections over the limit are closed, least recently used first")
  func limit() async throws {
    var configuration = HTTPClientConfiguration()
    configuration.maxConnections = 4
    try await withClient(.both, configuration) { loop, client in
      let servers = try (0..<8).map { _ in try ScriptedServer(loop) { connection, _ in connection.send(body: "x") } }
      defer { for server in servers { server.close() } }
      for server in servers { _ = try await client.fetch(HTTPClientRequest(server.url())) }
      #expect(client.own.open <= 4 && client.own.opened == 8)
      try await eventually(loop, "the first one sees the close") { servers[0].openConnections == 0 }
      #expect(servers[7].openConnections == 1)
    }
  }
}

extension HTTPClientRequest: CustomTestStringConvertible {
  /// Names the request in the report of a parameterized test.
  public var testDescription: String { "\(method) \(url.prefix(40)) with \(headers.count) fields" }
}

/// A server that records every byte of the first request and responds with 204. Guarded by: the loop's thread, until
/// its client is closed.
private final class Ears: TCPConnectionDelegate, @unchecked Sendable {
  private(set) var bytes: [UInt8] = []
  private var connections: [TCPConnection] = []

  func listen(on loop: EventLoop) throws -> TCPListener {
    try TCPListener(loop: loop, address: SocketAddress(ip: "127.0.0.1", port: 0)!) { [self] in
      connections.append($0)
      $0.delegate = self
      $0.startReading()
    }
  }

  func connection(_ connection: TCPConnection, received bytes: Span<UInt8>) {
    bytes.withUnsafeBufferPointer { self.bytes += $0 }
    guard let end = self.bytes.firstRange(of: Array("\r\n\r\n".utf8)) else { return }
    let head = String(decoding: self.bytes[..<end.lowerBound], as: UTF8.self)
    let field = head.split(separator: "\r\n").first { $0.lowercased().hasPrefix("content-length: ") }
    let length = field.flatMap { Int($0.dropFirst(16)) } ?? 0
    guard self.bytes.count - end.upperBound >= length else { return }
    connection.write(Array("HTTP/1.1 204 OK\r\n\r\n".utf8))
  }

  /// Replaces the first occurrence of the given text in the recorded bytes with a fixed placeholder.
  func forget(_ authority: String) {
    guard let place = bytes.firstRange(of: Array(authority.utf8)) else { return }
    bytes.replaceSubrange(place, with: Array("here".utf8))
  }

  func connectionDrained(_ connection: TCPConnection) {}
  func connection(_ connection: TCPConnection, endedWith error: LoopError?) { connection.close() }
}
