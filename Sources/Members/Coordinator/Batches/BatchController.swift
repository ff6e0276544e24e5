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
  private static let unknownStopReason = "a task has failed in a way that affects the whole batch"

  /// Called when the coordinator itself has paused a batch.
  var onStopped: (UUIDv7) -> Void = { _ in }
  private let registry: BatchRegistry
  private let writer: JournalWriter
  /// Sends overrides (a batch's changed priority and rate limits) to the nodes that enforce rate limits.
  private let leases: LeaseBroker
  private let loop: EventLoop
  private let log: Log
  /// Counts the changes to batches, so that a node can order the overrides that it receives.
  private var changeCount = 0

  init(registry: BatchRegistry, writer: JournalWriter, leases: LeaseBroker, loop: EventLoop, log: Log) {
    self.registry = registry
    self.writer = writer
    self.leases = leases
    self.loop = loop
    self.log = log
  }

  /// Records that the coordinator itself, not a client, has paused the batch.
  ///
  /// - Parameter reason: a text without credentials.
  func recordStop(of batch: BatchRecord, _ reason: String) {
    logStop(of: batch, reason)
    store(reason, in: batch)
    markStopped(batch)
  }

  /// Records that a task's failure has paused the batch. The pause applies at once, and its reason follows when it has
  /// been redacted, for which the task is read from the journal.
  func recordStop(of batch: BatchRecord, _ cause: StopCause) {
    batch.awaitsStopReason = true
    batch.journal.append(.suspended(true, reason: Self.unknownStopReason), commits: true)
    markStopped(batch)
    ResultRedaction(message: cause.reason, ofTask: cause.task, in: batch, on: loop) { [self] redacted in
      let reason = redacted ?? Self.unknownStopReason
      logStop(of: batch, reason)
      guard exchange(&batch.awaitsStopReason, with: false) else { return }
      store(reason, in: batch)
      batch.notifyFollowers()
    }.run()
  }

  private func logStop(of batch: BatchRecord, _ reason: String) {
    // A schedule that is paused is logged as a problem, with its name.
    if !batch.manifest.kind.isDefinition { log.warning("batch_stopped", ["batch": batch.id.text, "reason": reason]) }
  }

  private func store(_ reason: String, in batch: BatchRecord) {
    batch.journal.append(.suspended(true, reason: reason), commits: true)
    batch.stopReason = reason
  }

  private func markStopped(_ batch: BatchRecord) {
    batch.lastKnownProgress.isPaused = true
    batch.marks.add(Mark(at: loop.now, kind: .paused))
    batch.notifyFollowers()
    onStopped(batch.id)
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
      batch.awaitsStopReason = false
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
