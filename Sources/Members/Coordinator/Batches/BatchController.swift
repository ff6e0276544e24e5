import Batch
import Clockwork
import Loop
import Messages

/// Cancels, pauses and changes running batches. Each operation takes effect at once, and is written to the journal,
/// whose machine passes it on to the scheduler.
///
/// Guarded by: the loop's thread.
final class BatchController {
  private let registry: BatchBook
  private let leases: LeaseBroker
  private let loop: EventLoop
  private let log: Log
  /// Counts the changes to batches, so that a node can order the overrides that it receives.
  private var changeCount = 0
  private var writer: JournalWriter { registry.journal.writer }

  init(registry: BatchBook, leases: LeaseBroker, loop: EventLoop, log: Log) {
    self.registry = registry
    self.leases = leases
    self.loop = loop
    self.log = log
  }

  /// The batch is paused, and not by its submitter.
  func recordStop(of batch: BatchRecord, _ reason: String) {
    let reason = Redactor().text(reason)
    log.warning("batch_stopped", ["batch": batch.id.text, "reason": reason])
    batch.journal.append(.suspended(true, reason: reason), commits: true)
    batch.last.isPaused = true
    batch.stopReason = reason
    batch.marks.add(Mark(at: loop.now, kind: .paused))
    batch.tellFollowers()
    registry.queues?.batchStopped(batch.id)
  }

  /// - Parameters:
  ///   - batch: one that runs.
  ///   - then: called once a coordinator that is started again will know of it.
  func cancel(_ batch: BatchRecord, _ then: @escaping () -> Void) {
    writer.feed(.cancel(batch.id, writer.request { _ in then() }))
  }

  /// Gives a batch that runs new terms.
  ///
  /// - Parameters:
  ///   - isPaused: whether anything new of it is sent; nil leaves that as it is.
  ///   - then: called once a coordinator that is started again will know of it.
  func change(_ batch: BatchRecord, isPaused: Bool?, _ change: BatchChange, _ then: @escaping () -> Void) {
    if !change.isEmpty {
      batch.change.merge(change)
      if !change.limits.isEmpty { batch.marks.add(Mark(at: loop.now, kind: .limitChanged)) }
      changeCount += 1
      if let override = override(of: batch.id) { leases.send(override) }
    }
    if let isPaused {
      batch.last.isPaused = isPaused
      batch.stopReason = nil
      batch.restoredStopReason = nil
      batch.marks.add(Mark(at: loop.now, kind: isPaused ? .paused : .resumed))
    }
    writer.feed(.change(batch.id, change, isPaused: isPaused, writer.request { _ in then() }))
    batch.tellFollowers()
  }

  /// What nodes must know of the changes to a batch; nil if there are none.
  func override(of id: UUIDv7) -> BatchOverride? {
    guard let change = registry[id]?.change, change.priority != nil || !change.limits.isEmpty else { return nil }
    return BatchOverride(batch: id.text, revision: changeCount, priority: change.priority, limits: change.limits)
  }
}
