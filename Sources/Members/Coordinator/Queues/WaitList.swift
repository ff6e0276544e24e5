import Clockwork
import Loop
import Net

/// A list of requests that wait for the same journal operation. Each request has its own timeout.
///
/// Guarded by: the loop's thread.
final class WaitList {
  private let loop: EventLoop
  private let waitTimeout: Duration
  private var waiters: [Int: (timer: LoopTimer, resume: (Problem?) -> Void)] = [:]
  private var lastNumber = 0

  init(on loop: EventLoop, within waitTimeout: Duration = CoordinatorLimits.changeResponseTimeout) {
    self.loop = loop
    self.waitTimeout = waitTimeout
  }

  /// - Parameter resume: called with nil on success, with the operation's error on failure, or with a 503 error on
  ///   timeout.
  func wait(_ resume: @escaping (Problem?) -> Void) {
    lastNumber += 1
    let timer = loop.schedule(after: waitTimeout) { [self, lastNumber] in
      waiters.removeValue(forKey: lastNumber)?.resume(Self.timeout)
    }
    waiters[lastNumber] = (timer, resume)
  }

  /// Resumes all waiters in arrival order. A waiter that calls `wait` again stays in the list until the next call.
  func resumeAll(_ failure: Problem?) {
    for (_, waiter) in exchange(&waiters, with: [:]).sorted(by: { $0.key < $1.key }) {
      waiter.timer.cancel()
      waiter.resume(failure)
    }
  }

  private static let timeout = Problem(
    status: 503, code: "busy", title: "The journal is slow",
    detail: "The request has waited too long for the journal's disk or database; retry shortly.", retryAfter: 1)
}
