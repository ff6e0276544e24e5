import Batch
import Clockwork
import JSON

/// Finds the problems of queues: a queue rejects new tasks, or has or loses dead letters (its stored failed tasks). A
/// queue is a chain of batches, called segments.
///
/// Guarded by: the loop's thread.
struct QueueProblems {
  /// Why a queue rejects new tasks, as shown in the `cause` field of a `queue_full` problem. `explain` describes each
  /// case.
  private enum Shortage: String { case unacknowledged, unfinished, segments, storage, keys }

  /// How long the warning stays after dead letters were dropped.
  private static let dropWarningDuration = Duration.seconds(3_600)

  private let queues: QueueRegistry
  private let retention: BatchRetention
  private let quota: AdditionQuota
  private let keys: AdditionKeys

  init(queues: QueueRegistry, retention: BatchRetention, quota: AdditionQuota, keys: AdditionKeys) {
    self.keys = keys
    self.queues = queues
    self.retention = retention
    self.quota = quota
  }

  func all(at now: Instant) -> [ClusterProblem] {
    guard !queues.all.isEmpty else { return [] }
    let isStorageFull = retention.isFull()
    let advice = retention.adviceOnQueues()
    var problems: [ClusterProblem] = []
    for queue in queues.all {
      let subject = ClusterProblem.Subject.queue(queue.name, segment: queue.chain.segments.last?.id)
      if let shortage = shortage(of: queue, at: now) ?? (isStorageFull ? .storage : nil) {
        problems.append(queueFullProblem(queue, subject, shortage, storageAdvice: advice))
      }
      if let loss = deadLetterProblem(of: queue, subject, at: now) { problems.append(loss) }
      if let failed = failedTaskProblem(of: queue, subject) { problems.append(failed) }
    }
    return problems
  }

  /// Returns why the queue rejects new tasks, or nil if it has no reason of its own to do so.
  private func shortage(of queue: QueueRecord, at now: Instant) -> Shortage? {
    if queue.exceedsShare {
      // `unfinishedExceedLimit` means that the unfinished segments alone exceed the limit, so acknowledging results
      // cannot help.
      return queue.chain.unfinishedExceedLimit(unfinishedBytes: queue.unfinishedBytes) ? .unfinished : .unacknowledged
    }
    if queue.lacksSegment { return .segments }
    // Check whether the storage quota would admit the next request that the queue expects.
    guard quota.admits(queue.backpressure.expectedRequest(at: now), heldBytes: queue.heldBytes) else { return .storage }
    return queue.backpressure.isRefusing(at: now) && keys.refuses(.queue(queue.membership.queue)) ? .keys : nil
  }

  private func queueFullProblem(
    _ queue: QueueRecord, _ subject: ClusterProblem.Subject, _ shortage: Shortage, storageAdvice: [String]
  ) -> ClusterProblem {
    var problem = ClusterProblem(
      .queueFull, .warning, of: subject, key: queue.membership.queue,
      message: "queue \(queue.name) refuses additions: \(explain(shortage, of: queue, storageAdvice))"
    ) { $0.member("cause", shortage.rawValue) }
    problem.progressAt = queue.backpressure.acceptedAt
    return problem
  }

  private func explain(_ shortage: Shortage, of queue: QueueRecord, _ storageAdvice: [String]) -> String {
    let limit = queue.storageLimit
    return switch shortage {
    case .unacknowledged:
      "its unacknowledged results exceed a quarter of \(limit.name). Restart its consumer, or \(limit.remedy)"
        .adding(QueueAdvice.onSlowestCursor(of: queue))
    case .unfinished:
      "its unfinished segments exceed a quarter of \(limit.name). Let their tasks finish, or \(limit.remedy); "
        + QueueProblem.oldestSegmentHint(of: queue)
    case .segments:
      "too many of its segments still have tasks. Let them finish; \(QueueProblem.oldestSegmentHint(of: queue))"
    case .keys: keys.shortage
    case .storage:
      "running or unread batches, pools and queues fill the storage"
        .adding(storageAdvice + ["Let running ones finish or cancel them, or \(limit.remedy)"])
    }
  }

  /// A queue never finishes, so its failures are a problem until they are retried or discarded.
  private func failedTaskProblem(of queue: QueueRecord, _ subject: ClusterProblem.Subject) -> ClusterProblem? {
    guard case let count = queue.deadLetterCount, count > 0 else { return nil }
    return ClusterProblem(
      .failed, .warning, of: subject, key: queue.membership.queue, tasks: count,
      message: "queue \(queue.name) has \(count.counted("dead letter")). `ignareo queue \(queue.name) errors` shows "
        + "the causes; retry or discard them")
  }

  private func deadLetterProblem(of queue: QueueRecord, _ subject: ClusterProblem.Subject, at now: Instant)
    -> ClusterProblem?
  {
    let hasDropped = queue.deadLetters.droppedAt.map { now - $0 < Self.dropWarningDuration } ?? false
    let expiring = queues.deadLetters.expiringSoon(in: queue.membership.queue)
    guard hasDropped || expiring > 0 else { return nil }
    let name = queue.name
    let dropped = queue.deadLetters.dropped
    let finding =
      hasDropped
      ? "queue \(name) has dropped dead letters within the last hour, \(dropped.grouped) since the coordinator started"
      : "queue \(name) will soon drop \(expiring.counted("dead letter")) in the last fifth of the age in --keep"
    return ClusterProblem(
      .deadLetters, .warning, of: subject, key: queue.membership.queue,
      message: "\(finding). Retry or discard dead letters sooner, or raise --keep"
    ) { $0.member("dropped", ifPresent: hasDropped ? dropped : nil) }
  }
}
