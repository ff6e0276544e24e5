import Batch
import Clockwork
import HTTP
import Loop
import Messages
import Net

/// Handles `POST /batches/{id}/tasks` and `POST /batches/{id}/close`, which add tasks to an open batch (one that
/// accepts more tasks after its submission) and close it.
///
/// A batch's `intake` writes the added tasks to the journal. It is nil once the batch has ended. A batch with
/// `manifest.poolJoin` rejects additions, because it creates its tasks from pools (named collections of input items).
///
/// Guarded by: the loop's thread.
final class AdditionEndpoint {
  private let keys: IdempotencyKeys
  private let journal: Journal
  private let renderer: BatchRenderer
  private let admission: TaskAddition.Admission
  private let log: Log

  init(keys: IdempotencyKeys, journal: Journal, renderer: BatchRenderer, admission: TaskAddition.Admission, log: Log) {
    self.keys = keys
    self.journal = journal
    self.renderer = renderer
    self.admission = admission
    self.log = log
  }

  func addTasks(_ batch: BatchRecord, _ exchange: HTTPExchange) throws(Problem) {
    let head = try SubmissionHead(of: .addition, exchange)
    guard batch.manifest.poolJoin == nil else { throw Self.fedByPools(batch) }
    guard let intake = batch.intake else { return try addTasks(toEnded: batch, exchange, head) }
    guard intake.state == .open else {
      return try replayResponse(exchange, head, of: batch, in: .closedBatch(batch.id))
    }
    try OpenBatch(batch: batch, intake: intake, writer: journal.writer, renderer: renderer)
      .serve(exchange, head, keys, admission)
  }

  func close(_ batch: BatchRecord, _ exchange: HTTPExchange) throws(Problem) {
    guard batch.manifest.isOpen else { throw .closedBatch(batch) }
    guard let intake = batch.intake else {
      return exchange.respond(json: renderer.bytes(of: batch))
    }
    if let failure = journal.engine.failure { throw .noSpace(failure) }
    log.audit(.closeBatch, batch.id.text, by: exchange)
    intake.close { [renderer] problem in
      if let problem { return exchange.respond(problem) }
      exchange.respond(json: renderer.bytes(of: batch))
    }
  }

  private func addTasks(toEnded batch: BatchRecord, _ exchange: HTTPExchange, _ head: SubmissionHead) throws(Problem) {
    guard batch.manifest.isOpen, let key = head.scopedKey(of: exchange) else { throw .closedBatch(batch) }
    batch.journal.findAddition(key) { [self] lookup in
      guard case .success(let found) = lookup else { return exchange.respond(.unreadable) }
      do throws(Problem) {
        try replayResponse(exchange, head, of: batch, in: .endedBatch(batch.id, found: found))
      } catch { exchange.respond(error) }
    }
  }

  /// Handles a request to a batch that accepts no more tasks. A repeat of a request that it accepted earlier still gets
  /// that request's receipt (the indexes assigned to its tasks).
  private func replayResponse(
    _ exchange: HTTPExchange, _ head: SubmissionHead, of batch: BatchRecord, in scope: KeyScope
  ) throws(Problem) {
    try keys.performOnce(exchange, head, in: scope) { [renderer] in
      exchange.respond(json: renderer.bytes(of: batch, receipt: $0.receipt))
    } perform: { _ throws(Problem) in
      throw .closedBatch(batch)
    }
  }

  private static func fedByPools(_ batch: BatchRecord) -> Problem {
    let names = batch.manifest.poolJoin?.sources.map(\.name).joined(separator: ", ") ?? ""
    return Problem(
      status: 409, code: "batch_closed", title: "The batch accepts no more tasks",
      detail: "Its tasks are created from pool items: add items to \(names) with POST /pools/{name}/items.")
  }
}

/// Adapts an open batch to `AdditionTarget`, the destination of a request that adds tasks. A `TaskOffer` holds the
/// tasks of one request.
private struct OpenBatch: AdditionTarget {
  let batch: BatchRecord
  let intake: BatchIntake
  let writer: JournalWriter
  let renderer: BatchRenderer

  var keyScope: KeyScope { .openBatch(batch.id) }
  var defaults: [UInt8]? { batch.manifest.defaults }
  var secretsOwner: UUIDv7? { batch.id }
  var refusal: Problem? { nil }

  /// The batch's size in the journal, without uploaded code. Small batches are exempt from the storage quota, and a
  /// Python program's code could otherwise use up that exemption before its first task.
  var heldBytes: Int { batch.journal.account.footprint.stored - writer.machine.code(of: batch.id).byteCount }

  func refusal(by quota: AdditionQuota) -> Problem {
    quota.refusal(
      instance: "/batches/\(batch.id.text)",
      fix: "continue in a new batch and close this one (`ignareo close \(batch.id.text)`), which lets retention "
        + "delete it and its results")
  }

  func check(_ task: TaskSpec) {}

  func add(_ offer: consuming TaskOffer, _ completion: @escaping (Result<Accepted, Problem>) -> Void) {
    intake.add(offer) { completion($0.map { .failure($0) } ?? .success((batch.id, intake.latestReceipt))) }
  }

  func document(_ accepted: Accepted) -> [UInt8] { renderer.bytes(of: batch, receipt: accepted.receipt) }
}
