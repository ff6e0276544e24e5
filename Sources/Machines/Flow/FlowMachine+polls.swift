internal import Clockwork

extension FlowMachine {
  struct Poll: Sendable {
    let request: RequestStep
    let until: Condition
    let every: Duration
    /// When it gives up, and after how long that is.
    let deadline: (at: Instant, after: Duration)?
    var roundBegan: Instant
    var rounds = 0
    /// The server has answered, whatever it was.
    var isReached = false
    /// Why the last round whose end was seen came to nothing; nil when its condition did not hold.
    var trouble: String?
    /// Until when the server last asked to be left alone.
    var pausedUntil: Instant?

    func pauseLeft(at now: Instant) -> Duration? { pausedUntil.flatMap { $0 > now ? $0 - now : nil } }
  }

  mutating func round(of poll: Poll, _ now: Instant) throws(FlowFailure) -> Effect {
    var poll = poll
    poll.roundBegan = now
    poll.rounds += 1
    return try send(poll.request, poll)
  }

  mutating func roundEnded(_ poll: Poll, _ response: FlowResponse, _ now: Instant) throws(FlowFailure) -> Effect {
    var poll = poll
    (poll.isReached, poll.trouble) = (true, nil)
    var holds = false
    do throws(FlowFailure) {
      try keep(response, of: poll.request)
      holds = try poll.until.holds(&variables)
    } catch {
      // A page may be another one for a moment, and a price a dash.
      guard error.code == .assertion else { throw error }
      poll.trouble = error.message
    }
    return holds ? try advance(past: place, now) : try rest(poll, now)
  }

  /// What may be better soon costs the poll one round.
  mutating func roundFailed(_ poll: Poll, _ failure: FlowFailure, _ now: Instant) throws(FlowFailure) -> Effect {
    guard failure.isHiccup(ofKnownServer: poll.isReached) else { throw failure }
    var poll = poll
    if failure.code == .httpStatus { poll.isReached = true }
    // The last request is cut off by the poll's own end: what was seen before says more.
    let isCutOff = failure.code == .timeout && poll.deadline.map { now + FlowLimits.shortestPause >= $0.at } ?? false
    if !isCutOff || poll.rounds == 1 { poll.trouble = failure.message }
    poll.pausedUntil = failure.retryAfter.map { now + $0 }
    return try rest(poll, now)
  }

  /// Rounds begin `every` after one another, never before the last one's answer is there, nor sooner than that asks.
  private mutating func rest(_ poll: Poll, _ now: Instant) throws(FlowFailure) -> Effect {
    let retryAfter = poll.pauseLeft(at: now)
    let next = max(now + (retryAfter ?? .zero), poll.roundBegan + poll.every)
    if let deadline = poll.deadline, next >= deadline.at {
      let length = "\(deadline.after.secondsText) s and \(poll.rounds) \(poll.rounds == 1 ? "round" : "rounds")"
      let end = poll.trouble == nil ? "the condition was not met within \(length)" : "still failing after \(length)"
      let pause = retryAfter.map { "; its Retry-After of \($0.secondsText) s leaves no time for another round" } ?? ""
      var failure = FlowFailure(.timeout, "\(end)\(seen(by: poll))\(pause)")
      failure.retryAfter = retryAfter
      throw failure
    }
    state = .resting(poll)
    return .sleep(until: next)
  }

  /// What the last round saw, as the end of a sentence.
  mutating func seen(by poll: Poll) -> String {
    if let trouble = poll.trouble { return ": \(trouble)" }
    guard poll.isReached else { return "" }
    return ": \(poll.until.unmet(&variables)); it waited until \(poll.until.text)"
  }
}

extension FlowFailure {
  /// Whether the same request may come to something soon. A name or a certificate that was good a moment ago is.
  fileprivate func isHiccup(ofKnownServer isKnown: Bool) -> Bool {
    switch code {
    case .connect, .lost, .timeout: true
    case .httpStatus: isRetryable == true
    case .dns, .tls: isKnown
    case .badArguments, .tooLarge, .assertion, .rejected, .internal: false
    }
  }
}
