package import Clockwork

extension JournalMachine {
  /// The shell's number for an input that gets exactly one `Effect.acknowledge`.
  package struct Request: Hashable, Sendable {
    private let number: Int

    package init(_ number: Int) { self.number = number }
  }

  /// Why nothing of a request was kept.
  package enum Refusal: Sendable { case closed, full, storeFailed }

  /// Everything that was appended to a log before this is to become durable.
  package struct Commit: Sendable {
    package let log: LogID
    let number: Int
  }

  /// A truncation or a drop.
  package struct Erasure: Hashable, Sendable {
    let number: Int
  }

  /// A new batch. The shell has created its logs, and has appended the chunks that `log` has returned so far.
  package struct Submission {
    let manifest: BatchManifest
    var log: TaskLog
    var table: TaskTable
    let change: BatchChange

    /// - Parameter change: settings that are not in the tasks, such as `stop_after`.
    package init(
      _ manifest: BatchManifest, _ log: consuming TaskLog, _ table: consuming TaskTable,
      change: BatchChange = BatchChange()
    ) {
      (self.manifest, self.log, self.table, self.change) = (manifest, log, table, change)
    }
  }

  /// Indirect, like `Effect`, because a copy of any case would otherwise cost as much as that of the largest.
  package indirect enum Input {
    // From clients.
    case submit(Submission, Request)
    /// - Parameter at: from when their delays and deadlines count after a restart.
    case addTasks(UUIDv7, TaskOffer, at: Timestamp, Request)
    case addItems(UUIDv7, ItemOffer, Request)
    /// A batch or a pool takes no more.
    case close(UUIDv7, Request)
    case cancel(UUIDv7, Request)
    /// - Parameter isPaused: nil leaves that as it is.
    case change(UUIDv7, BatchChange, isPaused: Bool?, Request)
    case createPool(PoolManifest)
    case removePool(UUIDv7, Request)

    // From recovery. A pool comes before the batches that deliver their results to it.
    case poolRestored(PoolRecovery)
    case batchRestored(RestoredBatch)

    // From the dispatch machine and the pool machine.
    /// These non-repeatable tasks are about to go to the shard's node.
    case intend(Shard, wireID: UUIDv7, [UInt32])
    /// Another record for a batch's result log. If it does not commit, it becomes durable with the next one that does.
    case record(UUIDv7, JournalRecord, commits: Bool)
    case results(UUIDv7, ResultGroup)
    /// Acknowledged when all results of the batch so far are durable, or all settlements of the pool.
    case barrier(UUIDv7, Request)
    /// Every task of the batch has its result.
    case batchEnded(UUIDv7, BatchProgress)
    case itemsSettled(UUIDv7, [ItemSettlement])

    // Responses to effects.
    case committed(Commit)
    case erased(Erasure)
    case resume(UUIDv7)
    /// Stops coalescing the batch's results. It may come at any time.
    case flush(UUIDv7)
    case encoded(ResultRecords.Encoded)
    case delivered(UUIDv7, through: Int)
    /// - Parameter at: as for `addTasks`.
    case expanded(UUIDv7, TaskOffer, at: Timestamp)
    case concluded(UUIDv7, BatchOutcome)

    /// The store cannot write now. Submissions, offers and closings that are not durable are refused; the rest waits.
    case storeFailed
  }

  /// What the shell has to do, in this order.
  package indirect enum Effect {
    // For the store.
    case create(LogID)
    case append(LogChunk)
    /// Responds with `Input.committed`.
    case commit(Commit)
    /// Removes so many bytes from the end, which leaves `total` tasks or items. Responds with `Input.erased` once no
    /// later coordinator can find them.
    case truncate(LogID, bytes: Int, total: Int, Erasure)
    /// The same for all logs of a batch or a pool.
    case drop(UUIDv7, Erasure)

    // Work for the shell.
    /// Responds with `Input.resume` in a later turn of the loop.
    case yield(UUIDv7)
    /// Results may wait for more. Responds with `Input.flush`, at once or within the commit interval.
    case coalesce(UUIDv7)
    /// Responds with `Input.encoded`.
    case encode(ResultRecords)
    /// Offers the values of the first of these results to the batch's `results_to` pool, with `ItemOrigin.results`.
    /// Responds with `Input.delivered` once they are acknowledged.
    case deliver(UUIDv7, after: Int, through: Int)
    /// Reads the records of these results and of their tasks. Responds with `Input.expanded`.
    case expand(Expansion)
    /// All results are published and delivered. Responds with `Input.concluded` once the batch's items are settled and
    /// its `results_to` pool is closed, if that is due.
    case conclude(UUIDv7, BatchProgress)

    // For the rest of the coordinator.
    /// The batch takes no more tasks, although that is not durable yet.
    case intakeStopped(UUIDv7)
    case publish(UUIDv7, Publication)
    case schedule(DispatchMachine.Input)
    /// The request is durable, or nothing of it is left.
    case acknowledge(Request, Refusal?)
  }

  /// What is durable now of a batch or a pool, and may be seen.
  package enum Publication {
    case batch(BatchManifest, total: Int)
    case tasks(PublishedTasks)
    case results(PublishedResults)
    case end(BatchOutcome)
    case items(count: Int, ItemOrigin?)
    case poolClosed
  }

  package struct PublishedTasks {
    package let indexes: Range<Int>
    package let hasIDs: Bool
    package let addition: BatchManifest.Addition?
    /// For the request that is acknowledged next.
    package let receipt: TaskReceipt
    package let taken: [[ItemUse]]
    /// Those that are never sent. Their results are published later.
    package let refused: TaskCounts
  }

  package struct PublishedResults {
    package let lines: [ResultLine]
    /// The last `seq`.
    package let through: Int
    package let counts: TaskCounts
    /// The memory that the lines keep alive.
    package let byteCount: Int
    /// What becomes of the items that the tasks took; empty for a batch without pools.
    package let itemsEnds: [(index: Int, end: ItemsEnd)]
  }

  package struct Limits: Sendable {
    /// Of an offer, how much is written in one turn of the loop.
    package var tasksPerTurn = 2_000
    package var taskBytesPerTurn = 4 << 20
    package var itemBytesPerTurn = 1 << 20
    /// So many results, or bytes of them, do not wait for more.
    package var coalescedResults = 1_024
    package var coalescedBytes = 512 << 10
    /// Results that have waited are encoded together up to about these sizes.
    package var groupResults = 2_000
    package var groupBytes = 1 << 20
    /// Additions are expanded together up to about this size, and up to about that size of the tasks that they make.
    package var expansionBytes = 1 << 20
    package var offerBytes = 8 << 20

    package init() {}
  }
}
