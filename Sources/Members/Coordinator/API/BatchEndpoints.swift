import Batch
import Clockwork
import HTTP
import JSON
import Loop
import Net

/// Handles `/batches`, `/batches/{id}` and `/batches/{id}/tasks/{index}`: lists, shows, cancels and deletes batches,
/// and shows single tasks.
///
/// Guarded by: the loop's thread.
final class BatchEndpoints {
  private let registry: BatchRegistry
  private let retention: BatchRetention
  private let queues: QueueRegistry
  private let journal: Journal
  private let controller: BatchController
  private let renderer: BatchRenderer
  private let taskRenderer: TaskRenderer
  private let log: Log

  init(
    registry: BatchRegistry, retention: BatchRetention, queues: QueueRegistry, journal: Journal,
    controller: BatchController, renderer: BatchRenderer, taskRenderer: TaskRenderer, log: Log
  ) {
    self.registry = registry
    self.retention = retention
    self.queues = queues
    self.journal = journal
    self.controller = controller
    self.renderer = renderer
    self.taskRenderer = taskRenderer
    self.log = log
  }

  func find(_ id: UUIDv7?, _ exchange: HTTPExchange) throws(Problem) -> BatchRecord {
    guard let id, let batch = registry[id] else { throw .noBatch(exchange.request.path) }
    return batch
  }

  /// Responds with a batch's status. An ended batch's logs may be scanned first, so that the status reports corruption.
  func show(_ id: UUIDv7?, _ exchange: HTTPExchange) throws(Problem) {
    let batch = try find(id, exchange)
    batch.journal.checkForCorruption { [renderer] in
      exchange.respond(json: renderer.bytes(of: batch, isDetailed: true))
    }
  }

  /// Lists batches, newest first. The response's `next` field is the `?after=` value for the next page.
  func list(_ exchange: HTTPExchange) throws(Problem) {
    let query = RequestQuery(exchange)
    let state = try query.choice("state", of: ["running", "done", "cancelled"])
    let limit = try query.integer(
      "limit", in: 1...CoordinatorLimits.maxPageSize, fallback: CoordinatorLimits.defaultPageSize)
    var after: UUIDv7?
    if let text = query["after"] {
      guard let id = UUIDv7(text) else { throw .badParameter("after", text, "a batch ID") }
      after = id
    }
    // A queue stores its tasks in a series of batches, called segments. `?segments=false` omits them.
    let includesSegments = try query.choice("segments", of: ["true", "false"]) != "false"
    let isUnreadOnly = try query.flag("unread")
    BatchListing(exchange, registry, renderer, limit: limit, after: after) { [registry, queues, retention] in
      (state == nil || state == registry.state(of: $0)) && (includesSegments || !queues.isSegment($0))
        && (!isUnreadOnly || retention.isUnread($0))
    }
    .scan()
  }

  /// Parses a task index from the request's path, and throws a 404 error if the batch has no such task.
  func index(_ text: String, in batch: BatchRecord, _ exchange: HTTPExchange) throws(Problem) -> Int {
    guard let index = Int(text), index >= 0, index < batch.total else {
      throw Problem(
        status: 404, code: "no_task", title: "No such task",
        detail: batch.total == 0
          ? "The batch has no tasks yet." : "The batch has \(batch.total) tasks, from index 0 to \(batch.total - 1).",
        instance: exchange.request.path)
    }
    return index
  }

  func showTask(_ id: UUIDv7?, index text: String, _ exchange: HTTPExchange) throws(Problem) {
    let batch = try find(id, exchange)
    let index = try index(text, in: batch, exchange)
    taskRenderer.respond(200, with: index, of: batch, to: exchange)
  }

  /// Cancels a batch, and responds once it has ended or after two seconds. With `?purge=true`, deletes an ended batch
  /// instead.
  func delete(_ id: UUIDv7?, _ exchange: HTTPExchange) throws(Problem) {
    let isPurge = try RequestQuery(exchange).flag("purge")
    // A batch that was evicted from memory is deleted without loading it, so this works even if it is unreadable.
    if isPurge, let id, registry.isEvicted(id) { return purge(id, exchange) }
    let batch = try find(id, exchange)
    if isPurge {
      guard batch.outcome != nil else {
        throw Problem(
          status: 409, code: "batch_runs", title: "The batch is still running",
          detail: "Only a finished batch can be purged. Cancel it first with `ignareo cancel \(batch.id.text)`, "
            + "or with DELETE and no ?purge=.",
          instance: exchange.request.path)
      }
      return purge(batch.id, exchange)
    }
    guard batch.outcome == nil else { return try show(id, exchange) }
    log.audit(.cancelBatch, batch.id.text, by: exchange)
    let cancellation = PendingCancellation(batch, journal, renderer, exchange)
    controller.cancel(batch) { cancellation.isDurable = true }
    cancellation.wait()
  }

  /// Deletes an ended batch, and responds with 204.
  private func purge(_ id: UUIDv7, _ exchange: HTTPExchange) {
    log.audit(.purgeBatch, id.text, by: exchange)
    queues.prepareDeletion(of: id) { [registry] problem in
      if let problem { return exchange.respond(problem) }
      registry.remove(id) { exchange.respond(status: 204) }
    }
  }
}

/// A cancellation request that is waiting for its response. The response is sent when the batch has ended, or after a
/// timeout with the current state. Success is never reported before the cancellation is durable, because it must
/// survive a restart.
///
/// Guarded by: the loop's thread. The batch's list of observers (`follow`) and the timer keep this object alive.
private final class PendingCancellation: BatchFollower {
  private let batch: BatchRecord
  private let journal: Journal
  private let renderer: BatchRenderer
  private let loop: EventLoop
  /// The HTTP request; nil once the response has been sent.
  private var exchange: HTTPExchange?
  private var timer: LoopTimer?
  /// Whether the cancellation is durable in the journal.
  var isDurable = false

  init(_ batch: BatchRecord, _ journal: Journal, _ renderer: BatchRenderer, _ exchange: HTTPExchange) {
    self.batch = batch
    self.journal = journal
    self.renderer = renderer
    self.exchange = exchange
    loop = exchange.loop
  }

  /// Starts observing the batch and starts the timeout. Responds at once if the batch has already ended.
  func wait() {
    batch.follow(self)
    scheduleTimeout()
    batchDidChange(batch)
  }

  private func scheduleTimeout() {
    timer = loop.schedule(after: CoordinatorLimits.cancelResponseTimeout) { [self] in
      if isDurable { return respond() }
      // Keep waiting while the journal is only slow. Give up once it is failing.
      guard let failure = journal.engine.failure else { return scheduleTimeout() }
      batch.unfollow(self)
      exchange?.respond(Problem.cancelNotDurable(failure))
      exchange = nil
    }
  }

  func batchDidChange(_ batch: BatchRecord) {
    if batch.outcome != nil { respond() }
  }

  private func respond() {
    batch.unfollow(self)
    timer?.cancel()
    exchange?.respond(json: renderer.bytes(of: batch))
    exchange = nil
  }
}

extension Problem {
  fileprivate static func cancelNotDurable(_ failure: JournalFailure) -> Problem {
    Problem(
      status: failure == .full ? 507 : 503, code: failure.code,
      title: "The cancellation is not durable yet",
      detail: "Its tasks are stopped. The cancellation is lost if Ignareo restarts before the journal is "
        + "writable: \(failure.text); then retry.", retryAfter: 10)
  }
}
