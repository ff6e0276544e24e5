import Batch
import Clockwork

/// The durable length of every log in memory at one instant of the loop. A crash at that instant could have left
/// exactly these bytes, so a coordinator recovers from them. Logs that are not in memory are immutable until dropped.
struct JournalSnapshot: Sendable {
  struct Entry: Sendable {
    let id: UUIDv7
    let lengths: [LogID.Kind: Int]
    /// A pool, or a running batch that uses one. They record each other's progress, so none may be left out.
    let isRequired: Bool
  }

  /// The required ones first, which leaves retention the least time to drop them.
  let entries: [Entry]
  /// Ended batches that only the disk has.
  let shelved: [UUIDv7: ShelvedBatch].Keys
  /// Directories that recovery could not read, and the pools that it withheld for that reason.
  let unreadablePaths: [String]
  let withheldPools: [UUIDv7]

  init(_ book: BatchBook, _ pools: PoolBook) {
    let engine = book.journal.engine
    func entry(_ id: UUIDv7, _ kinds: [LogID.Kind], isRequired: Bool) -> Entry {
      var lengths: [LogID.Kind: Int] = [:]
      for kind in kinds {
        let log = LogID(id, kind)
        let durable = engine.end(of: log) - engine.pendingBytes(of: log)
        if durable > 0 { lengths[kind] = durable }
      }
      return Entry(id: id, lengths: lengths, isRequired: isRequired)
    }
    let batches = book.all.map { batch in
      entry(batch.id, [.tasks, .results, .ended], isRequired: batch.outcome == nil && !batch.manifest.pools.isEmpty)
    }
    // Before their segments: a log is deleted last, and a segment without it would bring retried tasks back.
    let deadLetters = book.queues?.deadLetters.all.map { entry($0.id, [.items, .uses], isRequired: false) } ?? []
    entries =
      pools.all.map { entry($0.id, [.items, .uses], isRequired: true) } + batches.filter(\.isRequired)
      + deadLetters + batches.filter { !$0.isRequired }
    (shelved, unreadablePaths, withheldPools) = (book.shelvedIDs, book.unreadablePaths, book.withheldPools)
  }
}
