import Batch
import Clockwork

/// Records how much of each log a backup must copy.
///
/// The journal keeps growing while a backup runs, so copying entire files would mix data from different moments. This
/// snapshot therefore captures, at one instant, the durable length of every log of the batches and pools (named
/// collections of input items for tasks) that are in memory. A crash at that instant could have left exactly these
/// bytes, so a coordinator can recover from them.
///
/// Batches that are only on disk need no lengths, because they have ended and do not change until they are deleted.
struct JournalSnapshot: Sendable {
  struct Entry: Sendable {
    let id: UUIDv7
    let lengths: [LogID.Kind: Int]
    /// Whether the backup fails if this entry is missing on disk. True for a pool, and for a running batch that uses
    /// one, because they record each other's progress.
    let isRequired: Bool
  }

  /// Required entries come first, so that retention has the least time to delete them before they are copied.
  let entries: [Entry]
  /// Ended batches that were evicted from memory and are only on disk.
  let evicted: [UUIDv7: EvictedBatch].Keys
  /// Directories that recovery could not read.
  let unreadablePaths: [String]
  /// Pools that are not served because a batch that may use them is unreadable.
  let withheldPools: [UUIDv7]

  init(of journal: Journal, _ registry: BatchRegistry, _ pools: PoolRegistry, _ queues: QueueRegistry) {
    let engine = journal.engine
    func entry(_ id: UUIDv7, _ kinds: [LogID.Kind], isRequired: Bool) -> Entry {
      var lengths: [LogID.Kind: Int] = [:]
      for kind in kinds {
        let log = LogID(id, kind)
        let durable = engine.end(of: log) - engine.pendingBytes(of: log)
        if durable > 0 { lengths[kind] = durable }
      }
      return Entry(id: id, lengths: lengths, isRequired: isRequired)
    }
    let batches = registry.all.map { batch in
      entry(batch.id, [.tasks, .results, .ended], isRequired: batch.outcome == nil && !batch.manifest.pools.isEmpty)
    }
    // Copy a queue's dead letter logs (its failed tasks) before its batches. Such a log is deleted after its batch, and
    // restoring the batch without the log would bring back failures that were already retried.
    let deadLetters = queues.deadLetters.all.map { entry($0.id, [.items, .uses], isRequired: false) }
    let keyLogs = queues.keyLogs.all.map { entry($0.id, [.items, .uses], isRequired: false) }
    entries =
      pools.all.map { entry($0.id, [.items, .uses], isRequired: true) } + batches.filter(\.isRequired)
      + deadLetters + batches.filter { !$0.isRequired } + keyLogs
    evicted = registry.evictedIDs
    unreadablePaths = journal.unreadablePaths
    withheldPools = pools.withheld
  }
}
