import Batch
import Loop
import Net

/// Stores a queue's cursors (`NamedCursor`) in the settings of its open segments, from which later segments inherit
/// them. A queue is a chain of batches, called segments.
///
/// Guarded by: the loop's thread.
final class CursorWriter {
  private let controller: BatchController
  private let journal: Journal
  private let waiters: WaitList
  private var writesInProgress = 0
  /// The names that a restarted coordinator would find.
  private var durableNames: Set<String> = []
  private var latestNames: Set<String> = []

  init(_ controller: BatchController, _ journal: Journal, on loop: EventLoop) {
    self.controller = controller
    self.journal = journal
    waiters = WaitList(on: loop)
  }

  /// Writes to each segment the cursors that it lacks, or that hold other segments than it has stored.
  func store(_ cursors: [String: NamedCursor], in segments: [BatchRecord]) {
    latestNames = Set(cursors.keys)
    // The extra count belongs to the final call of `endWrite`.
    writesInProgress += 1
    for segment in segments {
      var change = BatchChange()
      change.queue = segment.change.queue.change(storing: cursors)
      guard !change.isEmpty else { continue }
      writesInProgress += 1
      // On a full disk, it is an acknowledgement that frees space.
      let revoke = journal.grantReserve(to: [segment])
      controller.change(segment, isPaused: nil, change) { [self] in
        revoke()
        endWrite()
      }
    }
    endWrite()
  }

  /// Calls `then` once the changes so far are durable.
  func whenDurable(_ then: @escaping (Problem?) -> Void) {
    guard writesInProgress > 0 else { return then(nil) }
    waiters.wait { [journal] problem in then(problem.map { journal.engine.failure.map(Problem.noSpace) ?? $0 }) }
  }

  /// Like `whenDurable`, but a failing journal stops only a new cursor. The stored position of any other is merely
  /// old, and holds more than it has to.
  func whenHolding(_ name: String, _ then: @escaping (Problem?) -> Void) {
    guard durableNames.contains(name) else { return whenDurable(then) }
    if journal.engine.failure == nil { whenDurable { _ in then(nil) } } else { then(nil) }
  }

  private func endWrite() {
    writesInProgress -= 1
    durableNames.formIntersection(latestNames)
    guard writesInProgress == 0 else { return }
    durableNames = latestNames
    waiters.resumeAll(nil)
  }
}
