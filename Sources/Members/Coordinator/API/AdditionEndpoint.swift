import Batch
import Clockwork
import HTTP
import Loop
import Messages
import Net

/// Handles `POST /batches/{id}/tasks` and `POST /batches/{id}/close`, which add tasks to an open batch (one that
/// accepts more tasks after its submission) and close it.
///
/// A batch's `intake` writes the added tasks to the journal and remembers the requests' idempotency keys. It is nil
/// once the batch has ended. A batch with `manifest.poolJoin` rejects additions, because it creates its tasks from
/// pools (named collections of input items).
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
    guard let intake = batch.intake else { return try replayResponse(exchange, head, of: batch) }
    if let key = head.scopedKey(of: exchange) {
      switch intake.keys[key] {
      case .inProgress?: throw .keyInUse
      case .accepted(let earlier, _)?: return handleReusedKey(exchange, head, with: earlier, batch)
      // The key looks unused, but reject it if a database failover lost its request, whose tasks may have run.
      case nil: try keys.lost.check(key.within(batch: batch.id))
      }
    }
    guard intake.state == .open else { throw .closedBatch(batch) }
    let target = OpenBatch(batch: batch, intake: intake, writer: journal.writer, renderer: renderer)
    let addition = try TaskAddition(exchange, head, to: target, admission)
    if let key = head.scopedKey(of: exchange) { intake.reserve(key: key) }
    addition.start()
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

  /// Handles a request to a batch that has ended. Such a batch accepts no tasks, but a repeat of a request that it
  /// accepted earlier still gets that request's receipt (the indexes assigned to its tasks).
  private func replayResponse(
    _ exchange: HTTPExchange, _ head: SubmissionHead, of batch: BatchRecord
  ) throws(Problem) {
    guard batch.manifest.isOpen, let key = head.scopedKey(of: exchange) else { throw .closedBatch(batch) }
    batch.journal.findAddition(key) { [self] lookup in
      guard case .success(let earlier) = lookup else { return exchange.respond(.unreadable) }
      guard let earlier else { return exchange.respond(.closedBatch(batch)) }
      handleReusedKey(exchange, head, with: earlier, batch)
    }
  }

  /// Handles a reused idempotency key. An identical request gets the original receipt, and a different request is
  /// rejected.
  private func handleReusedKey(
    _ exchange: HTTPExchange, _ head: SubmissionHead, with earlier: BatchManifest.Addition, _ batch: BatchRecord
  ) {
    head.compareBody(of: exchange, with: earlier.digest) { [renderer] isSame in
      guard isSame else { return exchange.respond(.keyReused) }
      exchange.respond(json: renderer.bytes(of: batch, receipt: earlier.receipt))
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
    intake.add(offer) { problem in
      if let problem { return completion(.failure(problem)) }
      let document = renderer.bytes(of: batch, receipt: intake.latestReceipt)
      completion(.success(("/batches/\(batch.id.text)", document)))
    }
  }

  func release(key: ScopedKey) { intake.release(key: key) }
}
