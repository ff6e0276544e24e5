/// The coordinator's bounds, in one place.
enum CoordinatorLimits {
  /// That run at once with one token of the role `submit`.
  static let batchesByToken = 1_000
  /// A JSON body; a stream of lines may be as long as it likes.
  static let jsonBodyBytes = 64 << 20
  /// The body of a change to a batch, the keys whose limits may be changed, and how long the answer waits for the disk.
  static let changeBytes = 64 << 10
  static let changedLimits = 1_000
  static let changeAnswer: Duration = .seconds(10)
  /// Faults of a refused submission that are told.
  static let faultsTold = 10
  /// Tasks of a JSON body that are checked before the loop turns to others.
  static let tasksPerTurn = 2_000
  static let taskBytesPerTurn = 1 << 20
  /// More bytes of lines are read beside the loop.
  static let linesReadAtOnce = 8 << 10
  /// What one call brings an open batch at most, and all that are under way together: they are held in memory until
  /// they are whole. Each task counts for so many bytes more than its own.
  static let callBytes = 64 << 20
  static let gatheredBytes = 256 << 20
  static let gatheredTaskBytes = 256
  /// Idempotency keys of such calls that are remembered of a batch.
  static let additionKeys = 100_000
  /// Tasks of a batch with pools that are made before nodes have room for them: what is not made stays with the pools.
  static let pooledTasksWaiting = 10_000
  /// Tasks that are made of items at once, and about how many bytes of either are held for it.
  static let pooledTasksAtOnce = 1_000
  static let pooledBytes = 8 << 20
  /// Batches for which that is done at once.
  static let feedersAtOnce = 4
  /// After what went wrong, items are taken up again so soon.
  static let feedRetry: Duration = .milliseconds(500)
  /// Items whose task failed without effect go back after this: a host that is started again has the time for it.
  static let itemRest: Duration = .seconds(5)
  /// Results that are read at once for the pool that their batch feeds.
  static let deliveredBytes = 1 << 20
  static let pools = 10_000
  static let queues = 1_000
  /// Dead letters that are read at once, and segments whose failures are copied at once without a request.
  static let deadLetterPieceBytes = 512 << 10
  static let segmentsCopiedAtOnce = 2
  /// How long a request waits for the copy of one segment, or for one settlement.
  static let deadLetterWait: Duration = .seconds(60)
  static let poolNameBytes = 64
  /// Bytes of tasks in one exchange: what is over goes in another.
  static let shardBodyBytes = 8 << 20
  /// A line of a node's answer: a value of any size that the node lets through.
  static let resultLineBytes = 256 << 20
  /// A longer one is read beside the loop.
  static let resultLineAtOnce = 1 << 20
  /// And so are further bytes of results in one turn of the loop, unless they are so few that handing them over takes
  /// as long; so much of one answer may wait for that.
  static let resultBytesInTurn = 32 << 10
  static let resultBytesKept = 512
  static let resultBytesUnread = 256 << 10
  /// Results with more bytes are written beside the loop, and so are further ones in one turn.
  static let resultBytesAtOnce = 1 << 20
  static let resultsWrittenInTurn = 32
  /// A steady trickle of results is committed at this interval.
  static let commitInterval: Duration = .milliseconds(100)
  /// Memory for the ids of dispatched tasks, and for results that followers read next.
  static let cachedIDBytes = 16 << 20
  static let recentResultBytes = 16 << 20
  /// Bytes of a node's refusal that are read.
  static let refusalBytes = 16 << 10
  /// How soon the journal is asked again for what it could not read, and how often before a reader's answer, which has
  /// begun, is broken off; one that has not is 503.
  static let readRetry: Duration = .milliseconds(500)
  static let readTries = 20
  /// Bytes of results that are read at once for a reader.
  static let readBytes = 128 << 10
  /// Long results are read in groups up to both of these limits. One by one, a reader would never catch up.
  static let longRead = (results: 16, bytes: 768 << 10)
  /// Results that a summary or a search looks at before the loop turns to others.
  static let resultsPerTurn = 2_000
  /// Different values that a summary counts one by one.
  static let summaryGroups = 1_000
  /// Attempts remembered for a batch beside its results.
  static let attemptsNoted = 100_000
  /// A node says something on each exchange once a second; after so long a silence the exchange is given up.
  static let exchangeSilence: Duration = .seconds(15)
  /// As many as the scheduler opens, and some for what is short.
  static let exchangesPerNode = 1_280
  /// Shards whose results are durable are told to their nodes with the next shard, so many at once, or by themselves
  /// after so long. Beyond so many for a node, the oldest are not told.
  static let acknowledgementsAtOnce = 64
  static let acknowledgeWithin: Duration = .seconds(2)
  static let acknowledgementsWaiting = 1_024
  /// How long a coordinator that closes waits for nodes to acknowledge shards of non-repeatable tasks.
  static let transitWait: Duration = .milliseconds(500)
  /// A node's answer to what is short.
  static let nodeAnswer: Duration = .seconds(10)
  /// A node's list of the shards that it holds.
  static let keptListBytes = 64 << 20
  /// Ended batches that stay in memory, and how many leave it at once at most.
  static let endedInMemory = 1_000
  static let shelvedAtOnce = 16
  /// Memory for what ended batches show of their last quarter of an hour: the oldest lose it first.
  static let activityBytes = 16 << 20
  /// Batches that a listing scans in one turn.
  static let batchesSwept = 50_000
  /// Batches and idempotency keys that retention deletes in one turn: each is work for the disk.
  static let droppedAtOnce = 200
  /// An idempotency key is remembered for so many milliseconds after its batch has ended, whatever became of that.
  static let keysKept: Int64 = 86_400_000
  /// Batches that are too old are looked for at least so often.
  static let retentionInterval: Duration = .seconds(60)
  /// And so often while there are more.
  static let retentionStep: Duration = .milliseconds(200)
  /// What a batch costs beside its tasks and results.
  static let batchBytes = 4 << 10
  /// While there is no room for results, it is looked for so often.
  static let roomInterval: Duration = .milliseconds(200)
  /// How long closing waits for answers that are on their way.
  static let closeWait: Duration = .seconds(1)
  /// Bytes of a group's name in a summary.
  static let groupBytes = 200
  /// How long a cancelling request waits for the nodes before it is answered with what is known.
  static let cancelAnswer: Duration = .seconds(2)
  static let listedBatches = 100
  /// Of the dashboard's stream: who may look at once, batches in its list, and bytes of a frame that tells what is new.
  static let viewers = 500
  static let shownBatches = 20
  static let frameBytes = 8_000
  /// Batches that ran another one's failures again, as that one names them.
  static let retriesTold = 20
  static let listedBatchesMost = 1_000
  static let idempotencyKeyBytes = 256
  static let callbackURLBytes = 2_048
  /// Of a callback's answer, of which the status alone is of use.
  static let callbackAnswerBytes = 64 << 10
  static let nameBytes = 256
  /// Unreachable or outdated nodes that a batch or the dashboard names.
  static let nodesListed = 3
  /// Leases that are examined for a silent holder when a batch is shown.
  static let leasesExamined = 2_000
}
