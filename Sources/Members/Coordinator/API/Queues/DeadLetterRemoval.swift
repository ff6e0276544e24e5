import Batch
import Clockwork
import JSON
import Loop
import Net

/// Serves `POST /queues/{name}/retry` and `DELETE /queues/{name}/errors`, which retry or discard a queue's dead letters
/// (its failed tasks). A queue is a chain of batches (segments), and each segment has its own dead letter log.
///
/// Dead letters are processed in chunks. Each chunk is settled (durably marked as retried or discarded) before the next
/// one starts, so the response can report partial progress.
///
/// Guarded by: the loop's thread. The running scan keeps this object alive.
final class DeadLetterRemoval {
  private static let unavailableReason =
    "Their segments or logs cannot be read or copied now. If the storage is full, run the queue's consumers first."

  private let queue: QueueRecord
  private let exchange: HTTPExchange
  /// Reports whether another coordinator has taken over, which stops the scan.
  private let fencing: Fencing
  private let log: Log
  /// The query's filter that selects the dead letters.
  private let choice: RetryChoice
  /// Waits, with a timeout, until the current chunk is settled.
  private let settlement: WaitList
  private var removed = 0
  /// The number of selected dead letters that could not be removed.
  private var remaining = 0
  /// The error that stopped the removal. Once it is set, the remaining chunks are only counted.
  private var failure: Problem?

  init(in queue: QueueRecord, _ exchange: HTTPExchange, journal: Journal, fencing: Fencing, log: Log) throws(Problem) {
    self.queue = queue
    self.exchange = exchange
    self.fencing = fencing
    self.log = log
    choice = try RetryChoice(ofDeadLetters: RequestQuery(exchange))
    settlement = WaitList(on: exchange.loop, within: CoordinatorLimits.deadLetterWait)
    if let failure = journal.reserveFailure { throw .noSpace(failure) }
  }

  /// Marks the selected dead letters as discarded, without running their tasks.
  func discard() throws(Problem) {
    try run(.discardDeadLetters, counting: "discarded") { _ in
      ()
    } remove: { [self] log, piece, next in
      removed += piece.count
      awaitSettlement(next)
      log.settle(piece.map(\.item), as: .removed) { [settlement] in settlement.resumeAll(nil) }
    }
  }

  /// Adds the tasks of the selected dead letters to the queue again, subject to the same storage checks (`admission`)
  /// as new tasks.
  func retry(through target: QueueAddition, _ admission: TaskAddition.Admission) throws(Problem) {
    try run(.retryDeadLetters, counting: "retried") { [timeout = queue.settings.changedTimeout] in
      $0.taskToRetry(timeout: timeout)
    } remove: { [self] log, piece, next in
      let tasks = piece.compactMap { item, task in task.map { (item: item, task: $0) } }
      remaining += piece.count - tasks.count
      guard !tasks.isEmpty else { return next() }
      // No addition to the queue starts before its idempotency keys are loaded.
      queue.keys.loader.whenLoaded { [self] problem in
        if let problem { refuse(tasks.count, problem, next) } else { add(tasks, of: log, to: target, admission, next) }
      }
    }
  }

  /// Scans the selected dead letters and responds when done.
  ///
  /// - Parameters:
  ///   - action: the action for the audit log.
  ///   - name: the response field that holds the number removed.
  ///   - extract: returns the part of a dead letter that `remove` needs.
  ///   - remove: handles one chunk (a `Piece`), whose elements pair a dead letter's index in its log (`item`) with the
  ///     extracted value, and then calls `next`.
  private func run<Value: Sendable>(
    _ action: AuditAction, counting name: String, extract: @escaping @Sendable (DeadLetter) -> Value,
    remove: @escaping (DeadLetterLog, DeadLetterWalk<Value>.Piece, _ next: @escaping () -> Void) -> Void
  ) throws(Problem) {
    let scan = DeadLetterScan(of: queue, exchange, fencing) { [choice] in
      choice.includes($0) ? (value: extract($0), isUnsafe: choice.mustBeSafe && $0.mayHaveExecuted) : nil
    }
    try queue.deadLetters.lock(scan.remainingSegments, owner: queue.owner)
    checkSafety { [self] in
      log.audit(action, queue.name, detail: choice.text, by: exchange)
      scan.start { [self] log, piece, next in
        // `checkSafety` has not seen the dead letters that were unavailable then.
        let isInDoubt = choice.mustBeSafe && queue.deadLetters.areInDoubt(in: log.name.segment, fencing.dataDoubt)
        if piece.contains(where: { isInDoubt || $0.value.isUnsafe }) { failure = failure ?? RetryRisk.refusal }
        // After a failure, the remaining chunks are only counted.
        guard failure != nil else { return remove(log, piece.map { ($0.item, $0.value.value) }) { next(nil) } }
        remaining += piece.count
        next(nil)
      } done: { [self] interruption in
        queue.deadLetters.unlock()
        respond(counting: name, interruption, unavailable: scan.unavailable)
      }
    }
  }

  /// Calls `proceed`, or refuses the whole request and unlocks the dead letters if it must be safe and is not.
  private func checkSafety(_ proceed: @escaping () -> Void) {
    guard choice.mustBeSafe else { return proceed() }
    DeadLetterAssessment(of: queue, choice, exchange, fencing).start { [self] risk, interruption in
      guard let problem = interruption ?? (risk.isSafe ? nil : RetryRisk.refusal) else { return proceed() }
      queue.deadLetters.unlock()
      exchange.respond(problem)
    }
  }

  /// Adds one chunk's tasks to the queue's open segment, and calls `next` once the chunk is settled or has failed.
  private func add(
    _ tasks: [(item: Int, task: TaskSpec)], of log: DeadLetterLog, to target: QueueAddition,
    _ admission: TaskAddition.Admission,
    _ next: @escaping () -> Void
  ) {
    // Rotate before checking for space, because only a closed segment can finish and free its space.
    queue.rotateIfDue()
    let footprint = tasks.reduce(Footprint.zero) { $0 + Footprint(task: $1.task.bytes) }
    if let problem = admission.rejection(to: footprint, for: target, isRetry: true) {
      return refuse(tasks.count, problem, next)
    }
    queue.withOpenSegment(.ordinary) { [self] segmentResult in
      switch segmentResult.map(\.intake) {
      case .failure(let problem): refuse(tasks.count, problem, next)
      case .success(nil): preconditionFailure("a closed segment")
      case .success(let intake?):
        queue.deadLetters.retry(tasks, of: log, in: intake) { [self] problem in
          if let problem { return refuse(tasks.count, problem, next) }
          removed += tasks.count
          awaitSettlement(next)
        } settled: { [settlement] in
          settlement.resumeAll(nil)
        }
      }
    }
  }

  /// Counts `count` dead letters as not removed, and records the error, which stops further removals.
  private func refuse(_ count: Int, _ problem: Problem, _ next: () -> Void) {
    remaining += count
    failure = problem
    next()
  }

  private func awaitSettlement(_ next: @escaping () -> Void) {
    settlement.wait { [self] problem in
      failure = problem
      next()
    }
  }

  /// Responds with an error only if nothing was removed, because clients repeat a request that failed.
  ///
  /// - Parameters:
  ///   - name: the response field that holds the number removed.
  ///   - interruption: the error that ended the scan early, if any.
  ///   - unavailable: the number of dead letters that were skipped because they could not be read.
  private func respond(counting name: String, _ interruption: Problem?, unavailable: Int) {
    let remaining = remaining + unavailable
    if removed == 0, var problem = interruption ?? failure {
      if interruption == nil { problem.detail = "Dead letters left: \(remaining). \(problem.detail)" }
      return exchange.respond(problem)
    }
    var writer = JSONWriter()
    writer.object {
      $0.member(name, removed)
      guard remaining > 0 || interruption != nil || failure != nil else { return }
      // An interrupted scan has not counted all selected dead letters, so report the queue's total instead.
      $0.member("left", interruption == nil ? remaining : queue.deadLetterCount)
      let unreadable = unavailable > 0 ? Self.unavailableReason : nil
      let lost = "Their tasks are invalid or lost, so they can only be discarded."
      $0.member("reason", interruption.map { "\($0.title)." } ?? failure?.detail ?? unreadable ?? lost)
    }
    exchange.respond(json: writer.bytes)
  }
}
