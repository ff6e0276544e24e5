import Clockwork

/// Connects to a host by racing its addresses with Happy Eyeballs (RFC 8305, sections 4 and 5).
///
/// Address families are interleaved, starting with the family of the first address. The next attempt starts when the
/// previous one fails or after `LoopLimits.attemptDelay`. The first to succeed cancels all others.
package final class TCPDial: @unchecked Sendable {
  // Guarded by: the event loop's thread; each entry point asserts it.
  private let loop: EventLoop
  private let deadline: Instant
  private let timeout: Duration
  private var rest: ArraySlice<SocketAddress>
  private var attempts: [Int: TCPConnector] = [:]
  private var attemptCount = 0
  private var nextAttempt: LoopTimer?
  private var completion: ((Result<TCPConnection, LoopError>) -> Void)?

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
    (self.loop, self.timeout, self.completion) = (loop, timeout, completion)
    deadline = MonotonicClock.now + timeout
    rest = Self.inTurns(addresses)[...]
    begin()
  }

  /// Aborts all attempts and closes their sockets. The completion handler is not called.
  package func cancel() {
    loop.assertCurrent()
    completion = nil
    stop()
  }

  private func begin() {
    guard let address = rest.popFirst() else { return }
    attemptCount += 1
    let number = attemptCount
    let left = max(.milliseconds(1), deadline - MonotonicClock.now)
    // The attempts retain this object until the last one finishes.
    attempts[number] = TCPConnector.start(address, loop, left) { [self] in ended(number, $0) }
    nextAttempt = rest.isEmpty ? nil : loop.schedule(after: LoopLimits.attemptDelay) { [self] in begin() }
  }

  private func ended(_ number: Int, _ result: Result<TCPConnection, LoopError>) {
    attempts[number] = nil
    switch result {
    case .success: finish(result)
    case .failure(let error):
      // Another address cannot help after the timeout, or if file descriptors or local ports are exhausted.
      if rest.isEmpty || error.code == .timeout || error.code == .exhausted {
        if attempts.isEmpty || error.code == .exhausted { finish(result) }
      } else {
        nextAttempt?.cancel()
        begin()
      }
    }
  }

  private func finish(_ result: Result<TCPConnection, LoopError>) {
    let completion = self.completion
    self.completion = nil
    stop()
    completion?(result)
  }

  private func stop() {
    rest = []
    nextAttempt?.cancel()
    nextAttempt = nil
    let others = attempts.values
    attempts = [:]
    for attempt in others { attempt.cancel() }
  }

  /// Interleaves the address families: `a6 b6 c4 d4` becomes `a6 c4 b6 d4`.
  static func inTurns(_ addresses: [SocketAddress]) -> [SocketAddress] {
    let isFirst = { (address: SocketAddress) in address.isIPv6 == addresses[0].isIPv6 }
    let (first, second) = (addresses.filter(isFirst), addresses.filter { !isFirst($0) })
    return (0..<max(first.count, second.count)).flatMap { place in
      [first, second].compactMap { place < $0.count ? $0[place] : nil }
    }
  }
}
