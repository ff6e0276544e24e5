import FakeCoordinators
import Ignareo
import IgnareoClient
import Loop
import Net

extension FakeCoordinator {
  static let batchID = "01900000-0000-7000-8000-000000000000"
  static let double = TaskDefinition<Int, Int>("double", repeatable: true, summary: "doubles a number")

  static func status(_ state: String = "running", ok: Int = 0) -> String {
    #"{"id":"\#(batchID)","state":"\#(state)","ok":\#(ok),"field_of_a_later_release":1}"#
  }

  /// Like `serve`, but the loop has its own thread, so that `body` may wait for the global executor.
  static func serveOnThread(
    _ respond: @escaping @Sendable (HTTPExchange, FakeCoordinator) -> Void,
    _ body: @escaping @Sendable (CoordinatorClient, FakeCoordinator) async throws -> Void
  ) async throws {
    let loop = try EventLoop.start(name: "fake")
    defer { loop.stop() }
    try await loop.spawn { try await serve(on: loop, respond, body) }.value
  }

  /// Like `serveOnThread`, with the library's client.
  static func serveCluster(
    _ respond: @escaping @Sendable (HTTPExchange, FakeCoordinator) -> Void,
    _ body: @escaping @Sendable (Cluster, FakeCoordinator) async throws -> Void
  ) async throws {
    try await serveOnThread(respond) { try await body(Cluster($0.group.text), $1) }
  }
}
