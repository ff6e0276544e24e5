internal import Gate
internal import HTTP
internal import Loop
internal import Messages
internal import Net

/// Takes one hop (a single HTTP request, such as one redirect) of a task through the gate, the node's rate and
/// concurrency limiter, and reports the outcome to the gate.
///
/// Before its first hop is sent, a task also waits for its own rate limit, which its `TaskPass` tracks.
///
/// Guarded by: the thread of the attempt's loop.
final class HopPermit: RequestPermit {
  private let pass: TaskPass
  /// The hop's entry at the gate. Nil if individual requests are not limited, for example when the task has a custom
  /// rate-limit key.
  private let ticket: GateTicket?
  private var wasSent = false
  private var isFinished = false

  init(_ pass: TaskPass, _ ticket: GateTicket?) {
    self.pass = pass
    self.ticket = ticket
  }

  func admit(orResume resume: @escaping () -> Void) -> Bool {
    ticket?.admit(.request, orResume: resume) ?? true
  }

  /// Returns whether the request may be sent now, which both the task's and the hop's rate limit must allow. If not,
  /// `resume` is called once they do.
  func clearToSend(orResume resume: @escaping () -> Void) -> Bool {
    guard !isFinished else { return false }
    let retry = { [self] in if clearToSend(orResume: resume) { resume() } }
    return pass.start(orRetry: retry) && ticket?.start(orRetry: retry) ?? true
  }

  func didSend() { wasSent = true }

  func finish(_ outcome: HopOutcome) {
    isFinished = true
    var isRateLimit = false
    if case .response(let status, let headers, _) = outcome, status >= 400, RetryAdvice.pausingStatuses.contains(status)
    {
      let advice = RetryAdvice(status: status, headers: headers, now: WallClock.now)
      isRateLimit = advice.isRateLimit
      if let length = advice.delay, length > .zero { pass.pause(for: length, after: ticket) }
    }
    pass.finish(ticket, observation(outcome, isRateLimit: isRateLimit), wasSent: wasSent)
  }

  /// Converts the outcome for the gate. Any rate-limit response, such as a 403 that reports one, becomes a 429. An
  /// adaptive (`isAuto`) limit also gets the quota headers, and a URL with which it can later check the host's health.
  private func observation(_ outcome: HopOutcome, isRateLimit: Bool) -> HostOutcome {
    switch outcome {
    case .response(let status, let headers, let latency) where ticket?.terms.limit.isAuto == true:
      .response(
        status: isRateLimit ? 429 : status, latency: latency,
        quotas: Quota.all(in: headers, now: WallClock.now), check: pass.healthCheck(status: status, headers: headers))
    case .response(let status, _, let latency): .response(status: isRateLimit ? 429 : status, latency: latency)
    case .connectionFailed: .connectionFailed
    case .timedOut: .timedOut
    // Time spent in the node's own queues does not count toward the attempt's timeout, so a request that timed out
    // before it was sent must have been connecting.
    case .abandoned where pass.hasTimedOut: wasSent ? .timedOut : .connectionFailed
    case .abandoned: .abandoned
    }
  }
}
