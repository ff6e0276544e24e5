import Batch
import Clockwork
import Cron
import Net

/// One definition of a schedule, with the batch that stores it. That batch's pause and secrets are the schedule's.
///
/// Guarded by: the loop's thread.
final class ScheduleRecord {
  let name: String
  let batch: BatchRecord
  let definition: ScheduleDefinition
  var trigger: Trigger
  /// Why the latest attempt to start a run has failed, and when to try again.
  var failure: (problem: Problem, retryAt: Instant)?
  /// The counts of the latest finished run, which may have been evicted from memory since.
  var latestOutcome: (run: UUIDv7, counts: TaskCounts)?

  init(_ name: String, _ definition: ScheduleDefinition, storedIn batch: BatchRecord) {
    self.name = name
    self.batch = batch
    self.definition = definition
    let options = definition.options
    trigger = Trigger(
      options.timing, definedAt: batch.createdAt, catchUp: .seconds(options.catchUpSeconds),
      allowsOverlap: options.allowsOverlap)
  }

  var owner: String? { batch.manifest.owner }
  var isPaused: Bool { definition.startsPaused || batch.isPaused }
  /// Set if the schedule is paused because another coordinator may have run its latest tick.
  var doubt: BatchDoubt.Cause? { batch.pendingDoubt?.cause ?? definition.doubt }
}
