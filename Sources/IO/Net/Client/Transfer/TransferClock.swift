import Clockwork

/// Tracks the total timeout and the idle timeout of a transfer (an HTTP request in progress, with its redirects).
/// `stop` suspends both timeouts, for example while the download waits for memory. `pauseIdleTimeout` suspends only the
/// idle timeout.
struct TransferClock {
  enum Expiry: Equatable {
    case total(Duration)
    case idle(Duration)
  }

  private let timeout: Duration?
  private var idleTimeout: Duration?
  /// The start of the total timeout, shifted forward by the time that the clock has been stopped.
  private var startedAt: Instant
  /// The start of the idle timeout. Nil while that timeout is paused: when the caller stops reading the response body,
  /// the server is not to blame for the inactivity.
  private var lastActivity: Instant?
  private var stoppedAt: Instant?

  init(timeout: Duration?, idleTimeout: Duration?, at now: Instant) {
    self.timeout = timeout
    self.idleTimeout = idleTimeout
    startedAt = now
    lastActivity = now
  }

  /// The earliest time at which a timeout can expire; nil if none is running.
  var deadline: Instant? {
    guard stoppedAt == nil else { return nil }
    let total = timeout.map { startedAt + $0 }
    guard let idleTimeout, let lastActivity else { return total }
    return min(total ?? .distantFuture, lastActivity + idleTimeout)
  }

  /// Returns the timeout that has expired by `now`, if any.
  func expiry(at now: Instant) -> Expiry? {
    guard let deadline, deadline <= now else { return nil }
    if let timeout, startedAt + timeout <= now { return .total(timeout) }
    return idleTimeout.map { .idle($0) }
  }

  mutating func stop(at now: Instant) { stoppedAt = stoppedAt ?? now }

  /// Undoes `stop`. The total timeout continues where it left off. The idle timeout starts over, unless it is paused.
  mutating func resume(at now: Instant) {
    guard let stoppedAt = stoppedAt.take() else { return }
    startedAt += now - stoppedAt
    recordActivity(at: now)
  }

  mutating func recordActivity(at now: Instant) { if lastActivity != nil { lastActivity = now } }
  mutating func endIdleTimeout() { idleTimeout = nil }
  mutating func pauseIdleTimeout() { lastActivity = nil }
  mutating func resumeIdleTimeout(at now: Instant) { lastActivity = now }
}
