package import Clockwork

/// Builds journal records for the events that `DispatchMachine` reports: a failed attempt, a pause of the tasks that
/// share a rate limit key, and a node that went down while running tasks.
extension JournalRecord {
  package init(_ failed: FailedAttempt, _ note: AttemptNote) {
    self = .attempt(index: failed.index, attempts: UInt16(clamping: failed.attemptsCounted), detail: note.bytes[...])
  }

  /// Records that the tasks with a rate limit key must wait until `until`. A pause with an `interval` is the spacing
  /// between tasks under a slow rate limit (`paced`). Any other pause comes from a `Retry-After` response (`paused`).
  package init(_ pause: KeyPause, until: Timestamp) {
    let index = UInt32(pause.index)
    let until = until.milliseconds
    self =
      pause.interval.map { .paced(index: index, until: until, interval: UInt32($0.inMilliseconds)) }
      ?? .paused(index: index, until: until)
  }

  package init(_ loss: NodeLossReport, at time: Timestamp) {
    self = .lost(
      LossRecord(
        node: loss.node, life: loss.life, at: time.milliseconds, trialSize: UInt32(clamping: loss.trialSize),
        indexes: loss.indexes, survivedSeconds: loss.survivedSeconds))
  }
}
