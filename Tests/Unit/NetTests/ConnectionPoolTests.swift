import Certificates
import Clockwork
import HTTP
import Messages
import Synchronization
import TLS
import Testing

@testable import Loop
@testable import Net

@Suite("Connection pools")
struct ConnectionPoolTests {
  private final class Observer: TransferObserver {
    let masks: [SecretMask] = []
    private(set) var waits: [RequestWait?] = []
    private(set) var starts = 0

    func transferWaitDidChange(from old: RequestWait?, to new: RequestWait?) { waits.append(new) }

    func transferMayStart() -> Bool {
      starts += 1
      return true
    }
  }

  private final class Switch: Sendable {
    let isOn = Atomic(true)
  }

  private static func secureServer(
    _ loop: EventLoop, accepting limit: Int = .max, respond: @escaping (ScriptedConnection) -> Void
  ) throws -> ScriptedServer {
    let context = try TLSContext.server(as: TLSIdentity(pem: TestAuthority().issue().text))
    let server = try ScriptedServer(loop) { connection, _ in respond(connection) }
    server.onAccept = { [unowned server] connection in
      if server.connections.count <= limit { connection.tcp.startTLS(with: TLSStream(accepting: context)) }
    }
    return server
  }

  private static func request(to server: ScriptedServer) -> HTTPClientRequest {
    var request = HTTPClientRequest("https://127.0.0.1:\(server.port)/")
    request.verifiesTLS = false
    return request
  }

  @Test("a burst is served by the one connection that works, while other handshakes hang")
  func reuse() async throws {
    try await withClient { loop, client in
      let server = try Self.secureServer(loop, accepting: 1) { $0.send(body: "x") }
      defer { server.close() }
      var succeeded = 0
      for _ in 0..<200 {
        client.start(Self.request(to: server), onBody: { _ in }) { if case .success = $0 { succeeded += 1 } }
      }
      try await eventually(loop, "all have their response") { succeeded == 200 }
      #expect(server.connections[0].requestCount == 200 && server.connections.count < 50)
    }
  }

  @Test("slow responses still get a connection each", arguments: [false, true])
  func growth(prefersReuse: Bool) async throws {
    var configuration = HTTPClientConfiguration()
    configuration.prefersReuse = prefersReuse
    try await withClient(.both, configuration) { loop, client in
      let server = try Self.secureServer(loop) { _ in }
      defer { server.close() }
      for _ in 0..<100 { client.start(Self.request(to: server), onBody: { _ in }, onEnd: { _ in }) }
      try await eventually(loop, "all are in flight") { server.requests.count == 100 }
      #expect(server.connections.count == 100)
    }
  }

  @Test("a host that completes no handshake is dialed gradually, and all its requests fail with a connect error")
  func silentHost() async throws {
    try await withClient { loop, client in
      let server = try Self.secureServer(loop, accepting: 0) { _ in }
      defer { server.close() }
      var request = Self.request(to: server)
      var codes = [HTTPClientError.Code]()
      request.connectTimeout = .seconds(2)
      for _ in 0..<14 {
        client.start(request, onBody: { _ in }) { if case .failure(let error) = $0 { codes.append(error.code) } }
      }
      try await eventually(loop, "the first dials arrive") { !server.connections.isEmpty }
      #expect(server.connections.count < 14)
      try await eventually(loop, "all are dialled") { server.connections.count == 14 }
      #expect(codes.isEmpty)
      try await eventually(loop, "all have failed") { codes == Array(repeating: .connect, count: 14) }
    }
  }

  @Test(
    "while many handshakes are in progress, a new host gets only one, unless its requests have a start time",
    arguments: [false, true])
  func manyHosts(hasStartTime: Bool) async throws {
    var configuration = HTTPClientConfiguration()
    configuration.prefersReuse = true
    try await withClient(.both, configuration) { loop, client in
      let servers = try (0..<10).map { _ in try Self.secureServer(loop, accepting: 0) { _ in } }
      defer { for server in servers { server.close() } }
      let transfers = servers.flatMap { server in
        var request = Self.request(to: server)
        request.notBefore = hasStartTime ? loop.now : nil
        return (0..<3).map { _ in client.start(request, onBody: { _ in }, onEnd: { _ in }) }
      }
      // Four hosts with two handshakes each make the client busy.
      let dials = transfers.count { if case .dial = $0.hop?.stage { true } else { false } }
      #expect(dials == (hasStartTime ? 10 * 2 : 4 * 2 + 6))
      for transfer in transfers { transfer.cancel() }
      try await eventually(loop, "the bound is lifted") { !client.http1.handshakes.isBusy }
    }
  }

  @Test("a transfer is released after its handshake fails")
  func failedHandshake() async throws {
    try await withClient { loop, client in
      let server = try Self.secureServer(loop) { _ in }
      defer { server.close() }
      var request = Self.request(to: server)
      request.verifiesTLS = true
      request.caBundle = TestAuthority("other").certificate
      weak var transfer: HTTPTransfer?
      transfer = client.start(request, onBody: { _ in }, onEnd: { _ in })
      try await eventually(loop, "the transfer is released") { transfer == nil }
      #expect(client.statistics.errors == [.tls: 1])
    }
  }

  @Test("a wait for a slot after a redirect is reported, and is not part of the timeout", arguments: Engines.allCases)
  func waitAfterRedirect(engines: Engines) async throws {
    var configuration = HTTPClientConfiguration()
    configuration.maxConnectionsPerHost = 1
    try await withClient(engines, configuration) { loop, client in
      let target = try ScriptedServer(loop) { if $1.target != "/hangs" { $0.send(body: "x") } }
      let source = try ScriptedServer(loop) { connection, _ in
        connection.send(status: "301 Moved", headers: "Location: \(target.url())\r\n")
      }
      defer { for server in [source, target] { server.close() } }
      let blocker = client.start(HTTPClientRequest(target.url("/hangs")), onBody: { _ in }, onEnd: { _ in })
      loop.schedule(after: .milliseconds(1_300)) { blocker.cancel() }
      var request = HTTPClientRequest(source.url())
      request.timeout = .seconds(1)
      let observer = Observer()
      let transfer = client.transfer(for: request, observer: observer)
      await client.run(transfer)
      #expect(try transfer.takeResponse().status == 200)
      #expect(observer.waits == [.connection, nil] && observer.starts == 2)
    }
  }

  @Test("nothing is sent while the consumer is congested")
  func backpressure() async throws {
    let congestion = Switch()
    var configuration = HTTPClientConfiguration()
    configuration.isCongested = { congestion.isOn.load(ordering: .relaxed) }
    try await withClient(.both, configuration) { loop, client in
      var sentEarly = false
      let server = try ScriptedServer(loop) { connection, _ in
        sentEarly = sentEarly || congestion.isOn.load(ordering: .relaxed)
        connection.send(body: "x")
      }
      defer { server.close() }
      loop.schedule(after: .milliseconds(30)) { congestion.isOn.store(false, ordering: .relaxed) }
      #expect(try await client.fetch(HTTPClientRequest(server.url())).status == 200)
      #expect(!sentEarly)
    }
  }

  @Test("libcurl keeps few idle connections, because the client cannot close them")
  func libcurlIdle() async throws {
    var configuration = HTTPClientConfiguration()
    configuration.maxConnections = 16
    try await withClient(.libcurl, configuration) { loop, client in
      let servers = try (0..<12).map { _ in try ScriptedServer(loop) { connection, _ in connection.send(body: "x") } }
      defer { for server in servers { server.close() } }
      for server in servers { _ = try await client.fetch(HTTPClientRequest(server.url())) }
      #expect(client.connectionCounts.open <= 3 && client.connectionCounts.opened == 12)
    }
  }

  @Test("a connection that is in constant use follows its host to a new address")
  func changedAddress() async throws {
    try await withClient { loop, client in
      let old = try ScriptedServer(loop) { connection, _ in connection.send(body: "old") }
      let new = try ScriptedServer(loop, ip: "127.0.0.2", port: old.port) { connection, _ in
        connection.send(body: "new")
      }
      defer { for server in [old, new] { server.close() } }
      let isOld = Switch()
      loop.resolver = Resolver(
        loop: loop,
        blocking: { _ in
          .success([SocketAddress(ip: isOld.isOn.load(ordering: .relaxed) ? "127.0.0.1" : "127.0.0.2", port: 0)!])
        }, ttl: .milliseconds(50))
      let request = HTTPClientRequest("http://moves.invalid:\(old.port)/")
      #expect(try await client.fetch(request).body == Array("old".utf8))
      isOld.isOn.store(false, ordering: .relaxed)
      for _ in 0..<600 where new.requests.isEmpty {
        _ = try await client.fetch(request)
        try await loop.sleep(for: .milliseconds(50))
      }
      #expect(new.requests.count == 1 && old.connections.count == 1)
    }
  }

  @Test(
    "the status is still reported when a TLS connection closes without close_notify after the head",
    arguments: Engines.allCases)
  func noCloseNotify(engines: Engines) async throws {
    try await withClient(engines) { loop, client in
      let server = try Self.secureServer(loop) { connection in
        connection.send("HTTP/1.0 203 OK\r\n\r\nhello")
        connection.tcp.endWithoutWord()
      }
      defer { server.close() }
      var request = Self.request(to: server)
      request.bodyUse = .dropped
      #expect(try await client.fetch(request).status == 203)
      guard engines == .both else { return }
      request.bodyUse = .kept
      #expect(try await failure(of: request, on: client).response?.status == 203)
    }
  }
}
