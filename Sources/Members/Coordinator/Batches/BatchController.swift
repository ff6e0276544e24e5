import Batch
import Clockwork
import Gate
import Loop
import Messages

/// Cancels, pauses and changes running batches. Each operation takes effect at once and is sent to the journal's state
/// machine, which records it and forwards it to the scheduler.
///
/// Guarded by: the loop's thread.
final class BatchController {
  private let registry: BatchRegistry
  /// Sends overrides (a batch's changed priority and rate limits) to the nodes that enforce rate limits.
  private let leases: LeaseBroker
  private let loop: EventLoop
  private let log: Log
  /// Counts the changes to batches, so that a node can order the overrides that it receives.
  private var changeCount = 0
  private var writer: JournalWriter { registry.journal.writer }

  init(registry: BatchRegistry, leases: LeaseBroker, loop: EventLoop, log: Log) {
    self.registry = registry
    self.leases = leases
    self.loop = loop
    self.log = log
  }

  /// Records that the coordinator itself, not a client, has paused the batch.
  func recordStop(of batch: BatchRecord, _ reason: String) {
    let reason = Redactor().text(reason)
    // A schedule that is paused is logged as a problem, with its name.
    if batch.manifest.schedule == nil { log.warning("batch_stopped", ["batch": batch.id.text, "reason": reason]) }
    batch.journal.append(.suspended(true, reason: reason), commits: true)
    batch.lastKnownProgress.isPaused = true
    batch.stopReason = reason
    batch.marks.add(Mark(at: loop.now, kind: .paused))
    batch.notifyFollowers()
    registry.queues?.batchStopped(batch.id)
  }

  /// - Parameters:
  ///   - batch: a running batch.
  ///   - then: called once the cancellation is durable.
  func cancel(_ batch: BatchRecord, _ then: @escaping () -> Void) {
    writer.feed(.cancel(batch.id, writer.request { _ in then() }))
  }

  /// Changes the settings of a running batch.
  ///
  /// - Parameters:
  ///   - isPaused: true pauses the batch, false resumes it, and nil does neither.
  ///   - then: called once the change is durable.
  func change(_ batch: BatchRecord, isPaused: Bool?, _ change: BatchChange, _ then: @escaping () -> Void) {
    if !change.isEmpty {
      batch.change.merge(change)
      if !change.limits.isEmpty { batch.marks.add(Mark(at: loop.now, kind: .limitChanged)) }
      changeCount += 1
      if let override = override(of: batch.id) { leases.feed(.override(override, node: nil)) }
    }
    if let isPaused {
      batch.lastKnownProgress.isPaused = isPaused
      batch.stopReason = nil
      batch.restoredStopReason = nil
      batch.marks.add(Mark(at: loop.now, kind: isPaused ? .paused : .resumed))
    }
    writer.feed(.change(batch.id, change, isPaused: isPaused, writer.request { _ in then() }))
    batch.notifyFollowers()
  }

  /// The batch's changed priority and rate limits, which nodes must apply. Nil if neither was changed.
  func override(of id: UUIDv7) -> BatchOverride? {
    guard let change = registry[id]?.change, change.priority != nil || !change.limits.isEmpty else { return nil }
    return BatchOverride(batch: id.text, revision: changeCount, priority: change.priority, limits: change.limits)
  }
}
