import Clockwork
import Loop
import Net

/// Requests that wait for one operation on the journal, each with a deadline.
///
/// Guarded by: the loop's thread.
final class WaitList {
  private let loop: EventLoop
  private let deadline: Duration
  private var waiters: [Int: (timer: LoopTimer, resume: (Problem?) -> Void)] = [:]
  private var lastNumber = 0

  init(on loop: EventLoop, within deadline: Duration = CoordinatorLimits.changeAnswer) {
    self.loop = loop
    self.deadline = deadline
  }

  /// - Parameter resume: gets the operation's failure, or a 503 if it takes too long.
  func wait(_ resume: @escaping (Problem?) -> Void) {
    lastNumber += 1
    let timer = loop.schedule(after: deadline) { [self, lastNumber] in
      waiters.removeValue(forKey: lastNumber)?.resume(Self.timeout)
    }
    waiters[lastNumber] = (timer, resume)
  }

  /// In the order of their arrival. Those that wait again stay for the next call.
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
