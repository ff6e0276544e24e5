import Clockwork
import HTTP
import Loop
import Net

@testable import Main

/// An HTTP server that acts as a coordinator, with responses that the test provides.
final class FakeCoordinator: HTTPHandler, @unchecked Sendable {
  // Guarded by: the loop's thread, which runs both the server's callbacks and the test's body.
  private let respond: (HTTPExchange) -> Void
  /// The request targets (path and query) received so far, in order.
  private(set) var targets: [String] = []
  private var server: HTTPServer?

  private init(_ respond: @escaping (HTTPExchange) -> Void) { self.respond = respond }

  func handle(_ exchange: HTTPExchange) {
    targets.append(exchange.request.target)
    respond(exchange)
  }

  /// Closes all connections abruptly, and listens again on the same address.
  func cutConnections() {
    guard let old = server else { return }
    let address = old.localAddress
    old.close()
    server = nil
    do { server = try HTTPServer(loop: old.loop, address: address, handler: self) } catch { server = nil }
  }

  /// Runs `body` on an event loop on this thread, with a client for a fake coordinator that responds by calling
  /// `respond`.
  static func serve<Value: Sendable>(
    _ respond: @escaping @Sendable (HTTPExchange, FakeCoordinator) -> Void,
    _ body: @escaping @Sendable (ClusterClient, FakeCoordinator) async throws -> Value
  ) throws -> Value {
    try runOnLoop { loop in
      weak var itself: FakeCoordinator?
      let fake = FakeCoordinator { respond($0, itself!) }
      itself = fake
      let server = try HTTPServer(loop: loop, address: SocketAddress(ip: "127.0.0.1", port: 0)!, handler: fake)
      fake.server = server
      let http = HTTPClient(loop: loop)
      defer {
        http.close()
        fake.server?.close()
      }
      return try await body(ClusterClient(loop: loop, http: http, base: "http://\(server.localAddress)"), fake)
    }
  }
}

extension HTTPExchange {
  func respond(text: String, status: Int = 200) { respond(status: status, json: Array(text.utf8)) }
}
