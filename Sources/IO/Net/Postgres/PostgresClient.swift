import Clockwork
package import Loop
package import Postgres
import TLS

/// A PostgreSQL client. The connection URL may list several hosts, and the client uses the one that is the writable
/// primary. Transactions run one at a time, in order, over a single connection that is opened on demand. A transaction
/// is never resent.
///
/// Guarded by: the event loop's thread; every entry point asserts this, except `init` and the async `execute`.
package final class PostgresClient: @unchecked Sendable {
  package typealias Completion = (Result<PostgresResult, PostgresError>) -> Void

  /// A request to run one transaction, either queued or running.
  ///
  /// Guarded by: the event loop's thread.
  private final class Request: @unchecked Sendable {
    let statements: [PostgresStatement]
    let deadline: Instant
    let completion: Completion
    var timer: LoopTimer?

    init(_ statements: [PostgresStatement], deadline: Instant, completion: @escaping Completion) {
      self.statements = statements
      self.deadline = deadline
      self.completion = completion
    }
  }

  private enum State {
    case disconnected
    case connecting(PrimarySearch, Request)
    case idle(PostgresConnection)
    case executing(PostgresConnection, Request)
    case closed
  }

  /// A callback that lets the owner restrict the client to one host. It returns the only host that the next request may
  /// be sent to, or nil to allow any of the URL's hosts.
  package var pinnedHost: () -> PostgresURL.Host? = { nil }

  private let url: PostgresURL
  private let loop: EventLoop
  private let context: TLSContext
  private var state = State.disconnected
  private var queue: [Request] = []
  /// The index in `url.hosts` of the host that the next `PrimarySearch` tries first.
  private var firstHostIndex = 0

  /// Creates a client and loads its CA certificates, which blocks for up to 60 ms with the system CA bundle.
  ///
  /// - Throws: if the CA certificates cannot be loaded.
  package init(_ url: PostgresURL, on loop: EventLoop) throws(PostgresError) {
    self.url = url
    self.loop = loop
    context = try TLSContext.client(for: url)
  }

  /// Runs the statements in one implicit transaction, that is, atomically without `BEGIN` and `COMMIT`.
  ///
  /// - Parameters:
  ///   - timeout: the time limit for the request, including queueing and connecting. If it expires while the request is
  ///     in flight, the connection is reset, but the server may still commit the transaction.
  ///   - completion: called once, after this method returns.
  package func execute(_ statements: [PostgresStatement], timeout: Duration, completion: @escaping Completion) {
    loop.assertCurrent()
    let request = Request(statements, deadline: MonotonicClock.now + timeout, completion: completion)
    if case .closed = state { return complete(request, .failure(error("the client is closed"))) }
    guard queue.count < PostgresLimits.maxQueuedRequests else {
      return complete(request, .failure(error("\(queue.count) requests are queued already")))
    }
    request.timer = loop.schedule(at: request.deadline) { [self] in
      queue.removeAll { $0 === request }
      complete(request, .failure(error("timed out while waiting for an earlier request")))
    }
    queue.append(request)
    startNext()
  }

  /// Runs the statements in one implicit transaction. May be called from any thread. Canceling the calling Swift task
  /// does not cancel the request.
  package func execute(
    _ statements: [PostgresStatement], timeout: Duration
  ) async throws(PostgresError) -> PostgresResult {
    let result = await withUnsafeContinuation {
      (continuation: UnsafeContinuation<Result<PostgresResult, PostgresError>, Never>) in
      let start = { @Sendable [self] in execute(statements, timeout: timeout) { continuation.resume(returning: $0) } }
      if loop.isCurrent { start() } else { loop.execute(start) }
    }
    return try result.get()
  }

  /// Closes the connection, and fails all pending and future requests. The owner must call this method. Dropping the
  /// client does not close an open connection, because the event loop retains the connection.
  package func close() {
    loop.assertCurrent()
    switch state {
    case .disconnected, .closed: break
    case .connecting(let search, let request):
      search.cancel()
      queue.insert(request, at: 0)
    case .idle(let connection): connection.close()
    case .executing(let connection, let request):
      connection.abort()
      queue.insert(request, at: 0)
    }
    state = .closed
    for request in queue { complete(request, .failure(error("the client is closed"))) }
    queue = []
  }

  private func startNext() {
    guard let request = queue.first else { return }
    let pinned = pinnedHost()
    if case .idle(let connection) = state, let pinned, connection.host != pinned {
      connection.close()
      state = .disconnected
    }
    switch state {
    case .disconnected:
      queue.removeFirst().timer?.cancel()
      let url = pinned.map(url.restricted) ?? url
      let search = PrimarySearch(
        url, startingAt: firstHostIndex, context: context, deadline: request.deadline, on: loop
      ) {
        [self] in searchEnded($0)
      }
      state = .connecting(search, request)
    case .idle(let connection):
      queue.removeFirst().timer?.cancel()
      send(request, on: connection)
    case .connecting, .executing, .closed: break
    }
  }

  private func searchEnded(_ result: Result<PostgresConnection, PostgresError>) {
    guard case .connecting(let search, let request) = state else { return }
    firstHostIndex = search.hostIndex
    switch result {
    case .success(let connection):
      connection.onEvent = { [self] in handle($0) }
      send(request, on: connection)
    case .failure(let error): finish(request, .failure(error), next: .disconnected)
    }
  }

  private func send(_ request: Request, on connection: PostgresConnection) {
    state = .executing(connection, request)
    request.timer = loop.schedule(at: request.deadline) { [self] in
      connection.abort()
      let error = PostgresError(message: "timed out while waiting for the response")
      finish(request, .failure(error.at(connection.host)), next: .disconnected)
    }
    connection.execute(request.statements)
  }

  private func handle(_ event: PostgresConnection.Event) {
    switch (state, event) {
    case (.executing(let connection, let request), .completed(let result)):
      finish(request, result, next: .idle(connection))
    case (.executing(_, let request), .failed(let error, _)):
      // A read-only host is not the primary, so the next search starts with the following host.
      if error.isReadOnly { firstHostIndex = (firstHostIndex + 1) % url.hosts.count }
      finish(request, .failure(error), next: .disconnected)
    case (.idle, .failed): state = .disconnected
    default: preconditionFailure("a PostgreSQL connection reported an event out of order")
    }
  }

  private func finish(_ request: Request, _ result: Result<PostgresResult, PostgresError>, next: State) {
    state = next
    complete(request, result)
    // The server may have closed the connection right after its last response. Starting the next request in a later
    // event loop job lets the loop notice such a close first, so that the request is not sent on a dead connection.
    if !queue.isEmpty { loop.execute { [self] in startNext() } }
  }

  private func complete(_ request: Request, _ result: Result<PostgresResult, PostgresError>) {
    request.timer.take()?.cancel()
    loop.execute { request.completion(result) }
  }

  private func error(_ message: String) -> PostgresError {
    PostgresError(message: message).at(pinnedHost() ?? url.hosts[firstHostIndex])
  }
}
