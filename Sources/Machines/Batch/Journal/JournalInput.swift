package import Clockwork

/// The inputs and effects of `JournalMachine`, the state machine that orders journal writes and the actions that depend
/// on them. The machine's shell is the code that performs the I/O. The terms below recur:
/// - The store is the journal's storage backend (files or PostgreSQL).
/// - A pool is a shared list of items that tasks draw from. An item is settled when a task's use of it ends.
/// - An offer is a group of tasks or items that is appended atomically.
/// - `seq` is a result's sequence number in its batch.
/// - To publish is to make durable data visible to clients.
extension JournalMachine {
  /// An ID that the shell assigns to an input. Each request gets exactly one `Effect.acknowledge`.
  package struct Request: Hashable, Sendable {
    private let number: Int

    package init(_ number: Int) { self.number = number }
  }

  /// Why a request was rejected. Nothing of a rejected request remains in the journal.
  package enum Refusal: Sendable { case closed, full, storeFailed }

  /// A request to make everything durable that has been appended to the log so far.
  package struct Commit: Sendable {
    package let log: LogID
    let number: Int
  }

  /// Identifies an `Effect.truncate` or an `Effect.drop`.
  package struct Erasure: Hashable, Sendable {
    let number: Int
  }

  /// A new batch. Its tasks are streamed to the store before the machine gets the submission, so the shell has already
  /// created the batch's logs and appended the chunks that `log` has produced so far.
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
      self.manifest = manifest
      self.log = log
      self.table = table
      self.change = change
    }
  }

  /// Indirect, like `Effect`, because a copy of any case would otherwise cost as much as that of the largest.
  package indirect enum Input {
    // From clients.
    case submit(Submission, Request)
    /// - Parameter at: the time from which the tasks' delays and deadlines are measured after a restart.
    case addTasks(UUIDv7, TaskOffer, at: Timestamp, Request)
    case addItems(UUIDv7, ItemOffer, Request)
    /// Closes a batch to new tasks, or a pool to new items.
    case close(UUIDv7, Request)
    case cancel(UUIDv7, Request)
    /// - Parameter isPaused: whether to pause or resume the batch, or nil to do neither.
    case change(UUIDv7, BatchChange, isPaused: Bool?, Request)
    case createPool(PoolManifest)
    case removePool(UUIDv7, Request)

    // From recovery. A pool is restored before the batches that deliver their results to it.
    case poolRestored(PoolRecovery)
    case batchRestored(RestoredBatch)

    // From the dispatch machine and the pool machine.
    /// Records the intent to send these non-repeatable tasks (tasks that must not run twice) to the shard's node.
    case recordIntent(Shard, wireID: UUIDv7, [UInt32])
    /// Appends a record to a batch's result log. If `commits` is false, the record becomes durable with the log's next
    /// commit.
    case record(UUIDv7, JournalRecord, commits: Bool)
    case results(UUIDv7, ResultGroup)
    /// Waits for earlier writes. The request is acknowledged once all results of the batch so far, or all settlements
    /// of the pool so far, are durable.
    case barrier(UUIDv7, Request)
    /// Every task of the batch has its result.
    case batchEnded(UUIDv7, BatchProgress)
    case itemsSettled(UUIDv7, [ItemSettlement])

    // Responses to effects.
    case committed(Commit)
    case erased(Erasure)
    /// The response to `Effect.yield`.
    case resume(UUIDv7)
    /// Stops waiting for more results of the batch, and writes the buffered ones. This input is allowed at any time.
    case flush(UUIDv7)
    case encoded(ResultRecords.Encoded)
    /// The response to `Effect.deliver`, with the `seq` of the last delivered result.
    case delivered(UUIDv7, through: Int)
    /// - Parameter at: the same as for `addTasks`.
    case expanded(UUIDv7, TaskOffer, at: Timestamp)
    case concluded(UUIDv7, BatchOutcome)

    /// The store cannot write at the moment. Submissions, offers and close requests that are not durable yet are
    /// rejected. All other writes wait.
    case storeFailed
  }

  /// Actions for the shell to perform, in the order in which they are emitted.
  package indirect enum Effect {
    // For the store.
    case create(LogID)
    case append(LogChunk)
    /// Commit the log, then respond with `Input.committed`.
    case commit(Commit)
    /// Remove `bytes` bytes from the end of the log, which leaves `total` tasks or items. Respond with `Input.erased`
    /// once no later coordinator can find the removed records.
    case truncate(LogID, bytes: Int, total: Int, Erasure)
    /// Delete all logs of a batch or a pool, then respond as for `truncate`.
    case drop(UUIDv7, Erasure)

    // Work for the shell.
    /// Respond with `Input.resume` in a later event loop iteration.
    case yield(UUIDv7)
    /// Results are buffered so that more can share their commit. Respond with `Input.flush`, at once or within the
    /// commit interval.
    case coalesce(UUIDv7)
    /// Encode the results as records, then respond with `Input.encoded`.
    case encode(ResultRecords)
    /// Add the values of the results in this `seq` range, or of a prefix of the range, as items to the pool that the
    /// batch names in `results_to`. Use `ItemOrigin.results`, and respond with `Input.delivered` once the offer is
    /// acknowledged.
    case deliver(UUIDv7, after: Int, through: Int)
    /// Read the records of these results and of their tasks, and build the child tasks that the results add. Respond
    /// with `Input.expanded`.
    case expand(Expansion)
    /// All results are published and delivered. Settle the batch's items, close its `results_to` pool if necessary,
    /// then respond with `Input.concluded`.
    case conclude(UUIDv7, BatchProgress)

    // For other parts of the coordinator.
    /// The batch accepts no more tasks, although that change is not durable yet.
    case intakeStopped(UUIDv7)
    case publish(UUIDv7, Publication)
    case schedule(DispatchMachine.Input)
    /// The request is durable or, if there is a refusal, has left nothing in the journal.
    case acknowledge(Request, Refusal?)
  }

  /// A change to a batch or a pool that has become durable and can be shown to clients.
  package enum Publication {
    case batch(BatchManifest, total: Int)
    case tasks(PublishedTasks)
    case results(PublishedResults)
    case end(BatchOutcome)
    case items(count: Int)
    case poolClosed
  }

  /// Tasks that were added to a running batch and have become durable.
  package struct PublishedTasks {
    package let indexes: Range<Int>
    package let hasIDs: Bool
    /// The response to the request that added the tasks. That request is acknowledged right after this publication.
    package let receipt: TaskReceipt
    /// The pool items that each task took.
    package let taken: [[ItemUse]]
    /// The counts of the tasks that fail without being sent. Their results are published later.
    package let refused: TaskCounts
  }

  /// Consecutive results of a batch that have become durable.
  package struct PublishedResults {
    package let lines: [ResultLine]
    /// The `seq` of the last result.
    package let through: Int
    package let counts: TaskCounts
    /// The number of bytes that the lines keep allocated.
    package let byteCount: Int
    /// For each task, what happens to the pool items that it took. Empty for a batch without pools.
    package let itemOutcomes: [(index: Int, end: ItemOutcome)]
  }

  package struct Limits: Sendable {
    /// How much of an offer is written in one event loop iteration.
    package var tasksPerTurn = 2_000
    package var taskBytesPerTurn = 4 << 20
    package var itemBytesPerTurn = 1 << 20
    /// Buffered results are written without waiting for more once they reach this count or size.
    package var coalescedResults = 1_024
    package var coalescedBytes = 512 << 10
    /// Queued results are encoded together, in groups of up to about this count and size.
    package var groupResults = 2_000
    package var groupBytes = 1 << 20
    /// The approximate maximum size of the results whose child tasks are built in one `Expansion`.
    package var expansionBytes = 1 << 20
    /// The approximate maximum size of the child tasks that one `Expansion` produces.
    package var offerBytes = 8 << 20

    package init() {}
  }
}
