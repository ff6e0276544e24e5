internal import Clockwork
internal import Loop
internal import Synchronization

/// A queue that reports which of a group of child tasks have ended, in the order in which they end. Each task is
/// identified by a tag, an integer that the consumer chooses. A single consumer takes the tags one at a time.
///
/// One object observes the whole group, so each task needs only two words of storage for it.
///
/// Guarded by: the loop's thread, except for the atomic `isShutDown`.
final class CompletionQueue: AnyTaskWait, @unchecked Sendable {
  private enum State {
    /// No consumer is waiting.
    case open
    case waiting(UnsafeContinuation<Int, any Error>)
    /// The consumer was cancelled. Later waits throw immediately.
    case cancelled
    /// The consumer no longer needs the results.
    case closed
  }

  private let loop: EventLoop
  private var state = State.open
  private var endedTags = FIFO<Int>()
  /// Whether this queue was cancelled or closed. It is atomic because tasks on other event loops read it.
  private let isShutDown = Atomic<Bool>(false)

  init(on loop: EventLoop) { self.loop = loop }

  override var isOver: Bool { isShutDown.load(ordering: .relaxed) }

  override func taskHasEnded(_ task: TaskRun, tag: Int) {
    if loop.isCurrent { enqueue(tag) } else { loop.execute { [self] in enqueue(tag) } }
  }

  func enqueue(_ tag: Int) {
    switch state {
    case .open: endedTags.append(tag)
    case .waiting(let continuation):
      state = .open
      continuation.resume(returning: tag)
    case .cancelled, .closed: break
    }
  }

  /// Removes and returns the tag of the earliest task that has ended, or nil if the queue is empty.
  func popFirst() -> Int? { endedTags.popFirst() }

  /// Resumes the continuation with the tag of the next task that ends.
  func wait(_ continuation: UnsafeContinuation<Int, any Error>) {
    switch state {
    // The caller may have been suspended since it found the queue empty.
    case .open: if let tag = popFirst() { continuation.resume(returning: tag) } else { state = .waiting(continuation) }
    case .cancelled: continuation.resume(throwing: CancellationError())
    case .waiting, .closed: preconditionFailure("two wait for the same tasks in one place")
    }
  }

  /// Cancels the current wait and all later waits. Safe to call from any thread.
  func cancel() { onLoop { $0.shutDown(as: .cancelled) } }

  /// Discards the queued tags and ignores later ones. Safe to call from any thread.
  func close() { onLoop { $0.shutDown(as: .closed) } }

  private func shutDown(as state: State) {
    let before = self.state
    self.state = state
    endedTags = FIFO()
    isShutDown.store(true, ordering: .relaxed)
    if case .waiting(let continuation) = before { continuation.resume(throwing: CancellationError()) }
  }

  private func onLoop(_ work: @escaping @Sendable (CompletionQueue) -> Void) {
    if loop.isCurrent { work(self) } else { loop.execute { [self] in work(self) } }
  }
}
