internal import Gate
internal import HTTP
internal import Loop
internal import Messages
internal import Net

/// One request of a task at the gate. A task's first request also carries the task's own start.
///
/// Guarded by: the thread of the attempt's loop.
final class HopPermit: RequestPermit {
  private let pass: TaskPass
  /// Nil if requests are not limited, as under a custom key.
  private let ticket: GateTicket?
  private var wasSent = false
  private var isFinished = false

  init(_ pass: TaskPass, _ ticket: GateTicket?) { (self.pass, self.ticket) = (pass, ticket) }

  func admit(orResume resume: @escaping () -> Void) -> Bool {
    ticket?.admit(.request, orResume: resume) ?? true
  }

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

  private func observation(_ outcome: HopOutcome, isRateLimit: Bool) -> HostOutcome {
    switch outcome {
    case .response(let status, let headers, let latency) where ticket?.terms.limit.isAuto == true:
      .response(
        status: isRateLimit ? 429 : status, latency: latency,
        quotas: Quota.all(in: headers, now: WallClock.now), check: pass.healthCheck(status: status, headers: headers))
    case .response(let status, _, let latency): .response(status: isRateLimit ? 429 : status, latency: latency)
    case .connectionFailed: .connectionFailed
    case .timedOut: .timedOut
    // The attempt's clock stops in the node's own queues, so an unsent request that timed out was connecting.
    case .abandoned where pass.hasTimedOut: wasSent ? .timedOut : .connectionFailed
    case .abandoned: .abandoned
    }
  }
}
