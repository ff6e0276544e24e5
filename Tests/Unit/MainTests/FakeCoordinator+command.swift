import FakeCoordinators
import Net

@testable import Main

extension FakeCoordinator {
  /// Like `serve`, with the client that commands use.
  static func serveCommand<Value: Sendable>(
    _ respond: @escaping @Sendable (HTTPExchange, FakeCoordinator) -> Void,
    _ body: @escaping @Sendable (ClusterClient, FakeCoordinator) async throws -> Value
  ) throws -> Value {
    try serve(respond) { try await body(ClusterClient($0), $1) }
  }
}
