import Batch
import Clockwork
import HTTP
import JSON
import Messages
import Net

/// The destination of one request that adds tasks: an open batch (one that accepts more tasks after its submission) or
/// a queue (a long-lived chain of such batches).
///
/// A `TaskOffer` holds the tasks of one request, which the journal stores all or nothing. A `Footprint` is the journal
/// space that tasks use, plus the space reserved for their results.
///
/// Guarded by: the loop's thread.
protocol AdditionTarget {
  /// The batch that has stored the tasks, and the indexes that they got there.
  typealias Accepted = (batch: UUIDv7, receipt: TaskReceipt?)

  var keyScope: KeyScope { get }
  /// The target's task defaults, as JSON. The request's own defaults take precedence.
  var defaults: [UInt8]? { get }
  /// The batch whose secrets the tasks will use. Nil if it is not in memory, and the target rejects tasks.
  var secretsOwner: UUIDv7? { get }
  /// The reason that the target itself currently rejects tasks, regardless of the journal's state.
  var refusal: Problem? { get }
  /// The journal bytes that the target uses and that retention may not delete.
  var heldBytes: Int { get }

  /// The error for a request that exceeds the storage quota.
  func refusal(by quota: AdditionQuota) -> Problem
  /// Throws if the task is not valid for this target.
  func check(_ task: TaskSpec) throws(TaskSpecError)
  /// - Parameter completion: called once all the tasks are durable, or with an error if none was stored.
  func add(_ offer: consuming TaskOffer, _ completion: @escaping (Result<Accepted, Problem>) -> Void)
  /// Notifies the target that a request was rejected.
  ///
  /// - Parameter request: the footprint of the part of the request that was read.
  func didRefuse(_ request: Footprint, with problem: Problem)
  /// The JSON body of a successful response.
  func document(_ accepted: Accepted) -> [UInt8]
}

extension AdditionTarget {
  func didRefuse(_ request: Footprint, with problem: Problem) {}

  /// Reads the request's tasks and adds them, or responds with the receipt of an earlier request with the same key.
  func serve(
    _ exchange: HTTPExchange, _ head: SubmissionHead, _ keys: IdempotencyKeys, _ admission: TaskAddition.Admission
  ) throws(Problem) {
    do {
      try keys.performOnce(exchange, head, in: keyScope) {
        exchange.respond(json: document(($0.destination, $0.receipt)))
      } perform: { reservation throws(Problem) in
        try TaskAddition(exchange, head, reservation, to: self, admission).start()
      }
    } catch {
      didRefuse(.zero, with: error)
      throw error
    }
  }
}

/// One request that adds tasks to an `AdditionTarget`. The tasks are buffered in memory, so an invalid request stores
/// nothing.
///
/// Guarded by: the loop's thread. The `SubmissionReader` that reads the body keeps this object alive, and afterwards
/// the target does.
final class TaskAddition: SubmissionReceiver {
  /// The checks that all additions share.
  struct Admission {
    let batchQuota: BatchQuota
    let memoryBudget: RequestMemoryBudget
    let quota: AdditionQuota
    let secrets: SecretStore

    /// - Parameter isRetry: whether the tasks are the target's dead letters.
    func rejection(to request: Footprint, for target: some AdditionTarget, isRetry: Bool = false) -> Problem? {
      if let problem = batchQuota.rejection() ?? target.refusal { return problem }
      return quota.admits(request, heldBytes: target.heldBytes, isRetry: isRetry) ? nil : target.refusal(by: quota)
    }

    /// Throws if the request brings secrets that differ from the target's, with which its tasks would be sent.
    func check(_ given: Secrets, for target: some AdditionTarget) throws(Problem) {
      guard !given.isEmpty, let id = target.secretsOwner, !secrets.has(given, for: id) else { return }
      throw .badRequest(
        "Added tasks use the secrets of their batch or queue, and \(Secrets.header) differs from those. Nothing was "
          + "added. Replace them for all its tasks with `ignareo change --secret` or `ignareo queue NAME change "
          + "--secret`, or submit a batch of its own.")
    }
  }

  let draft: TaskDraft
  private let exchange: HTTPExchange
  private var head: SubmissionHead
  private let reservation: IdempotencyKeys.Reservation?
  private let target: any AdditionTarget
  private let admission: Admission
  private let buffer: TaskBuffer

  /// The tasks received so far, and their size.
  ///
  /// Guarded by: the loop's thread.
  private final class TaskBuffer {
    var offer = TaskOffer()
    var bytes = 0
    var footprint = Footprint.zero
  }

  /// - Throws: if the defaults are invalid, or if the request would be rejected regardless of its body.
  fileprivate init(
    _ exchange: HTTPExchange, _ head: SubmissionHead, _ reservation: IdempotencyKeys.Reservation?,
    to target: some AdditionTarget, _ admission: Admission
  ) throws(Problem) {
    self.exchange = exchange
    self.head = head
    self.reservation = reservation
    self.target = target
    self.admission = admission
    let buffer = TaskBuffer()
    self.buffer = buffer
    draft = TaskDraft { task throws(TaskSpecError) in
      try target.check(task)
      let bytes = task.bytes.count + CoordinatorLimits.bufferedTaskOverheadBytes
      buffer.offer.append(task)
      buffer.bytes += bytes
      buffer.footprint += Footprint(task: task.bytes)
      admission.memoryBudget.usedBytes += bytes
    }
    draft.defaults = try Self.defaults(head.options.defaults, over: target.defaults)
    self.head.options.defaults = draft.defaults
    if let problem = rejection { throw problem }
    try admission.check(head.options.secrets, for: target)
  }

  fileprivate func start() { SubmissionReader(exchange, head, for: self).start() }

  private static func defaults(_ own: TaskFields?, over target: [UInt8]?) throws(Problem) -> TaskFields? {
    guard let target else { return own }
    do throws(TaskSpecError) {
      let targetDefaults = try TaskFields(JSONValue(trusted: target[...]))
      return try own?.over(targetDefaults) ?? targetDefaults
    } catch {
      throw .badRequest(error.detail, pointer: "/defaults")
    }
  }

  var rejection: Problem? {
    guard buffer.bytes <= CoordinatorLimits.maxAdditionBytes else { return .additionTooLarge }
    return admission.rejection(to: buffer.footprint, for: target)
      ?? (admission.memoryBudget.isFull ? .requestMemoryExhausted : nil)
  }

  /// Does nothing, because nothing is written while the body is read. `rejection` limits the buffered size instead.
  func applyBackpressure(to reader: SubmissionReader<TaskAddition>) {}

  let tooLargeHint = "send the tasks in several requests."

  func applySettings(_ document: SubmissionDocument) { draft.defaults = document.options.defaults }

  func accept(_ digest: BodyDigest) {
    if let problem = rejection { return refuse(problem) }
    // Store the idempotency key and digest with the tasks, so that a repeated request is recognized.
    buffer.offer.addition = reservation?.addition(of: digest)
    admission.quota.reserve(buffer.footprint)
    target.add(Swift.exchange(&buffer.offer, with: TaskOffer())) { [self] result in
      admission.quota.release(buffer.footprint)
      switch result {
      case .failure(let problem): refuse(problem)
      case .success(let accepted):
        releaseBuffer()
        let scope = target.keyScope
        reservation?.bind(digest, in: scope, destination: accepted.batch, receipt: accepted.receipt)
        exchange.respond(status: 202, headers: ["Location": scope.path], json: target.document(accepted))
      }
    }
  }

  func refuse(_ problem: Problem) {
    releaseBuffer()
    target.didRefuse(buffer.footprint, with: problem)
    reservation?.release()
    exchange.respond(problem)
  }

  private func releaseBuffer() {
    admission.memoryBudget.usedBytes -= buffer.bytes
    buffer.offer = TaskOffer()
    buffer.bytes = 0
  }
}

extension Problem {
  fileprivate static let additionTooLarge = Problem(
    status: 413, code: "too_large", title: "The request is too large; nothing was stored",
    detail: "One request can add at most \(CoordinatorLimits.maxAdditionBytes) bytes of tasks (64 MiB), "
      + "counting \(CoordinatorLimits.bufferedTaskOverheadBytes) extra bytes for each; send them in several requests.")

  static let requestMemoryExhausted = Problem(
    status: 503, code: "busy", title: "Too many tasks are being submitted",
    detail: "Requests in progress have reached the memory limit. Nothing was stored; retry shortly.", retryAfter: 1)
}
