internal import Loop

/// A wait for a set of tasks to end. The wait finishes when all the tasks have ended, when it times out, or when the
/// caller abandons it.
///
/// Guarded by: the event loop of the node's `TaskPool`.
final class Join: @unchecked Sendable {
  private enum State {
    case waiting(remaining: Int, timer: LoopTimer?, done: (_ all: Bool) -> Void)
    case over
  }

  private var state = State.over

  /// Calls `done` once, with whether all the tasks have ended. If no task is unfinished or `duration` is not positive,
  /// `done` is called before the initializer returns.
  init(_ records: [TaskRecord], for duration: Duration, on loop: EventLoop, done: @escaping (_ all: Bool) -> Void) {
    let unfinished = records.filter { !$0.hasEnded }
    guard !unfinished.isEmpty, duration > .zero else {
      done(unfinished.isEmpty)
      return
    }
    let timer = loop.schedule(after: duration) { [weak self] in self?.finish(false) }
    state = .waiting(remaining: unfinished.count, timer: timer, done: done)
    for record in unfinished {
      record.joins.removeAll(where: \.isOver)
      record.joins.append(self)
    }
  }

  private var isOver: Bool {
    if case .over = state { true } else { false }
  }

  /// Records that one of the tasks has ended.
  func taskDidEnd() {
    guard case .waiting(let remaining, let timer, let done) = state else { return }
    if remaining == 1 { return finish(true) }
    state = .waiting(remaining: remaining - 1, timer: timer, done: done)
  }

  /// Ends the wait without calling `done`, because the caller is no longer waiting.
  func abandon() {
    guard case .waiting(_, let timer, _) = state else { return }
    timer?.cancel()
    state = .over
  }

  private func finish(_ allEnded: Bool) {
    guard case .waiting(_, let timer, let done) = state else { return }
    timer?.cancel()
    state = .over
    done(allEnded)
  }
}
