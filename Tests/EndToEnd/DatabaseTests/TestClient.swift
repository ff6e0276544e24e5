import Loop
import Net
import Postgres
import Testing

/// A `PostgresClient` on its own event loop, with convenience methods for tests.
final class TestClient: Sendable {
  let loop: EventLoop
  let client: PostgresClient

  init(_ url: String, environment: [String: String] = [:]) throws {
    loop = try EventLoop.start(name: "postgres")
    client = try PostgresClient(PostgresURL(url, environment: environment) { Directory.exists($0) }, on: loop)
  }

  deinit {
    loop.execute { [client, loop] in
      client.close()
      loop.stop()
    }
  }

  @discardableResult
  func run(_ statements: [PostgresStatement], timeout: Duration = .seconds(60)) async throws -> PostgresResult {
    try await client.execute(statements, timeout: timeout)
  }

  /// Runs `sql` and returns the first column of the first row as text.
  @discardableResult
  func text(_ sql: String) async throws -> String? { try await run([PostgresStatement(sql)]).rows.first?.text(0) }

  /// Runs `sql`, requires it to fail, and returns the error.
  func failure(_ sql: String = "SELECT 1", timeout: Duration = .seconds(60)) async throws -> PostgresError {
    try await #require(throws: PostgresError.self) { try await run([PostgresStatement(sql)], timeout: timeout) }
  }
}
