import Batch
import Clockwork
import HTTP
import Messages
import Net

/// `POST /batches/{id}/tasks` and `POST /batches/{id}/close`.
///
/// Guarded by: the loop's thread.
final class AdditionEndpoint {
  private let dispatcher: Dispatcher
  private let admission: TaskAddition.Admission

  init(dispatcher: Dispatcher, admission: TaskAddition.Admission) {
    (self.dispatcher, self.admission) = (dispatcher, admission)
  }

  func take(_ batch: BatchRecord, _ exchange: HTTPExchange) throws(Problem) {
    let options = try SubmissionOptions(ofAddition: exchange)
    guard batch.manifest.joining == nil else { throw Self.fedByPools(batch) }
    guard let intake = batch.intake else { return try answerAgain(exchange, options, of: batch) }
    if let key = options.scopedKey(of: exchange) {
      switch intake.keys[key] {
      case .reading?: throw .keyInUse
      case .taken(let earlier, _)?: return compare(exchange, options, with: earlier, batch)
      case nil: try dispatcher.book.lostKeys.check(key.within(batch: batch.id))
      }
    }
    guard intake.state == .open else { throw .closedBatch(batch) }
    let target = OpenBatch(batch: batch, intake: intake, dispatcher: dispatcher)
    let addition = try TaskAddition(exchange, options, to: target, admission)
    if let key = options.scopedKey(of: exchange) { intake.reserve(key: key) }
    addition.start()
  }

  func close(_ batch: BatchRecord, _ exchange: HTTPExchange) throws(Problem) {
    guard batch.manifest.isOpen else { throw .closedBatch(batch) }
    let dispatcher = dispatcher
    guard let intake = batch.intake else {
      return exchange.respond(json: BatchDocument.bytes(of: batch, dispatcher))
    }
    if let trouble = dispatcher.book.journal.engine.trouble { throw .noSpace(trouble) }
    dispatcher.log.audit(.closeBatch, batch.id.text, by: exchange)
    intake.close { problem in
      if let problem { return exchange.respond(problem) }
      exchange.respond(json: BatchDocument.bytes(of: batch, dispatcher))
    }
  }

  /// A batch that has ended takes nothing, but says of a call that it took what it said then.
  private func answerAgain(
    _ exchange: HTTPExchange, _ options: SubmissionOptions, of batch: BatchRecord
  ) throws(Problem) {
    guard batch.manifest.isOpen, let key = options.scopedKey(of: exchange) else { throw .closedBatch(batch) }
    batch.journal.findAddition(key) { [self] found in
      guard case .success(let earlier) = found else { return exchange.respond(.unreadable) }
      guard let earlier else { return exchange.respond(.closedBatch(batch)) }
      compare(exchange, options, with: earlier, batch)
    }
  }

  /// The key was used before: the same call is answered as it was, another one is refused.
  private func compare(
    _ exchange: HTTPExchange, _ options: SubmissionOptions, with earlier: BatchManifest.Addition, _ batch: BatchRecord
  ) {
    options.compareBody(of: exchange, with: earlier.digest) { [dispatcher] isSame in
      guard isSame else { return exchange.respond(.otherBody) }
      exchange.respond(json: BatchDocument.bytes(of: batch, dispatcher, receipt: earlier.receipt))
    }
  }

  private static func fedByPools(_ batch: BatchRecord) -> Problem {
    let names = batch.manifest.joining?.sources.map(\.name).joined(separator: ", ") ?? ""
    return Problem(
      status: 409, code: "batch_closed", title: "The batch accepts no more tasks",
      detail: "Its tasks are created from pool items: add items to \(names) with POST /pools/{name}/items.")
  }
}

private struct OpenBatch: AdditionTarget {
  let batch: BatchRecord
  let intake: BatchIntake
  let dispatcher: Dispatcher

  var defaults: [UInt8]? { batch.manifest.defaults }
  var refusal: Problem? { nil }

  /// Without its code, which would use up the exemption of a Python program before its first task.
  var heldBytes: Int { batch.journal.account.footprint.stored - dispatcher.writer.machine.code(of: batch.id).byteCount }

  var overQuota: Problem {
    AdditionQuota.refusal(
      instance: "/batches/\(batch.id.text)",
      fix: "continue in a new batch and close this one (`ignareo close \(batch.id.text)`), which lets retention "
        + "delete it and its results")
  }

  func check(_ task: TaskSpec) {}

  func add(_ offer: consuming TaskOffer, _ completion: @escaping (Result<Accepted, Problem>) -> Void) {
    intake.add(offer) { problem in
      if let problem { return completion(.failure(problem)) }
      let document = BatchDocument.bytes(of: batch, dispatcher, receipt: intake.latestReceipt)
      completion(.success(("/batches/\(batch.id.text)", document)))
    }
  }

  func release(key: ScopedKey) { intake.release(key: key) }
}
