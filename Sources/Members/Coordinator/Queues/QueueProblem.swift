import Batch
import Clockwork
import Net

/// The HTTP error responses of the queue API. A queue is a chain of batches, called segments.
///
/// Backpressure errors use the same code (`full`) as a full coordinator, because clients already retry on that code.
enum QueueProblem {
  static func missing(_ name: String) -> Problem {
    Problem(
      status: 404, code: "no_queue", title: "No such queue",
      detail: "GET /queues lists the queues; PUT /queues/{name} creates one.", instance: "/queues/\(name)")
  }

  static func optionsMismatch(_ name: String) -> Problem {
    Problem(
      status: 409, code: "queue_exists", title: "The queue exists with other options",
      detail: "Nothing was changed. Repeat the options that it was created with. PATCH /queues/{name} changes "
        + "limits, the priority, secrets, attempts and timeout_s. For anything else, such as hold, use another name, "
        + "or drop the queue with all its tasks.",
      instance: "/queues/\(name)")
  }

  static let draining = Problem(
    status: 503, code: "draining", title: "The coordinator is draining",
    detail: "It is shutting down and accepts no more queues or tasks. Queues are kept; retry after it restarts.",
    retryAfter: 10)

  static let tooManyQueues = Problem(
    status: 409, code: "too_many_queues", title: "Too many queues",
    detail: "A coordinator has at most \(CoordinatorLimits.maxQueues) queues; drop an unused one.")

  static func missingCursor(of name: String) -> Problem {
    Problem(
      status: 404, code: "no_cursor", title: "No such cursor",
      detail: "`ignareo queue \(name)` lists the names of its cursors.", instance: "/queues/\(name)")
  }

  static let retryInProgress = Problem(
    status: 409, code: "retry_in_progress", title: "Another request is retrying or discarding these dead letters",
    detail: "Nothing was changed. Repeat this request when the other one has ended.", retryAfter: 1)

  static func segmentInUse(of name: String) -> Problem {
    Problem(
      status: 409, code: "queue_segment", title: "The batch is a segment of a queue",
      detail: "Use the queue: `ignareo queue \(name) add` adds tasks, `ignareo queue \(name) pause` stops sending "
        + "them, `ignareo queue \(name) purge` cancels those that have not started, and `ignareo queue \(name) drop` "
        + "cancels all and deletes their results. DELETE /batches/{id}/tasks?index=… cancels single ones.",
      instance: "/queues/\(name)")
  }

  static func tooManySegments(_ queue: QueueRecord) -> Problem {
    backpressure(
      queue, "The queue has too many unfinished segments",
      "\(queue.chain.unfinished.count) segments still have tasks. Retry when one has finished; "
        + "\(oldestSegmentHint(of: queue)). "
        + delayedTasksHint,
      retryAfter: 10)
  }

  static func unacknowledged(_ queue: QueueRecord) -> Problem {
    let limit = queue.storageLimit
    let problem = backpressure(
      queue, "The queue has used its share of the storage",
      "Its unacknowledged segments exceed a quarter of \(limit.name). Retry when a consumer has acknowledged them "
        + "(`ignareo queue \(queue.name) results --cursor FILE`), or \(limit.remedy). A segment is freed only once all "
        + "its tasks have ended; \(oldestSegmentHint(of: queue)). \(delayedTasksHint)", retryAfter: 1)
    return QueueAdvice.append(QueueAdvice.onSlowestCursor(of: queue), to: problem)
  }

  static func overQuota(_ queue: QueueRecord, _ quota: AdditionQuota) -> Problem {
    let hasConsumers = queue.unacknowledgedBytes != nil
    return quota.refusal(
      instance: "/queues/\(queue.name)",
      fix: hasConsumers ? "acknowledge this queue's results" : "add fewer tasks in each request")
  }

  private static let delayedTasksHint =
    "Add delayed tasks in requests of their own: those with a delay_s of 600 or more then keep no other task's "
    + "segment. Those that are stored already count until they run or are cancelled."

  /// Returns advice on how to inspect the queue's oldest unfinished segment.
  static func oldestSegmentHint(of queue: QueueRecord) -> String {
    let oldest = queue.unfinished.first { $0.resultCount < $0.total } ?? queue.unfinished.first
    return "`ignareo why \(oldest?.id.text ?? "ID")` explains the oldest unfinished one"
  }

  private static func backpressure(_ queue: QueueRecord, _ title: String, _ detail: String, retryAfter: Int) -> Problem
  {
    Problem(
      status: 503, code: "full", title: "\(title); nothing was stored", detail: detail,
      instance: "/queues/\(queue.name)", retryAfter: retryAfter)
  }

  /// The error for a consumer's cursor (its position in the queue's results) that is invalid, has expired, or
  /// cannot be stored.
  static func cursor(_ error: QueueChain.CursorError, of queue: QueueRecord) -> Problem {
    guard error != .tooMany else {
      return Problem(
        status: 409, code: "too_many_cursors", title: "The queue has too many cursors",
        detail: "It keeps results for at most \(NamedCursor.maxPerQueue). `ignareo queue \(queue.name)` lists them, "
          + "and `ignareo queue \(queue.name) forget CURSOR` gives up the unread results of one.",
        instance: "/queues/\(queue.name)")
    }
    let oldest = queue.chain.oldestCursor.text
    var problem = Problem(
      status: 410, code: "cursor_gone", title: "The cursor does not belong to this queue",
      detail: "It comes from another or a dropped queue, or this one has lost data in a restore or failover. "
        + "The cursor \(oldest) starts at the oldest result that is kept, which may have been read before.",
      instance: "/queues/\(queue.name)")
    problem.extensions = [("cursor", oldest)]
    // The error above is for an invalid cursor. An expired one gets its own text, and a cursor that skips the gap.
    guard case .expired(let resume) = error else { return problem }
    problem.title = "A segment after the cursor was deleted"
    let age = queue.chain.holdsResults ? "" : ", until they are older than --keep allows"
    problem.detail =
      "Its unread results are lost. A queue keeps results for each cursor that is acknowledged under a name of its "
      + "own\(age). "
      + "The cursor \(resume.text) continues after the gap, and \(oldest) starts at the oldest result that is kept."
    problem.extensions.append(("resume_cursor", resume.text))
    return problem
  }
}
