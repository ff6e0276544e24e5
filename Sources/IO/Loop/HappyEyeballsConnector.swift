import Clockwork

/// Connects to a host by racing its addresses with Happy Eyeballs (RFC 8305, sections 4 and 5).
///
/// Address families are interleaved, starting with the family of the first address. The next attempt starts
/// `LoopLimits.connectionAttemptDelay` after the previous one started, or earlier if an attempt fails. The first
/// attempt to succeed cancels all others.
package final class HappyEyeballsConnector: @unchecked Sendable {
  // Guarded by: the event loop's thread; each entry point asserts it.
  private let loop: EventLoop
  private let deadline: Instant
  private let timeout: Duration
  private var remainingAddresses: ArraySlice<SocketAddress>
  private var attempts: [Int: TCPConnector] = [:]
  private var attemptCount = 0
  private var nextAttemptTimer: LoopTimer?
  private var completion: ((Result<TCPConnection, LoopError>) -> Void)?

  /// Starts the first attempt.
  ///
  /// - Parameters:
  ///   - addresses: at least one address, in the resolver's order of preference.
  ///   - timeout: the total timeout for all attempts.
  ///   - completion: called once, after this initializer has returned, unless `cancel()` is called first. On failure it
  ///     receives the error of the last attempt to fail.
  package init(
    _ addresses: [SocketAddress], on loop: EventLoop, timeout: Duration,
    completion: @escaping (Result<TCPConnection, LoopError>) -> Void
  ) {
    loop.assertCurrent()
    precondition(!addresses.isEmpty, "a dial without an address")
    self.loop = loop
    self.timeout = timeout
    self.completion = completion
    deadline = MonotonicClock.now + timeout
    remainingAddresses = Self.interleaveFamilies(addresses)[...]
    startNextAttempt()
  }

  /// Aborts all attempts and closes their sockets. The completion handler is not called.
  package func cancel() {
    loop.assertCurrent()
    completion = nil
    cancelAttempts()
  }

  private func startNextAttempt() {
    guard let address = remainingAddresses.popFirst() else { return }
    attemptCount += 1
    let number = attemptCount
    let remainingTime = max(.milliseconds(1), deadline - MonotonicClock.now)
    // The closure captures `self` strongly, which keeps this connector alive while any attempt is running.
    attempts[number] = TCPConnector.start(address, loop, remainingTime) { [self] in attemptFinished(number, $0) }
    nextAttemptTimer =
      remainingAddresses.isEmpty
      ? nil : loop.schedule(after: LoopLimits.connectionAttemptDelay) { [self] in startNextAttempt() }
  }

  private func attemptFinished(_ number: Int, _ result: Result<TCPConnection, LoopError>) {
    attempts[number] = nil
    switch result {
    case .success: finish(result)
    case .failure(let error):
      // Start another attempt only if it can help. It cannot after a timeout, or if file descriptors or local ports are
      // exhausted. Exhaustion fails the connect at once; any other error does so only if no attempt is still running.
      if remainingAddresses.isEmpty || error.code == .timeout || error.code == .exhausted {
        if attempts.isEmpty || error.code == .exhausted { finish(result) }
      } else {
        nextAttemptTimer?.cancel()
        startNextAttempt()
      }
    }
  }

  private func finish(_ result: Result<TCPConnection, LoopError>) {
    let completion = self.completion
    self.completion = nil
    cancelAttempts()
    completion?(result)
  }

  private func cancelAttempts() {
    remainingAddresses = []
    nextAttemptTimer?.cancel()
    nextAttemptTimer = nil
    let runningAttempts = attempts.values
    attempts = [:]
    for attempt in runningAttempts { attempt.cancel() }
  }

  /// Alternates between the address families, starting with the family of the first address and keeping the order
  /// within each family. For example, the IPv6 addresses A, B followed by the IPv4 addresses C, D become A, C, B, D.
  static func interleaveFamilies(_ addresses: [SocketAddress]) -> [SocketAddress] {
    let isInFirstFamily = { (address: SocketAddress) in address.isIPv6 == addresses[0].isIPv6 }
    let first = addresses.filter(isInFirstFamily)
    let second = addresses.filter { !isInFirstFamily($0) }
    return (0..<max(first.count, second.count)).flatMap { index in
      [first, second].compactMap { index < $0.count ? $0[index] : nil }
    }
  }
}
