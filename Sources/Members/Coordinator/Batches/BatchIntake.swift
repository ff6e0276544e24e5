import Batch
import Clockwork
import Loop
import Net

/// Accepts more tasks for an open batch (one that can grow after its submission) until it is closed. It forwards these
/// requests to the journal's state machine.
///
/// Guarded by: the loop's thread.
final class BatchIntake: @unchecked Sendable {
  private let id: UUIDv7
  private unowned let batch: BatchRecord
  private let writer: JournalWriter
  private let loop: EventLoop
  /// Called when the batch stops accepting tasks.
  var onStopped: () -> Void = {}
  /// The indexes of the tasks that became durable most recently. It is valid in a request's completion handler, because
  /// the state machine completes each request before it publishes further tasks.
  var latestReceipt: TaskReceipt?

  init(_ batch: BatchRecord, _ writer: JournalWriter, on loop: EventLoop) {
    id = batch.id
    self.batch = batch
    self.writer = writer
    self.loop = loop
  }

  var state: IntakeState { writer.query { $0.intakeState(of: id) } }

  /// Adds a group of tasks atomically. Calls `completion` with nil once they are durable, or with an error if none was
  /// stored.
  func add(_ offer: consuming TaskOffer, _ completion: @escaping (Problem?) -> Void) {
    // Derive the timestamp from the batch's creation time, because the system clock may have been changed since.
    writer.feed(.addTasks(id, offer, at: batch.timestamp(of: loop.now), request(completion)))
  }

  /// Closes the batch permanently, and calls `completion` once that is durable.
  func close(_ completion: @escaping (Problem?) -> Void) { writer.feed(.close(id, request(completion))) }

  /// Wraps `completion` in a journal request, which translates the journal's refusal into an HTTP error.
  private func request(_ completion: @escaping (Problem?) -> Void) -> JournalMachine.Request {
    writer.request { [batch, unowned writer] refusal in
      switch refusal {
      case nil:
        batch.notifyFollowers()
        completion(nil)
      case .closed?: completion(.closedBatch(batch))
      case .full?: completion(.batchFull)
      case .storeFailed?: completion(.noSpace(writer.lastFailure))
      }
    }
  }
}

extension Problem {
  /// The error for a batch that accepts no more tasks, with the reason and advice for the client.
  static func closedBatch(_ batch: BatchRecord) -> Problem {
    let reason =
      if !batch.manifest.isOpen {
        "It was not submitted as an open batch (\"open\":true or ?open=true)."
      } else if batch.intake?.state == .cancelled || batch.outcome?.progress.isCancelled == true {
        "It was cancelled."
      } else {
        "It was closed."
      }
    return Problem(
      status: 409, code: "batch_closed", title: "The batch accepts no more tasks",
      detail: "\(reason) Nothing was added; submit these tasks as a new batch with POST /batches.")
  }

  static let batchFull = Problem(
    status: 409, code: "batch_full", title: "The batch is full",
    detail: "A batch has at most \(TaskTable.maxCount) tasks; submit these as a new batch.")
}
