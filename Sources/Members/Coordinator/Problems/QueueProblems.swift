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
  private enum Shortage: String { case unacknowledged, unfinished, segments, storage }

  /// The fraction of the dead letter limit at which a warning is shown.
  private static let deadLetterWarningShare = 0.8
  /// How long the warning stays after dead letters were dropped.
  private static let dropWarningDuration = Duration.seconds(3_600)

  private let queues: QueueRegistry
  private let retention: BatchRetention
  private let quota: AdditionQuota

  init(queues: QueueRegistry, retention: BatchRetention, quota: AdditionQuota) {
    self.queues = queues
    self.retention = retention
    self.quota = quota
  }

  func all(at now: Instant) -> [ClusterProblem] {
    guard !queues.all.isEmpty else { return [] }
    let isStorageFull = retention.isFull()
    let usage = queues.deadLetters.retention.usage
    var problems: [ClusterProblem] = []
    for queue in queues.all {
      let subject = ClusterProblem.Subject.queue(queue.name, segment: queue.chain.segments.last?.id)
      if let shortage = shortage(of: queue, at: now) ?? (isStorageFull ? .storage : nil) {
        problems.append(queueFullProblem(queue, subject, shortage))
      }
      // `usage` names the queue that would lose dead letters first, and how full the limit is.
      let share = usage?.queue == queue.membership.queue ? usage?.share : nil
      if let loss = deadLetterProblem(of: queue, subject, share: share ?? 0, at: now) { problems.append(loss) }
      if let failed = failedTaskProblem(of: queue, subject) { problems.append(failed) }
    }
    return problems
  }

  /// Returns why the queue rejects new tasks, or nil if it has no reason of its own to do so.
  private func shortage(of queue: QueueRecord, at now: Instant) -> Shortage? {
    // The queue retains results until a consumer acknowledges them, and has exceeded its size limit for them.
    if queue.exceedsShare {
      // `unfinishedExceedLimit` means that the unfinished segments alone exceed the limit, so acknowledging results
      // cannot help.
      return queue.chain.unfinishedExceedLimit(unfinishedBytes: queue.unfinishedBytes) ? .unfinished : .unacknowledged
    }
    if queue.lacksSegment { return .segments }
    // Check whether the storage quota would admit the next request that the queue expects.
    return quota.admits(queue.backpressure.expectedRequest(at: now), heldBytes: queue.heldBytes) ? nil : .storage
  }

  private func queueFullProblem(_ queue: QueueRecord, _ subject: ClusterProblem.Subject, _ shortage: Shortage)
    -> ClusterProblem
  {
    var problem = ClusterProblem(
      .queueFull, .warning, of: subject, key: queue.membership.queue,
      message: "queue \(queue.name) refuses additions: \(Self.explain(shortage, of: queue))"
    ) { $0.member("cause", shortage.rawValue) }
    problem.progressAt = queue.backpressure.acceptedAt
    return problem
  }

  private static func explain(_ shortage: Shortage, of queue: QueueRecord) -> String {
    switch shortage {
    case .unacknowledged:
      "its unacknowledged results exceed a quarter of --keep. Restart its consumer, or raise --keep"
    case .unfinished:
      "its unfinished segments exceed a quarter of --keep. Let their tasks finish, or raise --keep; "
        + QueueProblem.oldestSegmentHint(of: queue)
    case .segments:
      "too many of its segments still have tasks. Let them finish; \(QueueProblem.oldestSegmentHint(of: queue))"
    case .storage: "running batches, pools and queues fill the storage. Let some finish or cancel them, or raise --keep"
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

  /// - Parameter share: the used fraction of the limit on all queues' dead letters if this queue would be the first to
  ///   lose some, and otherwise 0.
  private func deadLetterProblem(
    of queue: QueueRecord, _ subject: ClusterProblem.Subject, share: Double, at now: Instant
  )
    -> ClusterProblem?
  {
    let hasDropped = queue.deadLetters.droppedAt.map { now - $0 < Self.dropWarningDuration } ?? false
    guard hasDropped || share >= Self.deadLetterWarningShare else { return nil }
    let name = queue.name
    let dropped = queue.deadLetters.dropped
    let finding =
      hasDropped
      ? "queue \(name) has dropped dead letters within the last hour, \(dropped.grouped) since the coordinator started"
      : "queue \(name) will soon drop dead letters: they use \(Int(min(1, share) * 100))% of their bound"
    return ClusterProblem(
      .deadLetters, .warning, of: subject, key: queue.membership.queue,
      message: "\(finding). Retry or discard dead letters sooner, or raise --keep"
    ) { $0.member("dropped", ifPresent: hasDropped ? dropped : nil) }
  }
}
