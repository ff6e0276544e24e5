/// The type-erased base class of objects that wait for spawned child tasks to end.
class AnyTaskWait {
  /// Whether the wait has completed or was cancelled, so that it can be discarded.
  var isOver: Bool { true }

  /// Called when an awaited task has ended. `tag` is the value with which this wait was added to that task.
  func taskHasEnded(_ task: TaskRun, tag: Int) {}
}

/// The waiters of one spawned task. Guarded by: the thread of that task's event loop.
final class TaskWaits {
  private static let minSweepThreshold = 8

  private(set) var waits: [(wait: AnyTaskWait, tag: Int)] = []
  /// The count at which finished waits are removed. It is twice the number of waits that remained after the last sweep,
  /// so a task that outlives many waits retains few of them, and adding a wait takes amortized constant time.
  private var sweepThreshold = TaskWaits.minSweepThreshold

  func add(_ wait: AnyTaskWait, tag: Int = 0) {
    if waits.count >= sweepThreshold {
      waits.removeAll(where: \.wait.isOver)
      sweepThreshold = max(Self.minSweepThreshold, 2 * waits.count)
    }
    waits.append((wait, tag))
  }

  func notify(_ task: TaskRun) { for (wait, tag) in waits { wait.taskHasEnded(task, tag: tag) } }
}

/// A wait for the result of one task. The continuation is resumed exactly once: when the awaited task ends, or when the
/// waiting task is cancelled, whichever happens first.
// Guarded by: the thread of the awaited task's loop.
final class TaskWait<Value: Sendable>: AnyTaskWait, @unchecked Sendable {
  private enum State {
    case idle
    case waiting(UnsafeContinuation<Value, any Error>)
    case cancelled
    case over
  }

  private var state = State.idle

  override var isOver: Bool {
    switch state {
    case .idle, .waiting: false
    case .cancelled, .over: true
    }
  }

  func begin(_ continuation: UnsafeContinuation<Value, any Error>) {
    if case .cancelled = state { return continuation.resume(throwing: CancellationError()) }
    state = .waiting(continuation)
  }

  func cancel() {
    let before = state
    state = .cancelled
    if case .waiting(let continuation) = before { continuation.resume(throwing: CancellationError()) }
  }

  override func taskHasEnded(_ task: TaskRun, tag: Int) {
    guard case .waiting(let continuation) = state else { return }
    guard let task = task as? SpawnedTask<Value> else { preconditionFailure("a wait for another type of value") }
    state = .over
    do { continuation.resume(returning: try task.result()) } catch { continuation.resume(throwing: error) }
  }
}
