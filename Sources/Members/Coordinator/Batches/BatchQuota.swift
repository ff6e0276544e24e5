import Batch
import Net

/// Decides whether a new batch, or more tasks, fit into the coordinator. Deletes ended batches to free space.
///
/// Guarded by: the loop's thread.
struct BatchQuota {
  private let registry: BatchRegistry
  private let retention: BatchRetention
  private let journal: Journal

  init(registry: BatchRegistry, retention: BatchRetention, journal: Journal) {
    self.registry = registry
    self.retention = retention
    self.journal = journal
  }

  /// The reason that the coordinator cannot accept more tasks, or nil if it can.
  func rejection() -> Problem? {
    if let failure = journal.engine.failure { return .noSpace(failure) }
    return retention.freeSpace() ? nil : retention.refusal
  }

  /// Throws if storage is full, or if a caller below the `operate` role already has too many running batches.
  func admitBatch(of caller: Caller?) throws(Problem) {
    guard retention.freeSpace() else { throw retention.refusal }
    guard let caller, caller.role < .operate else { return }
    let runningCount = registry.running.count { $0.manifest.owner == caller.name }
    guard runningCount < CoordinatorLimits.maxBatchesPerToken else { throw .tooManyBatches(caller) }
  }
}
