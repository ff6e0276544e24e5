import Batch
import Clockwork
import Loop
import Net

/// Visits the dead letters (failed tasks) that a queue has when a request arrives. A queue is a chain of batches
/// (segments), and the failures of each segment are copied to a `DeadLetterLog`. The scan brings each log up to date
/// and then reads it in chunks.
///
/// Guarded by: the loop's thread, on which every step runs.
final class DeadLetterScan<Value: Sendable>: @unchecked Sendable {
  /// Handles one chunk, and then calls `next` with nil to continue or with an error to end the scan.
  typealias Visit = (DeadLetterLog, DeadLetterWalk<Value>.Piece, _ next: @escaping (Problem?) -> Void) -> Void

  /// An upper bound on the dead letters that were skipped because their segment or log cannot be read or copied now.
  private(set) var unavailable = 0
  private let queue: QueueRecord
  private let exchange: HTTPExchange
  /// Reports whether another coordinator has taken over, which ends the scan.
  private let fencing: Fencing
  private let select: @Sendable (DeadLetter) -> Value?
  /// The segments still to visit, each with the sequence number of the last result to include.
  private var segments: ArraySlice<(id: UUIDv7, through: Int)>
  /// The visitor from `start`. The placeholder only calls `next(nil)`.
  private var visit: Visit = { $2(nil) }
  private var done: (Problem?) -> Void = { _ in }
  private var deadLetters: DeadLetters { queue.deadLetters }

  /// - Parameter select: returns nil for a dead letter to skip. It may be called off the event loop.
  init(
    of queue: QueueRecord, _ exchange: HTTPExchange, _ fencing: Fencing,
    select: @escaping @Sendable (DeadLetter) -> Value?
  ) {
    self.queue = queue
    self.exchange = exchange
    self.fencing = fencing
    self.select = select
    segments = queue.deadLetters.segments(in: queue.chain)[...]
  }

  var remainingSegments: [UUIDv7] { segments.map(\.id) }

  /// - Parameter done: called once, with a problem if the scan has ended early.
  func start(visit: @escaping Visit, done: @escaping (Problem?) -> Void) {
    self.visit = visit
    self.done = done
    if let stopReason { return finish(stopReason) }
    deadLetters.whenReady { [self] problem in if let problem { finish(problem) } else { updateNext() } }
  }

  /// The reason why the scan must stop, if any.
  private var stopReason: Problem? {
    guard exchange.isOpen else { return .submitterLeft }
    return queue.isDropped ? QueueProblem.missing(queue.name) : fencing.refusal
  }

  private func updateNext() {
    guard let (id, through) = segments.popFirst() else { return finish(nil) }
    if let stopReason { return finish(stopReason) }
    let mayCopy = deadLetters.store.hasSpaceForEarlyCopy
    deadLetters.copier.update(id, through: mayCopy ? through : 0) { [self] problem in
      if problem != nil || !mayCopy { unavailable += deadLetters.copier.uncopied(in: id) }
      guard let log = deadLetters.store[id] else { return proceed() }
      // Skip a log in which some dead letters were already retried by a batch but are still marked as pending.
      guard deadLetters.copier.hasUnsettledRetries(id) else { return walk(log, through: through) }
      unavailable += log.index.pending
      proceed()
    }
  }

  private func walk(_ log: DeadLetterLog, through seq: Int) {
    var interruption: Problem?
    let walk = deadLetters.store.walk(log, .pending) { [select] in
      $0.seq <= seq ? select($0) : nil
    }
    walk.start { [self] piece, next in
      interruption = stopReason
      if let interruption { return next(interruption) }
      visit(log, piece) { problem in
        interruption = problem
        next(problem)
      }
    } done: { [self] problem in
      if let interruption { return finish(interruption) }
      if problem != nil { unavailable += log.index.pending }
      proceed()
    }
  }

  private func proceed() { exchange.loop.execute { self.updateNext() } }

  /// Releases both callbacks, which retain the scan, and calls `done`.
  private func finish(_ problem: Problem?) {
    visit = { $2(nil) }
    Swift.exchange(&done, with: { _ in })(problem)
  }
}
