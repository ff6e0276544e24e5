import Clockwork
import Loop
import Postgres
import TLS

/// Finds the writable primary by trying each host of a PostgreSQL URL once, in order, like libpq with
/// `target_session_attrs=read-write`.
///
/// Guarded by: the event loop's thread.
final class PrimarySearch {
  private let url: PostgresURL
  private let context: TLSContext
  private let loop: EventLoop
  private let deadline: Instant
  private let firstHostIndex: Int
  private var completion: ((Result<PostgresConnection, PostgresError>) -> Void)?
  private var failedHostCount = 0
  private var errors: [PostgresError] = []
  private var connection: PostgresConnection?
  private var hostTimer: LoopTimer?

  /// The index of the host being tried. After a success, that is the primary; after a failure, it is the host that the
  /// next search should try first.
  var hostIndex: Int { (firstHostIndex + failedHostCount) % url.hosts.count }

  /// Starts the search.
  ///
  /// - Parameter completion: called once, after this initializer returns and no later than `deadline`, unless
  ///   `cancel()` is called first.
  init(
    _ url: PostgresURL, startingAt firstHostIndex: Int, context: TLSContext, deadline: Instant, on loop: EventLoop,
    completion: @escaping (Result<PostgresConnection, PostgresError>) -> Void
  ) {
    self.url = url
    self.firstHostIndex = firstHostIndex
    self.context = context
    self.deadline = deadline
    self.loop = loop
    self.completion = completion
    tryHost()
  }

  func cancel() {
    completion = nil
    hostTimer.take()?.cancel()
    connection.take()?.close()
  }

  /// The encryption modes to try for each host, in the order that libpq uses for the URL's `sslmode`.
  private var encryptionModes: [PostgresSession.Encryption] {
    switch url.sslMode {
    case .require, .verifyCA, .verifyFull: [.required]
    case _ where url.channelBinding == .require: [.required]
    case .disable: [.none]
    case .allow: [.none, .required]
    case .prefer: [.ifOffered, .none]
    }
  }

  private func tryHost() {
    let now = MonotonicClock.now
    // The time for one host is the URL's connect timeout. If the URL has none, the time until `deadline` is divided
    // equally among the untried hosts, subject to a minimum.
    let timePerHost = max((deadline - now) / (url.hosts.count - failedHostCount), PostgresLimits.minConnectTimeout)
    let hostDeadline = min(deadline, now + (url.connectTimeout ?? timePerHost))
    hostTimer = loop.schedule(at: hostDeadline) { [self] in
      let message = "timed out while connecting; check that the server is running and reachable"
      errors.append(PostgresError(message: message).at(url.hosts[hostIndex]))
      // If the overall deadline expired after earlier hosts used up part of the time, this host is not counted as
      // failed. `hostIndex` then stays on it, so the next search tries it first. If it were skipped, it might never get
      // enough time to connect.
      if hostDeadline == deadline, failedHostCount > 0 { return finish(.failure(PostgresError(combining: errors))) }
      skipHost()
    }
    connect(encryptionModes[...])
  }

  /// Connects to the current host with the first of `encryptionModes`. If that fails with an error that may depend on
  /// whether TLS is used, tries the next mode. The TCP connect timeout is set beyond `deadline`, so that `hostTimer`
  /// always fires first.
  private func connect(_ encryptionModes: ArraySlice<PostgresSession.Encryption>) {
    let attempt = PostgresConnection(
      to: url.hosts[hostIndex], of: url, encryption: encryptionModes[encryptionModes.startIndex], context: context,
      connectTimeout: max(deadline - MonotonicClock.now, .zero) + .seconds(1), on: loop)
    connection = attempt
    attempt.onEvent = { [self] event in
      switch event {
      case .ready:
        connection = nil
        finish(.success(attempt))
      case .failed(let error, let mayDependOnTLS):
        // If the attempt with the second encryption mode finds a read-only standby, that is the real reason why the
        // host is unusable, so the error from the first mode is dropped.
        if error.isReadOnly, encryptionModes.startIndex > 0 { errors.removeLast() }
        errors.append(error)
        if mayDependOnTLS, encryptionModes.count > 1 { connect(encryptionModes.dropFirst()) } else { skipHost() }
      case .completed: preconditionFailure("a connection completed a request before it was ready")
      }
    }
  }

  private func skipHost() {
    hostTimer.take()?.cancel()
    connection.take()?.close()
    failedHostCount += 1
    if failedHostCount < url.hosts.count {
      guard MonotonicClock.now >= deadline else { return tryHost() }
      errors.append(PostgresError(message: "timed out before trying \(url.hosts[hostIndex])"))
    }
    finish(.failure(PostgresError(combining: errors)))
  }

  private func finish(_ result: Result<PostgresConnection, PostgresError>) {
    let completion = completion
    cancel()
    completion?(result)
  }
}
