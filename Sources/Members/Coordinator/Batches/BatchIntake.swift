import Batch
import Clockwork
import Loop
import Net

/// Passes more tasks for an open batch, and its closing, to the journal machine, and keeps their idempotency keys.
///
/// Guarded by: the loop's thread.
final class BatchIntake: @unchecked Sendable {
  private let id: UUIDv7
  private unowned let batch: BatchRecord
  private let writer: JournalWriter
  private let loop: EventLoop
  /// Told when nothing more is taken.
  var onStopped: () -> Void = {}
  /// Keys of calls, and what came under them. A segment has none, because its queue keeps them.
  private(set) var keys: AdditionKeys
  /// Of the tasks that became durable last. The machine acknowledges their request before it publishes others.
  private(set) var latestReceipt: TaskReceipt?

  /// - Parameter additions: those that an earlier coordinator accepted.
  init(_ batch: BatchRecord, _ writer: JournalWriter, on loop: EventLoop, additions: [BatchManifest.Addition] = []) {
    id = batch.id
    self.batch = batch
    self.writer = writer
    self.loop = loop
    keys = AdditionKeys(batch.manifest.queue == nil ? additions : [])
  }

  var state: IntakeState { writer.machine.intakeState(of: id) }

  func reserve(key: ScopedKey) { keys.reserve(key) }
  func release(key: ScopedKey) { keys.release(key) }

  func accepted(_ receipt: TaskReceipt, under addition: BatchManifest.Addition?) {
    latestReceipt = receipt
    if let addition, batch.manifest.queue == nil { keys.bind(addition) }
  }

  /// - Parameter answer: told once the tasks are durable, or why none of them was kept.
  func add(_ offer: consuming TaskOffer, _ answer: @escaping (Problem?) -> Void) {
    // By the calendar of the batch's creation: the clock may have been set since.
    writer.feed(.addTasks(id, offer, at: batch.timestamp(of: loop.now), request(answer)))
  }

  /// Closes it for good; `answer` is told once that is durable.
  func close(_ answer: @escaping (Problem?) -> Void) { writer.feed(.close(id, request(answer))) }

  private func request(_ answer: @escaping (Problem?) -> Void) -> JournalMachine.Request {
    writer.request { [batch, unowned writer] refusal in
      switch refusal {
      case nil:
        batch.tellFollowers()
        answer(nil)
      case .closed?: answer(.closedBatch(batch))
      case .full?: answer(.batchFull)
      case .storeFailed?: answer(.noSpace(writer.lastTrouble))
      }
    }
  }
}

extension Problem {
  /// Why a batch takes no more tasks, and what to do with them.
  static func closedBatch(_ batch: BatchRecord) -> Problem {
    let why =
      if !batch.manifest.isOpen {
        "It was not submitted as an open batch (\"open\":true or ?open=true)."
      } else if batch.intake?.state == .cancelled || batch.outcome?.progress.isCancelled == true {
        "It was cancelled."
      } else {
        "It was closed."
      }
    return Problem(
      status: 409, code: "batch_closed", title: "The batch accepts no more tasks",
      detail: "\(why) Nothing was added; submit these tasks as a new batch with POST /batches.")
  }

  static let batchFull = Problem(
    status: 409, code: "batch_full", title: "The batch is full",
    detail: "A batch has at most \(TaskTable.countLimit) tasks; submit these as a new batch.")
}
