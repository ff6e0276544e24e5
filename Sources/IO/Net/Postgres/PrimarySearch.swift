import Clockwork
import Loop
import Postgres
import TLS

/// Tries each host of a URL once, in order, until one is a writable primary.
///
/// Guarded by: the loop's thread.
final class PrimarySearch {
  private let url: PostgresURL
  private let context: TLSContext
  private let loop: EventLoop
  private let deadline: Instant
  private let firstHost: Int
  private var completion: ((Result<PostgresConnection, PostgresError>) -> Void)?
  private var failedHosts = 0
  private var errors: [PostgresError] = []
  private var connection: PostgresConnection?
  private var hostTimer: LoopTimer?

  /// The index of the primary once it is found; after a failure, where the next search should start.
  var hostIndex: Int { (firstHost + failedHosts) % url.hosts.count }

  /// - Parameter completion: called once, after this returns and by the deadline, unless `cancel()` comes first.
  init(
    _ url: PostgresURL, startingAt firstHost: Int, context: TLSContext, deadline: Instant, on loop: EventLoop,
    completion: @escaping (Result<PostgresConnection, PostgresError>) -> Void
  ) {
    (self.url, self.firstHost, self.context, self.deadline, self.loop) = (url, firstHost, context, deadline, loop)
    self.completion = completion
    tryHost()
  }

  func cancel() {
    completion = nil
    hostTimer.take()?.cancel()
    connection.take()?.close()
  }

  /// The attempts that libpq makes for each `sslmode`.
  private var encryptions: [PostgresSession.Encryption] {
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
    let share = max((deadline - now) / (url.hosts.count - failedHosts), PostgresLimits.leastConnectTime)
    let hostDeadline = min(deadline, now + (url.connectTimeout ?? share))
    hostTimer = loop.schedule(at: hostDeadline) { [self] in
      let message = "timed out while connecting; check that the server is running and reachable"
      errors.append(PostgresError(message: message).at(url.hosts[hostIndex]))
      // A host that got only the remains of the timeout is first in the next search, so that it cannot starve.
      if hostDeadline == deadline, failedHosts > 0 { return finish(.failure(PostgresError(combining: errors))) }
      skipHost()
    }
    connect(encryptions[...])
  }

  private func connect(_ encryptions: ArraySlice<PostgresSession.Encryption>) {
    let attempt = PostgresConnection(
      to: url.hosts[hostIndex], of: url, encryption: encryptions[encryptions.startIndex], context: context,
      dialTimeout: max(deadline - MonotonicClock.now, .zero) + .seconds(1), on: loop)
    connection = attempt
    attempt.onEvent = { [self] event in
      switch event {
      case .ready:
        connection = nil
        finish(.success(attempt))
      case .failed(let error, let mayDependOnTLS):
        // A refusal of the first choice says nothing about a server that then turns out to be a replica.
        if error.isReadOnly, encryptions.startIndex > 0 { errors.removeLast() }
        errors.append(error)
        if mayDependOnTLS, encryptions.count > 1 { connect(encryptions.dropFirst()) } else { skipHost() }
      case .completed: preconditionFailure("a connection completed a request before it was ready")
      }
    }
  }

  private func skipHost() {
    hostTimer.take()?.cancel()
    connection.take()?.close()
    failedHosts += 1
    if failedHosts < url.hosts.count {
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
