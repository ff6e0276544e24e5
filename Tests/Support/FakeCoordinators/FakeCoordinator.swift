import HTTP
package import IgnareoClient
package import Loop
package import Net

/// An HTTP server that acts as a coordinator, with responses that the test provides.
package final class FakeCoordinator: HTTPHandler, @unchecked Sendable {
  // Guarded by: the loop's thread, which runs both the server's callbacks and the test's body.
  private let respond: (HTTPExchange) -> Void
  /// The request targets (path and query) received so far, in order.
  package private(set) var targets: [String] = []
  /// The bodies that `collectBody` has received in full, each with its idempotency key.
  package private(set) var bodies: [(key: String?, text: String)] = []
  private var server: HTTPServer?

  private init(_ respond: @escaping (HTTPExchange) -> Void) { self.respond = respond }

  package var connectionCount: Int { server?.connectionCount ?? 0 }

  package func handle(_ exchange: HTTPExchange) {
    targets.append(exchange.request.target)
    respond(exchange)
  }

  /// Calls `then` once the request's body has ended and is in `bodies`.
  package func collectBody(of exchange: HTTPExchange, then: @escaping () -> Void) {
    exchange.collectBody(upTo: 64 << 20) { [self] body in
      guard let bytes = try? body.get() else { return }
      bodies.append((exchange.request.headers["Idempotency-Key"], String(decoding: bytes, as: UTF8.self)))
      then()
    }
  }

  /// Closes all connections abruptly, and listens again on the same address.
  package func cutConnections() {
    guard let old = server else { return }
    let address = old.localAddress
    old.close()
    server = nil
    do { server = try HTTPServer(loop: old.loop, address: address, handler: self) } catch { server = nil }
  }

  /// Runs `body` on an event loop on this thread, with a client for a fake coordinator that responds by calling
  /// `respond`.
  package static func serve<Value: Sendable>(
    _ respond: @escaping @Sendable (HTTPExchange, FakeCoordinator) -> Void,
    _ body: @escaping @Sendable (CoordinatorClient, FakeCoordinator) async throws -> Value
  ) throws -> Value {
    try runOnLoop { try await serve(on: $0, respond, body) }
  }

  /// Like `serve`, for a caller that runs on `loop`.
  package static func serve<Value: Sendable>(
    on loop: EventLoop, _ respond: @escaping @Sendable (HTTPExchange, FakeCoordinator) -> Void,
    _ body: @Sendable (CoordinatorClient, FakeCoordinator) async throws -> Value
  ) async throws -> Value {
    weak var itself: FakeCoordinator?
    let fake = FakeCoordinator { respond($0, itself!) }
    itself = fake
    let server = try HTTPServer(loop: loop, address: SocketAddress(ip: "127.0.0.1", port: 0)!, handler: fake)
    fake.server = server
    let url = CoordinatorURL("http://\(server.localAddress)")!
    let http = HTTPClient(loop: loop)
    defer {
      http.close()
      fake.server?.close()
    }
    return try await body(CoordinatorClient(http, CoordinatorGroup([url])), fake)
  }
}

extension HTTPExchange {
  package func respond(text: String, status: Int = 200) { respond(status: status, json: Array(text.utf8)) }
}
