import Batch
import Clockwork
import HTTP
import JSON
import Messages
import Net

/// `POST /batches/{id}/tasks` and `POST /batches/{id}/close`.
///
/// Guarded by: the loop's thread.
final class AdditionEndpoint {
  let dispatcher: Dispatcher
  private let journal: Journal
  fileprivate let room: CallRoom
  fileprivate let quota: AdditionQuota

  init(dispatcher: Dispatcher, journal: Journal, room: CallRoom, quota: AdditionQuota) {
    (self.dispatcher, self.journal, self.room, self.quota) = (dispatcher, journal, room, quota)
  }

  func take(_ batch: BatchRecord, _ exchange: HTTPExchange) throws(Problem) {
    let options = try SubmissionOptions(exchange)
    guard options.name == nil, options.callbackURL == nil, options.resultsTo == nil, !options.follows, !options.isOpen
    else {
      throw .badRequest(
        "?name=, ?callback_url=, ?results_to=, ?open= and ?follow= apply only to POST /batches; this endpoint "
          + "accepts tasks and their defaults.")
    }
    guard batch.manifest.joining == nil else { throw .fedByPools(batch) }
    guard let intake = batch.intake else { return try answerAgain(exchange, options, of: batch) }
    if let key = options.scopedKey(of: exchange) {
      switch intake.keys[key] {
      case .reading?: throw .keyInUse
      case .taken(let earlier)?: return compare(exchange, options, with: earlier, batch)
      case nil: try dispatcher.book.lostKeys.check(key.within(batch: batch.id))
      }
    }
    guard intake.state == .open else { throw .closedBatch(batch) }
    let addition = try Addition(exchange, options, to: batch, intake, self)
    if let problem = addition.obstacle { throw problem }
    if let key = options.scopedKey(of: exchange) { intake.reserve(key: key) }
    TaskReading(exchange, options, for: addition).start()
  }

  func close(_ batch: BatchRecord, _ exchange: HTTPExchange) throws(Problem) {
    guard batch.manifest.isOpen else { throw .closedBatch(batch) }
    let dispatcher = dispatcher
    guard let intake = batch.intake else {
      return exchange.respond(json: BatchDocument.bytes(of: batch, dispatcher))
    }
    if let problem = trouble { throw problem }
    dispatcher.log.audit(.closeBatch, batch.id.text, by: exchange)
    intake.close { problem in
      if let problem { return exchange.respond(problem) }
      exchange.respond(json: BatchDocument.bytes(of: batch, dispatcher))
    }
  }

  fileprivate var trouble: Problem? { journal.engine.trouble.map { .noSpace($0) } }

  fileprivate var isFull: Bool { !dispatcher.book.makeRoom() }

  /// Without its code, which would use up the exemption of a Python program before its first task.
  fileprivate func heldBytes(of batch: BatchRecord) -> Int {
    batch.journal.account.footprint.stored - journal.writer.machine.code(of: batch.id).byteCount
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
}

/// One call as it arrives: its tasks are gathered in memory, so that a call with a fault leaves nothing.
///
/// Guarded by: the loop's thread. Its reading keeps it alive, and then the batch's intake.
private final class Addition: TaskTaker {
  let draft: TaskDraft
  private let exchange: HTTPExchange
  private let options: SubmissionOptions
  private let batch: BatchRecord
  private let intake: BatchIntake
  private let endpoint: AdditionEndpoint
  private let gathering: Gathering

  /// Guarded by: the loop's thread.
  private final class Gathering {
    var offer = TaskOffer()
    var bytes = 0
    var footprint = Footprint.zero
  }

  init(
    _ exchange: HTTPExchange, _ options: SubmissionOptions, to batch: BatchRecord, _ intake: BatchIntake,
    _ endpoint: AdditionEndpoint
  ) throws(Problem) {
    (self.exchange, self.options, self.batch) = (exchange, options, batch)
    (self.intake, self.endpoint) = (intake, endpoint)
    let gathering = Gathering()
    self.gathering = gathering
    draft = TaskDraft { [endpoint] task in
      let bytes = task.bytes.count + CoordinatorLimits.gatheredTaskBytes
      gathering.offer.append(task)
      gathering.bytes += bytes
      gathering.footprint += Footprint(task: task.bytes)
      endpoint.room.held += bytes
    }
    draft.defaults = try Self.defaults(options.defaults, over: batch.manifest.defaults)
  }

  /// The batch's own defaults lie below those of the call.
  private static func defaults(_ own: TaskFields?, over batch: [UInt8]?) throws(Problem) -> TaskFields? {
    guard let batch else { return own }
    do throws(TaskSpecError) {
      let below = try TaskFields(JSONValue(trusted: batch[...]))
      return try own?.over(below) ?? below
    } catch {
      throw .badRequest(error.detail, pointer: "/defaults")
    }
  }

  var obstacle: Problem? {
    if let trouble = endpoint.trouble { return trouble }
    if endpoint.isFull { return .full }
    if gathering.bytes > CoordinatorLimits.callBytes { return .callTooLarge }
    guard endpoint.quota.admits(gathering.footprint, heldBytes: endpoint.heldBytes(of: batch)) else {
      return .overQuota(batch)
    }
    return endpoint.room.isFull ? .callsHoldTooMuch : nil
  }

  func taken(from reading: TaskReading<Addition>) {}

  let smallerForm = "send the tasks in several requests."

  let purpose = SubmissionDocument.Purpose.addition

  func open(_ document: SubmissionDocument) throws(Problem) {
    draft.defaults = try document.defaults(over: draft.defaults)
  }

  func accept(_ digest: BodyDigest) {
    if let problem = obstacle { return refuse(problem) }
    let addition = options.scopedKey(of: exchange).map { BatchManifest.Addition($0, digest: digest.kept) }
    gathering.offer.addition = addition
    endpoint.quota.reserve(gathering.footprint)
    intake.add(Swift.exchange(&gathering.offer, with: TaskOffer())) { [self] problem in
      endpoint.quota.release(gathering.footprint)
      if let problem { return refuse(problem) }
      leave()
      let location: HTTPHeaders = ["Location": "/batches/\(batch.id.text)"]
      let document = BatchDocument.bytes(of: batch, endpoint.dispatcher, receipt: intake.latestReceipt)
      exchange.respond(status: 202, headers: location, json: document)
    }
  }

  func refuse(_ problem: Problem) {
    leave()
    if let key = options.scopedKey(of: exchange) { intake.release(key: key) }
    exchange.respond(problem)
  }

  private func leave() {
    endpoint.room.held -= gathering.bytes
    (gathering.offer, gathering.bytes) = (TaskOffer(), 0)
  }
}

extension Problem {
  fileprivate static func fedByPools(_ batch: BatchRecord) -> Problem {
    let names = batch.manifest.joining?.sources.map(\.name).joined(separator: ", ") ?? ""
    return Problem(
      status: 409, code: "batch_closed", title: "The batch accepts no more tasks",
      detail: "Its tasks are created from pool items: add items to \(names) with POST /pools/{name}/items.")
  }

  fileprivate static func overQuota(_ batch: BatchRecord) -> Problem {
    AdditionQuota.refusal(
      instance: "/batches/\(batch.id.text)",
      fix: "continue in a new batch and close this one (`ignareo close \(batch.id.text)`), which lets retention "
        + "delete it and its results")
  }

  fileprivate static let callTooLarge = Problem(
    status: 413, code: "too_large", title: "The request is too large; nothing was stored",
    detail: "One request can add at most \(CoordinatorLimits.callBytes) bytes of tasks (64 MiB), "
      + "counting \(CoordinatorLimits.gatheredTaskBytes) extra bytes for each; send them in several requests.")

  static let callsHoldTooMuch = Problem(
    status: 503, code: "busy", title: "Too many tasks are being submitted",
    detail: "Requests in progress have reached the memory limit. Nothing was stored; retry shortly.", retryAfter: 1)
}
