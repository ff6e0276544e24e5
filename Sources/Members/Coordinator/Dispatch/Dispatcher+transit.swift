import Batch
import Clockwork
import Loop

extension Dispatcher {
  /// Dispatches nothing new, and lets non-repeatable tasks that are journaled as sent reach their nodes. The next
  /// coordinator would otherwise have to end those for nodes of older releases as unknown.
  func finishSending(within wait: Duration) async {
    await withUnsafeContinuation { (continuation: UnsafeContinuation<Void, Never>) in
      loop.execute { [self] in
        feed(.full(true))
        awaitTransit(until: loop.now + min(wait, CoordinatorLimits.transitWait)) { continuation.resume() }
      }
    }
  }

  private func awaitTransit(until deadline: Instant, _ done: @escaping () -> Void) {
    guard machine.hasTasksInTransit, loop.now < deadline else { return done() }
    loop.schedule(after: .milliseconds(5)) { [self] in awaitTransit(until: deadline, done) }
  }
}
