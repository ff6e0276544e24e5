import Batch
import Clockwork
import HTTP
import Loop
import Net

/// Handles `DELETE /batches/{id}/tasks/{index}` and `DELETE /batches/{id}/tasks`, which cancel individual tasks.
/// `ResultKeeper` writes results, including those of cancelled tasks, to the journal.
///
/// Guarded by: the loop's thread.
final class CancellationEndpoint {
  private static let maxTasksPerRequest = 10_000
  private static let maxPollInterval = Duration.milliseconds(20)

  private let dispatcher: Dispatcher
  private let keeper: ResultKeeper
  private let renderer: BatchRenderer
  private let taskRenderer: TaskRenderer
  private let log: Log

  init(dispatcher: Dispatcher, keeper: ResultKeeper, renderer: BatchRenderer, taskRenderer: TaskRenderer, log: Log) {
    self.dispatcher = dispatcher
    self.keeper = keeper
    self.renderer = renderer
    self.taskRenderer = taskRenderer
    self.log = log
  }

  /// Cancels one task. Responds with the task once the outcome is known, or with status 202 after a timeout.
  func cancel(_ index: Int, of batch: BatchRecord, _ exchange: HTTPExchange) throws(Problem) {
    try cancel([index], listed: "\(index)", of: batch, exchange)
    awaitOutcome(of: index, in: batch, exchange, until: exchange.loop.now + CoordinatorLimits.cancelResponseTimeout)
  }

  /// Cancels the tasks in `?index=` and responds immediately. The tasks' results show the outcome.
  func cancelMany(of batch: BatchRecord, _ exchange: HTTPExchange) throws(Problem) {
    let list = exchange.request.query.values("index").joined(separator: ",")
    try cancel(try Self.indexes(list), listed: list, of: batch, exchange)
    exchange.respond(status: 202, json: renderer.bytes(of: batch))
  }

  /// - Parameter list: the indexes as text for the audit log, or nil when an already logged request is applied again.
  private func cancel(
    _ indexes: [Int], listed list: String?, of batch: BatchRecord, _ exchange: HTTPExchange
  ) throws(Problem) {
    let isConditional = try RequestQuery(exchange).choice("if", of: ["queued"]) != nil
    guard !dispatcher.isRecovering(batch.id) else { throw .recovering }
    guard batch.outcome == nil else { return }
    if let list {
      let detail = "index=\(list)\(isConditional ? " if=queued" : "")"
      log.audit(.cancelTasks, batch.id.text, detail: detail, by: exchange)
    }
    dispatcher.feed(.cancelTasks(batch.id, TaskCancellation(indexes, isConditional ? .ifQueued : .always)))
  }

  /// Waits for the outcome by polling, because a batch does not notify its observers when a task starts.
  private func awaitOutcome(
    of index: Int, in batch: BatchRecord, _ exchange: HTTPExchange, until deadline: Instant,
    pollInterval: Duration = .milliseconds(1)
  ) {
    guard let progress = dispatcher.task(index, of: batch), !progress.state.hasEnded else {
      // The task has ended. Respond once its result is durable.
      keeper.whenDurable(batch) { [self] in taskRenderer.respond(200, with: index, of: batch, to: exchange) }
      return keeper.flush(batch)
    }
    guard exchange.isOpen else { return }
    // With `?if=queued`, a task that has already started is left running, and the request fails with status 409.
    // The wait continues only if this task or the entire batch is being cancelled, or if the task has not started.
    guard progress.isBeingCancelled || !progress.hasStarted || dispatcher.progress(of: batch).isCancelled else {
      return exchange.respond(
        Problem(
          status: 409, code: "task_started", title: "The task has started",
          detail: "It keeps running; without ?if=queued it is interrupted.", instance: exchange.request.path))
    }
    guard exchange.loop.now < deadline else { return taskRenderer.respond(202, with: index, of: batch, to: exchange) }
    // A task that was requeued has lost its pending cancellation, so cancel it again.
    if !progress.isBeingCancelled { try? cancel([index], listed: nil, of: batch, exchange) }
    exchange.loop.schedule(after: pollInterval) { [self] in
      awaitOutcome(
        of: index, in: batch, exchange, until: deadline, pollInterval: min(pollInterval * 5 / 4, Self.maxPollInterval))
    }
  }

  /// Parses a list such as `3,10-99`.
  private static func indexes(_ text: String) throws(Problem) -> [Int] {
    var indexes: [Int] = []
    for range in text.split(separator: ",", omittingEmptySubsequences: false) {
      let bounds = range.split(separator: "-", maxSplits: 1, omittingEmptySubsequences: false).map { UInt32($0) }
      guard let first = bounds[0], let last = bounds[bounds.count - 1], first <= last,
        indexes.count + Int(last - first) < maxTasksPerRequest
      else {
        throw .badParameter("index", String(range), "a list such as 3,10-99, of at most \(maxTasksPerRequest) tasks")
      }
      indexes += Int(first)...Int(last)
    }
    return indexes
  }
}
