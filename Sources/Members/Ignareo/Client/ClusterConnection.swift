internal import IgnareoClient
internal import Loop
internal import Net

/// The connections of one `Cluster`, which close when the last of its batches, queues and calls is gone. It moves each
/// call to the event loop that all of the process's clients share.
final class ClusterConnection: Sendable {
  typealias Call<Value: Sendable> = Task<Value, any Error>

  /// How long a request may occupy its connection. Each kind has its own pool, so that many readers of results cannot
  /// block the requests that would end them.
  enum Pool { case short, longLived }

  /// Guarded by: the loop's thread.
  private final class Pools: @unchecked Sendable {
    private var clients: [Pool: HTTPClient] = [:]

    func client(_ pool: Pool, on loop: EventLoop) -> HTTPClient {
      if let client = clients[pool] { return client }
      var configuration = HTTPClientConfiguration()
      if pool == .longLived { configuration.maxConnectionsPerHost = configuration.maxConnections }
      let client = HTTPClient(loop: loop, configuration: configuration)
      clients[pool] = client
      return client
    }

    func close() { for client in clients.values { client.close() } }
  }

  /// The loop is never shut down, because a Swift task that resumes late still needs it as an executor.
  private static let sharedLoop = Lock<EventLoop?>(nil)

  let loop: EventLoop
  /// Off the loop, only `listed` and `text` may be used.
  let group: CoordinatorGroup
  private let credentials: ClientCredentials
  private let timeout: Duration
  private let pools = Pools()

  init(_ group: CoordinatorGroup, _ credentials: ClientCredentials, timeout: Duration) throws {
    self.group = group
    self.credentials = credentials
    self.timeout = timeout
    loop = try Self.sharedLoop.withLock { shared in
      if let shared { return shared }
      ProcessSetup.raiseOpenFileLimit()
      let loop = try EventLoop.start(name: "client")
      shared = loop
      return loop
    }
  }

  deinit { loop.execute(pools.close) }

  /// Runs `body` on the loop, and forwards the caller's cancellation to it. A cancelled caller starts nothing.
  func run<Value: Sendable>(
    _ pool: Pool = .short, _ body: @escaping @Sendable (CoordinatorClient) async throws -> Value
  ) async throws -> Value {
    try await start(pool, body).join().get()
  }

  /// Starts `body` on the loop. The task throws a `ClientError` as a `ClusterError`, or as a `CancellationError`.
  ///
  /// - Parameter idempotencyKey: the key of the request, which an error reports.
  func start<Value: Sendable>(
    _ pool: Pool = .short, idempotencyKey: String? = nil,
    _ body: @escaping @Sendable (CoordinatorClient) async throws -> Value
  ) throws(CancellationError) -> Call<Value> {
    guard !Task.isCancelled else { throw CancellationError() }
    return loop.spawn { [self] in
      // A service outlives any outage, so each call waits for the full timeout.
      let outages = OutageTimer(timeout: timeout)
      let client = CoordinatorClient(
        pools.client(pool, on: loop), group, credentials: credentials, outages: outages,
        probeHTTP: pools.client(.longLived, on: loop))
      do { return try await body(client) } catch let error as ClientError {
        try Task.checkCancellation()
        throw ClusterError(error, in: group, idempotencyKey: idempotencyKey)
      }
    }
  }
}
