/// The coordinator's size limits, timeouts and intervals.
///
/// Terms used here:
///   - A turn is one iteration of the event loop. Per-turn limits keep one job from blocking the loop.
///   - A step is one chunk of a long-running job.
///   - An open batch accepts more tasks after its submission.
///   - A pool is a named collection of items, which are inputs that a batch turns into tasks with a template.
///   - A queue is a long-lived chain of open batches, called segments. Its dead letters are copies of its failed tasks.
///   - Retention is the deletion of ended batches by age or total size.
enum CoordinatorLimits {
  /// The number of batches that one token with the role `submit` may have running at once.
  static let maxBatchesPerToken = 1_000
  /// The size of a JSON request body. An NDJSON body is streamed and has no size limit.
  static let maxJSONBodyBytes = 64 << 20
  /// The size of a `PATCH` body that changes a batch or a queue.
  static let maxChangeBytes = 64 << 10
  /// The number of rate-limit keys (hosts or custom strings) whose limits can be overridden in one batch.
  static let maxChangedLimits = 1_000
  /// How long a `PATCH` request waits for its change to become durable.
  static let changeResponseTimeout: Duration = .seconds(10)
  /// The number of validation errors that are reported for a rejected submission.
  static let maxReportedErrors = 10
  /// How many tasks of a JSON body, and how many bytes of them, are validated in one turn.
  static let tasksPerTurn = 2_000
  static let taskBytesPerTurn = 1 << 20
  /// An NDJSON chunk or line that is larger than this is parsed off the event loop.
  static let maxInlineParseBytes = 8 << 10
  /// The bytes of tasks or items that one request may add to an open batch, a queue or a pool. They are buffered in
  /// memory until the request is complete.
  static let maxAdditionBytes = 64 << 20
  /// The bytes that all concurrent requests that add tasks or items may buffer together.
  static let maxBufferedAdditionBytes = 256 << 20
  /// The overhead that `maxAdditionBytes` and `maxBufferedAdditionBytes` count for each task or item, in addition to
  /// its own size.
  static let bufferedTaskOverheadBytes = 256
  /// The number of pages of idempotency keys that one turn loads, logs or forgets.
  static let keyPagesPerTurn = 64
  /// The number of tasks that a batch creates from pool items ahead of the nodes' capacity. Further items stay in their
  /// pools.
  static let maxWaitingPooledTasks = 10_000
  /// The number of tasks that are created from pool items in one step.
  static let pooledTasksAtOnce = 1_000
  /// The approximate bytes of items or tasks that one step reads into memory.
  static let inputBytesPerStep = 8 << 20
  /// The number of batches that create tasks from pool items concurrently.
  static let maxConcurrentFeeders = 4
  /// The delay before a failed transfer between a pool and a batch is retried.
  static let feedRetryDelay: Duration = .milliseconds(500)
  /// The delay before an item returns to its pool after its task failed without side effects. The delay gives a remote
  /// host time to restart.
  static let itemReturnDelay: Duration = .seconds(5)
  /// The bytes of results that are read in one step to copy them into a pool or to a queue's dead letters.
  static let copiedResultBytesPerStep = 1 << 20
  static let maxPools = 10_000
  static let maxQueues = 1_000
  static let maxSchedules = 256
  /// The size of the batch that a schedule submits at each tick, without its secrets.
  static let maxScheduledBytes = 1 << 20
  /// The delay before a schedule tries again to start a run that the coordinator has refused.
  static let runRetryDelay: Duration = .seconds(5)
  /// The bytes of dead letters that are read in one step.
  static let deadLetterPieceBytes = 512 << 10
  /// The number of segments whose failed tasks are copied to dead letters concurrently in the background.
  static let segmentsCopiedAtOnce = 2
  /// While all dead letters take less than this, a request may copy more of them even at the storage limit.
  static let exemptDeadLetterBytes = 1 << 20
  /// How long a request waits for one segment's failed tasks to be copied, or for dead letters to be durably marked as
  /// retried or discarded.
  static let deadLetterWait: Duration = .seconds(60)
  static let maxPoolNameBytes = 64
  /// The bytes of tasks in one shard request. The remaining tasks go into another shard.
  static let maxShardBodyBytes = 8 << 20
  /// The size of one result line in a node's response. It is large enough for any value that a node allows.
  static let maxResultLineBytes = 256 << 20
  /// A result line that is larger than this is parsed off the event loop.
  static let maxInlineResultLineBytes = 1 << 20
  /// The bytes of results that are parsed on the event loop in one turn. Further bytes are parsed on another thread.
  static let resultBytesPerTurn = 32 << 10
  /// A response chunk up to this size is not worth handing to another thread, because the handoff takes as long as
  /// parsing it.
  static let smallResultChunkBytes = 512
  /// The bytes of one shard response that may wait to be parsed before the transfer is paused.
  static let maxUnparsedResultBytes = 256 << 10
  /// A group of results that is larger than this is encoded for the journal off the event loop.
  static let maxInlineResultGroupBytes = 1 << 20
  /// The number of results that are encoded on the event loop in one turn. Further results are encoded on another
  /// thread.
  static let resultsEncodedPerTurn = 32
  /// A steady trickle of results is committed at this interval.
  static let commitInterval: Duration = .milliseconds(100)
  /// The size of the cache for the IDs of dispatched tasks.
  static let cachedIDBytes = 16 << 20
  /// The size of the cache for the newest results, which streaming clients read next.
  static let recentResultBytes = 16 << 20
  /// How much of the body of a node's error response is read.
  static let maxRefusalBytes = 16 << 10
  /// The delay before a failed journal read is retried.
  static let readRetryDelay: Duration = .milliseconds(500)
  /// The number of failed journal reads in a row after which a streaming response is aborted. A response that has not
  /// started gets status 503 instead.
  static let maxReadAttempts = 20
  /// The bytes of results that one journal read fetches for a client.
  static let resultReadBytes = 128 << 10
  /// If results are large, one read grows beyond `resultReadBytes` to cover this many results, up to this many bytes. A
  /// client would never catch up if large results were read one by one.
  static let largeResultRead = (results: 16, bytes: 768 << 10)
  /// The number of results that a summary or a search examines in one turn.
  static let resultsPerTurn = 2_000
  /// The number of distinct values that a result summary counts separately.
  static let maxSummaryGroups = 1_000
  /// The number of failed attempts that are remembered for a batch, in addition to the final results of its tasks.
  static let maxRecordedAttempts = 100_000
  /// A shard request is abandoned after its response has been idle this long. A healthy node writes to each response
  /// once a second.
  static let shardIdleTimeout: Duration = .seconds(15)
  /// The connections to one node: enough for all the shards that the scheduler sends at once, plus some for short
  /// requests.
  static let maxConnectionsPerNode = 1_280
  /// The number of shards that one request acknowledges. The coordinator acknowledges a shard to its node once the
  /// results are durable, usually as part of the next shard request.
  static let acknowledgementsAtOnce = 64
  /// If no shard request follows within this time, the acknowledgements are sent in a request of their own.
  static let acknowledgeWithin: Duration = .seconds(2)
  /// The number of unsent acknowledgements for one node. Beyond that, the oldest are dropped.
  static let maxPendingAcknowledgements = 1_024
  /// How long a coordinator that is shutting down waits for nodes to confirm that they received shards of
  /// non-repeatable tasks (tasks that must not run twice).
  static let shardConfirmationWait: Duration = .milliseconds(500)
  /// The timeout of a short control request to a node.
  static let nodeResponseTimeout: Duration = .seconds(10)
  /// The size of a node's response that lists the shards that it holds.
  static let maxShardListBytes = 64 << 20
  /// The number of ended batches that stay in memory. Older ones are evicted and kept only on disk.
  static let maxEndedBatchesInMemory = 1_000
  /// The number of ended batches that are evicted from memory in one step.
  static let maxEvictionsAtOnce = 16
  /// A list of batch IDs is compacted only if more than this many of them, and more than half, were deleted.
  static let minStaleIDsToCompact = 16
  /// The memory for the activity charts of ended batches, which cover their last 15 minutes. The oldest batches lose
  /// theirs first.
  static let activityBytes = 16 << 20
  /// Batches that a listing scans in one turn.
  static let batchesScannedPerTurn = 50_000
  /// The number of batches and idempotency keys that retention deletes in one turn, because each deletion costs disk
  /// I/O.
  static let maxDeletionsPerTurn = 200
  /// How long an idempotency key is remembered after its batch has ended, even if the batch is deleted.
  static let idempotencyKeyRetentionMilliseconds: Int64 = 86_400_000
  /// The longest interval between two checks for expired batches.
  static let retentionInterval: Duration = .seconds(60)
  /// The interval between retention steps while more remains to be deleted.
  static let retentionStep: Duration = .milliseconds(200)
  /// The storage that is counted for each batch, in addition to its logs: a disk block for its directory, and one for
  /// the end of each log.
  static let batchOverheadBytes = 16 << 10
  /// How often the coordinator checks for free space while the journal is too full for results.
  static let freeSpaceCheckInterval: Duration = .milliseconds(200)
  /// How long a shutdown waits for responses and results that are being written.
  static let closeWait: Duration = .seconds(1)
  /// The length of a group's name in a result summary.
  static let maxGroupNameBytes = 200
  /// How long a cancellation request waits for the nodes before the coordinator responds with the current state.
  static let cancelResponseTimeout: Duration = .seconds(2)
  /// The page size of a listing without `?limit=`.
  static let defaultPageSize = 100
  /// The number of dashboard event streams that can be open at once.
  static let maxDashboardViewers = 500
  /// The number of batches in the dashboard's list.
  static let maxDashboardBatches = 20
  /// The target size of one incremental update in the dashboard's event stream.
  static let dashboardFrameBytes = 8_000
  /// The number of retry batches (which rerun its failed tasks) that a batch lists in `retried_as`.
  static let maxListedRetries = 20
  /// The largest `?limit=` of a listing.
  static let maxPageSize = 1_000
  static let maxIdempotencyKeyBytes = 256
  static let maxCallbackURLBytes = 2_048
  /// The size of the response body of a callback (webhook). Only the status code is used.
  static let maxCallbackResponseBytes = 64 << 10
  static let maxBatchNameBytes = 256
  /// The number of unreachable nodes that are named in a batch's status.
  static let maxListedNodes = 3
  /// The number of leases (a node's right to send requests to a rate-limited host) that are checked for an unresponsive
  /// holder when a batch's status is shown.
  static let maxLeasesExamined = 2_000
}
