import Batch
import Clockwork
import HTTP
import Loop
import Messages
import Net

/// One `PATCH` of a batch or a queue.
struct ChangeRequest {
  let document: ChangeDocument
  let exchange: HTTPExchange
  /// Returns the running batches to change. The list may change while the request's secrets (named credentials that
  /// tasks refer to) are being stored.
  let batches: () -> [BatchRecord]
}

/// Applies a `ChangeRequest` to a batch, or to the segments of a queue (the batches that make up the queue). Responds
/// once the change is durable.
///
/// A batch is in doubt, and paused, if another coordinator may already have run some of its tasks. Resuming such a
/// batch decides whether to resend or abandon those tasks. It also makes this coordinator take over the nodes through
/// `Fencing`, which lets only one coordinator use them at a time.
///
/// Guarded by: the loop's thread.
struct BatchChanger {
  enum Target {
    case batch(UUIDv7)
    case queue(String)
  }

  private let controller: BatchController
  private let secrets: SecretStore
  private let fencing: Fencing
  private let journal: Journal
  private let log: Log

  init(controller: BatchController, secrets: SecretStore, fencing: Fencing, journal: Journal, log: Log) {
    self.controller = controller
    self.secrets = secrets
    self.fencing = fencing
    self.journal = journal
    self.log = log
  }

  /// Validates the change for every batch, stores any new secrets, and then applies the change.
  ///
  /// - Parameter response: builds the JSON body of the success response.
  func start(_ request: ChangeRequest, auditedAs target: Target, response: @escaping () -> [UInt8]) throws(Problem) {
    if let failure = journal.engine.failure { throw .noSpace(failure) }
    let checked = try request.batches().map { batch throws(Problem) in
      (id: batch.id, secrets: try check(request.document, for: batch))
    }
    var failure: VaultFailure?
    Self.forAll(checked) { batch, done in
      secrets.store(batch.secrets, for: batch.id) {
        failure = failure ?? $0
        done()
      }
    } then: {
      if let failure { return request.exchange.respond(.secretsNotStored(failure)) }
      audit(request, target)
      apply(request, response)
    }
  }

  /// Validates the change for one batch.
  ///
  /// - Returns: the batch's new secrets, or an empty set if they do not change.
  private func check(_ document: ChangeDocument, for batch: BatchRecord) throws(Problem) -> Secrets {
    var merged = batch.change
    merged.merge(document.change)
    guard merged.limits.count <= CoordinatorLimits.maxChangedLimits else {
      throw .badRequest(
        "A batch can have at most \(CoordinatorLimits.maxChangedLimits) new limits.", pointer: "/limits")
    }
    if document.isPaused == false, let name = secrets.missingNames(for: batch, given: document.secrets).first {
      throw .missingSecret(name)
    }
    guard !document.secrets.isEmpty else { return Secrets() }
    return try BatchOptions.checked(
      secrets: document.secrets.json, over: secrets[batch.id] ?? Secrets())
  }

  private func audit(_ request: ChangeRequest, _ target: Target) {
    let document = request.document
    let exchange = request.exchange
    let (name, change, pause, resume): (String, AuditAction, AuditAction, AuditAction) =
      switch target {
      case .batch(let id): (id.text, .changeBatch, .pauseBatch, .resumeBatch)
      case .queue(let name): (name, .changeQueue, .pauseQueue, .resumeQueue)
      }
    let fields = document.changedFields
    if !fields.isEmpty { log.audit(change, name, detail: fields.joined(separator: " "), by: exchange) }
    guard let isPaused = document.isPaused else { return }
    log.audit(isPaused ? pause : resume, name, detail: document.resends ? "resend" : nil, by: exchange)
  }

  private func apply(_ request: ChangeRequest, _ response: @escaping () -> [UInt8]) {
    let document = request.document
    let exchange = request.exchange
    var hasResponded = false
    let timer = exchange.loop.schedule(after: CoordinatorLimits.changeResponseTimeout) {
      hasResponded = true
      exchange.respond(journal.engine.failure.map { .noSpace($0) } ?? Self.notDurable)
    }
    var resolvesDoubt = false
    Self.forAll(request.batches()) { batch, done in
      var change = document.change
      if document.isPaused == false, let doubt = batch.pendingDoubt {
        change.doubt = doubt
        resolvesDoubt = true
        change.doubt?.decision = document.resends ? .resend : .abandon
      }
      controller.change(batch, isPaused: document.isPaused, change, done)
    } then: {
      timer.cancel()
      if !hasResponded { exchange.respond(json: response()) }
    }
    if resolvesDoubt { fencing.feed(.takeOver(reusesItems: false)) }
  }

  /// Starts an operation for each element at once, and calls `then` when all are done.
  private static func forAll<Element>(
    _ elements: [Element], _ start: (Element, _ done: @escaping () -> Void) -> Void, then: @escaping () -> Void
  ) {
    // The extra count belongs to the final `done()` below, so `then` also runs if there are no elements.
    var remaining = elements.count + 1
    let done = {
      remaining -= 1
      if remaining == 0 { then() }
    }
    for element in elements { start(element, done) }
    done()
  }

  private static let notDurable = Problem(
    status: 503, code: "busy", title: "The change is not durable yet",
    detail: "It is in effect, but may be lost in a restart; retry shortly.", retryAfter: 1)
}
