import Batch
import Clockwork
import HTTP
import Loop
import Messages
import Net

/// Applies a `ChangeDocument` to a batch or to a queue's segments, and responds once a restart would know of it.
///
/// Guarded by: the loop's thread.
struct ChangeRequest {
  enum Target {
    case batch(UUIDv7)
    case queue(String)
  }

  private let document: ChangeDocument
  private let dispatcher: Dispatcher
  private let exchange: HTTPExchange
  private let batches: () -> [BatchRecord]

  /// - Parameter batches: those that are running, which may change while secrets are being stored.
  init(
    _ document: ChangeDocument, _ dispatcher: Dispatcher, _ exchange: HTTPExchange,
    batches: @escaping () -> [BatchRecord]
  ) {
    (self.document, self.dispatcher, self.exchange, self.batches) = (document, dispatcher, exchange, batches)
  }

  func start(auditedAs target: Target, response: @escaping () -> [UInt8]) throws(Problem) {
    if let trouble = dispatcher.book.journal.engine.trouble { throw .noSpace(trouble) }
    let checked = try batches().map { batch throws(Problem) in (id: batch.id, secrets: try check(batch)) }
    var failure: VaultFailure?
    Self.forAll(checked) { batch, done in
      dispatcher.secrets.store(batch.secrets, for: batch.id) {
        failure = failure ?? $0
        done()
      }
    } then: {
      if let failure { return exchange.respond(.secretsNotStored(failure)) }
      audit(target)
      apply(response)
    }
  }

  /// - Returns: the batch's new secrets; empty if they stay as they are.
  private func check(_ batch: BatchRecord) throws(Problem) -> Secrets {
    var all = batch.change
    all.merge(document.change)
    guard all.limits.count <= CoordinatorLimits.changedLimits else {
      throw .badRequest("A batch can have at most \(CoordinatorLimits.changedLimits) new limits.", pointer: "/limits")
    }
    if document.isPaused == false, let name = dispatcher.missingSecrets(of: batch, given: document.secrets).first {
      throw .missingSecret(name)
    }
    guard !document.secrets.isEmpty else { return Secrets() }
    return try SubmissionOptions.checked(
      secrets: document.secrets.json, over: dispatcher.secrets[batch.id] ?? Secrets())
  }

  private func audit(_ target: Target) {
    let (name, change, pause, resume): (String, AuditAction, AuditAction, AuditAction) =
      switch target {
      case .batch(let id): (id.text, .changeBatch, .pauseBatch, .resumeBatch)
      case .queue(let name): (name, .changeQueue, .pauseQueue, .resumeQueue)
      }
    let (log, fields) = (dispatcher.log, document.changedFields)
    if !fields.isEmpty { log.audit(change, name, detail: fields.joined(separator: " "), by: exchange) }
    guard let isPaused = document.isPaused else { return }
    log.audit(isPaused ? pause : resume, name, detail: document.resends ? "resend" : nil, by: exchange)
  }

  private func apply(_ response: @escaping () -> [UInt8]) {
    var isAnswered = false
    let timer = exchange.loop.schedule(after: CoordinatorLimits.changeAnswer) {
      isAnswered = true
      exchange.respond(dispatcher.book.journal.engine.trouble.map { .noSpace($0) } ?? Self.notDurable)
    }
    var resolvesDoubt = false
    Self.forAll(batches()) { batch, done in
      var change = document.change
      if document.isPaused == false, let doubt = batch.pendingDoubt {
        (change.doubt, resolvesDoubt) = (doubt, true)
        change.doubt?.decision = document.resends ? .resend : .abandon
      }
      dispatcher.change(batch, isPaused: document.isPaused, change, done)
    } then: {
      timer.cancel()
      if !isAnswered { exchange.respond(json: response()) }
    }
    if resolvesDoubt { dispatcher.fencing.feed(.takeOver(reusesItems: false)) }
  }

  /// Starts an operation for each element at once, and calls `then` when all are done.
  private static func forAll<Element>(
    _ elements: [Element], _ start: (Element, _ done: @escaping () -> Void) -> Void, then: @escaping () -> Void
  ) {
    var left = elements.count + 1
    let done = {
      left -= 1
      if left == 0 { then() }
    }
    for element in elements { start(element, done) }
    done()
  }

  private static let notDurable = Problem(
    status: 503, code: "busy", title: "The change is not durable yet",
    detail: "It is in effect, but may be lost in a restart; retry shortly.", retryAfter: 1)
}
