import Batch
import Net

/// Builds the `RetryChoice` of a request, which leaves out the tasks that a batch or a queue has already retried.
///
/// Guarded by: the loop's thread.
struct RetryChooser {
  private let retries: RetryRegistry
  private let queues: QueueRegistry
  private let fencing: Fencing

  init(retries: RetryRegistry, queues: QueueRegistry, fencing: Fencing) {
    self.retries = retries
    self.queues = queues
    self.fencing = fencing
  }

  /// Calls `body` with the request's retry filter for a batch, or responds with an error. If the batch is a segment,
  /// this may first have to read which of its tasks the queue has already retried.
  func withChoice(
    of batch: BatchRecord, _ exchange: HTTPExchange, _ body: @escaping (RetryChoice) throws(Problem) -> Void
  ) throws(Problem) {
    let query = RequestQuery(exchange)
    var recorded = retries.retriedFailures(of: batch.manifest)
    if fencing.dataDoubt.covers(retriesOf: batch.id) { recorded.doubt = .nonRepeatableTasks }
    let choice = try RetryChoice(query, recorded)
    guard choice.skipsRetried, let queue = queues.queue(withDeadLettersOf: batch.id) else { return try body(choice) }
    queue.deadLetters.findRemoved(in: batch.id) { removedIndexes in
      do throws(Problem) {
        var alreadyRetried = retries.retriedFailures(of: batch.manifest)
        alreadyRetried.byQueue = try removedIndexes.get()
        if queue.deadLetters.areInDoubt(in: batch.id, fencing.dataDoubt) { alreadyRetried.doubt = .allTasks }
        try body(RetryChoice(query, alreadyRetried))
      } catch { exchange.respond(error) }
    }
  }
}
