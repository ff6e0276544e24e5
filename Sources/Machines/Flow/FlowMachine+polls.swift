internal import Clockwork

/// The `poll` step of a flow (a task that runs a scripted sequence of HTTP requests). A poll repeats a request until a
/// condition holds. One request and the check of its response are a round.
extension FlowMachine {
  /// The state of a running poll.
  struct Poll: Sendable {
    let request: RequestStep
    let until: Condition
    /// The interval between the starts of two rounds.
    let interval: Duration
    /// When the poll times out, and the timeout's length for error messages.
    let deadline: (at: Instant, after: Duration)?
    var roundStartedAt: Instant
    var rounds = 0
    /// Whether the server has sent any response, even an error.
    var hasServerResponded = false
    /// The error message of the last completed round. Nil if the condition was merely false.
    var lastError: String?
    /// The end of the delay that the server's last `Retry-After` header requested.
    var pausedUntil: Instant?

    /// The remainder of the `Retry-After` delay, or nil if there is none.
    func remainingPause(at now: Instant) -> Duration? { pausedUntil.flatMap { $0 > now ? $0 - now : nil } }
  }

  mutating func startRound(of poll: Poll, _ now: Instant) throws(FlowFailure) -> Effect {
    var poll = poll
    poll.roundStartedAt = now
    poll.rounds += 1
    return try send(poll.request, poll)
  }

  mutating func roundEnded(_ poll: Poll, _ response: FlowResponse, _ now: Instant) throws(FlowFailure) -> Effect {
    var poll = poll
    poll.hasServerResponded = true
    poll.lastError = nil
    var holds = false
    do throws(FlowFailure) {
      try store(response, of: poll.request)
      holds = try poll.until.holds(&variables)
    } catch {
      // The error may be temporary. For example, the server may briefly serve another page, or a dash instead of a
      // price.
      guard error.code == .assertion else { throw error }
      poll.lastError = error.message
    }
    return holds ? try advance(past: stepIndex, now) : try scheduleNextRound(poll, now)
  }

  /// Schedules another round after a transient failure, and rethrows any other failure.
  mutating func roundFailed(_ poll: Poll, _ failure: FlowFailure, _ now: Instant) throws(FlowFailure) -> Effect {
    guard failure.isTransient(afterResponse: poll.hasServerResponded) else { throw failure }
    var poll = poll
    if failure.code == .httpStatus { poll.hasServerResponded = true }
    // `isCutOff` means that the request timed out at about the poll's own deadline. That says nothing about the server,
    // so the previous round's outcome is kept for the error message, if there was a previous round.
    let isCutOff = failure.code == .timeout && poll.deadline.map { now + FlowLimits.minPollInterval >= $0.at } ?? false
    if !isCutOff || poll.rounds == 1 { poll.lastError = failure.message }
    poll.pausedUntil = failure.retryAfter.map { now + $0 }
    return try scheduleNextRound(poll, now)
  }

  /// Schedules the next round, or throws if it would start after the deadline. Rounds start one interval apart, but
  /// never before the previous response has arrived and its `Retry-After` delay has passed.
  private mutating func scheduleNextRound(_ poll: Poll, _ now: Instant) throws(FlowFailure) -> Effect {
    let retryAfter = poll.remainingPause(at: now)
    let next = max(now + (retryAfter ?? .zero), poll.roundStartedAt + poll.interval)
    if let deadline = poll.deadline, next >= deadline.at {
      let length = "\(deadline.after.secondsText) s and \(poll.rounds) \(poll.rounds == 1 ? "round" : "rounds")"
      let summary =
        poll.lastError == nil ? "the condition was not met within \(length)" : "still failing after \(length)"
      let pause = retryAfter.map { "; its Retry-After of \($0.secondsText) s leaves no time for another round" } ?? ""
      var failure = FlowFailure(.timeout, "\(summary)\(lastOutcome(of: poll))\(pause)")
      failure.retryAfter = retryAfter
      throw failure
    }
    state = .betweenPolls(poll)
    return .sleep(until: next)
  }

  /// Describes the outcome of the last round, as a suffix for an error message.
  mutating func lastOutcome(of poll: Poll) -> String {
    if let lastError = poll.lastError { return ": \(lastError)" }
    guard poll.hasServerResponded else { return "" }
    return ": \(poll.until.failureReason(&variables)); it waited until \(poll.until.text)"
  }
}

extension FlowFailure {
  /// Whether the same request may succeed soon. DNS and TLS errors are transient only if the server has responded
  /// before, because they otherwise suggest a wrong host name or certificate.
  fileprivate func isTransient(afterResponse hasServerResponded: Bool) -> Bool {
    switch code {
    case .connect, .lost, .timeout: true
    case .httpStatus: isRetryable == true
    case .dns, .tls: hasServerResponded
    case .badArguments, .tooLarge, .assertion, .rejected, .internal: false
    }
  }
}
