internal import JSON
internal import Messages

/// The limits and timeouts of a node. Each limit has a test of what happens when it is exceeded.
///
/// Terms used below:
/// - The pool (`TaskPool`) holds the node's tasks and distributes them over its event loops.
/// - A rate-limit key is a host, or another name, under which tasks share a rate or concurrency limit.
/// - The gate is the node's rate limiter, which enforces those limits.
/// - A worker is an external program whose processes run tasks for the node.
/// - A flow is a task that runs a multi-step script.
package enum Limits {
  /// The number of one coordinator's tasks that an event loop starts before it serves the next coordinator.
  static let startsPerCoordinator = 16
  /// The number of tasks that start from a newly arrived shard before older shards continue.
  static let startsPerNewQueue = 32
  /// The number of tasks that start from an older shard before the next shard is served.
  static let startsPerQueue = 256
  /// The maximum number of tasks that wait in an event loop's executor to start. Further tasks stay queued, where other
  /// tasks can still overtake them.
  static let maxPendingStarts = 64
  /// The number of canceled tasks that may accumulate in a queue of waiting tasks before they are removed from it.
  static let maxCancelledInQueue = 64
  /// The CPU time that flows may use in one event loop iteration. Further flows then wait for the next iteration. A
  /// single flow step may take longer, up to `FlowLimits.workBudget`.
  static let flowTimeSlice = Duration.milliseconds(20)
  /// The maximum size of one task's JSON, including its arguments.
  package static let maxTaskBytes = TaskLimits.maxBytes
  /// The maximum size of a task's result value as JSON. A coordinator accepts lines several times this size.
  package static let maxValueBytes = 64 << 20
  /// The maximum total size of result values that are buffered for WebSocket and `?wait=` clients, or a quarter of the
  /// node's memory if that is less. Beyond this size, the client with the largest backlog is dropped: its WebSocket is
  /// closed with 1008, or its `?wait=` request gets a response without results. Buffered values are exempt from
  /// `taskRetention` and `maxRetainedBytes`.
  package static let maxBufferedValueBytes = 256 << 20
  /// The memory overhead of a buffered finished task, in addition to its value.
  static let recordOverheadBytes = 512
  /// The maximum nesting depth of a result value. It is below the JSON parser's limit, so that messages that wrap the
  /// value can still be parsed.
  package static let maxValueDepth = JSONLimits.depth - 8
  /// The maximum size of an error message. A longer message is truncated.
  package static let maxErrorMessageBytes = 16 << 10
  /// A result value larger than this is sent as a separate buffer instead of being copied into the surrounding JSON.
  static let maxCopiedValueBytes = 64 << 10
  /// A response or result larger than this is processed off the event loop.
  static let maxBytesOnLoop = 256 << 10
  /// The longest timeout of an auxiliary request that a layer of the fetch pipeline (`FetchLayer`) sends on its own.
  static let sideRequestTimeout = Duration.seconds(30)
  /// The maximum number of steps that matching selectors or link rules against one page may take on the event loop.
  static let maxPageStepsOnLoop = 1 << 20
  /// A JSON request body is validated in slices, one per event loop iteration. A slice ends after this many tasks, or
  /// once it reaches `taskBytesPerTurn`.
  package static let tasksPerTurn = 1_000
  package static let taskBytesPerTurn = 1 << 20
  /// The bytes of a shard's variants (tasks abbreviated to their URL and ID) that are expanded and parsed before the
  /// event loop yields to other work.
  static let expandedBytesPerTurn = 64 << 10
  /// The bytes that a line of a shard may contain in addition to its task.
  package static let maxEnvelopeBytes = 1024
  /// The bytes of a shard's results that are buffered before they are written to the shard's connection.
  package static let shardChunkBytes = 64 << 10
  /// A steady trickle of results is sent at this interval, or as soon as a shard has `maxCoalescedResults` of them.
  static let resultInterval = Duration.milliseconds(50)
  static let maxCoalescedResults = 64
  /// The bytes of large results, per event loop, that coordinators may leave unacknowledged before the node pauses its
  /// outgoing HTTP requests.
  static let resultWindowBytes = 2 << 20
  /// The minimum time for which an unacknowledged result counts toward `resultWindowBytes`.
  static let receiptTimeout = Duration.milliseconds(500)
  /// Each loop searches at most `maxConcurrentPageSearches` pages above this size for links at a time.
  static let largePageBytes = 64 << 10
  static let maxConcurrentPageSearches = 4
  /// The default of `--grace`. A coordinator that reconnects within this time finds its tasks still running.
  static let shardGrace = Duration.seconds(60)
  /// A shorter interval between two of a node's ticks is ordinary lag.
  static let minStall = Duration.seconds(3)
  /// The number of different deadlines that outages may give a node's worker processes.
  static let maxOutageKillTimers = 8
  /// How often a task that is held after a stall checks whether it may continue.
  static let stallCheckInterval = Duration.milliseconds(250)
  /// How long a node needs after a stall to read the shards that were waiting in its sockets.
  static let staleShardWindow = Duration.seconds(2)
  /// How long a finished shard is retained, unless its coordinator acknowledges all results earlier.
  static let shardResultRetention = Duration.seconds(3_600)
  /// When a node checks whether the coordinator of a detached shard has exited.
  static let firstExitProbeDelay = Duration.milliseconds(50)
  static let exitProbeInterval = Duration.milliseconds(500)
  /// The maximum total size of the retained results of finished shards, or an eighth of the node's memory budget if
  /// that is less.
  static let maxFinishedShardBytes = 1 << 30
  /// The maximum total size of the retained results of running shards. Beyond it, the oldest sent lines are dropped.
  static let maxRunningShardBytes = 64 << 20
  /// The number of shard IDs that the node remembers after reporting them as unknown to a coordinator, so that it can
  /// reject those shards if they arrive later. A late shard can only come from the node's own receive buffers, so a
  /// short history is enough.
  static let maxDeniedShards = 4_096
  /// The bytes of results that a shard may buffer while its coordinator is disconnected, before it stops starting
  /// tasks.
  static let maxShardBacklogBytes = 4 << 20
  /// The maximum size of a JSON body of `POST /tasks`. An NDJSON stream has no size limit, because the node stops
  /// reading it while the pool is full.
  package static let maxRequestBodyBytes = 64 << 20
  /// The maximum number of concurrent NDJSON streams to `POST /tasks`, which may idle indefinitely. A further stream
  /// gets a 503.
  static let maxStreams = 1_024
  /// The number of task IDs that a stream collects for its response before the IDs of evicted tasks are removed.
  static let identifiersBeforeSweep = 4_096
  /// The default number of concurrently running tasks per event loop (see `--capacity`). The same number may be queued.
  package static let capacityPerLoop = 10_000
  /// Returns the capacity at which tasks use half of the memory budget. Each slot was measured at 16 KiB: 14 for a
  /// running `http` task, and 2 for the task that may be queued for the slot.
  static func capacity(within memory: Int) -> Int { max(1, memory / 2 / (16 << 10)) }
  /// The measured size of one parsed step of a flow.
  static let flowStepBytes = 600
  /// The largest values that `--capacity` and `--loops` accept.
  package static let maxCapacity = 10_000_000
  package static let maxLoops = 256
  /// The default of `--connections-per-host`: the maximum number of concurrent requests to one host and port. It avoids
  /// overloading a server by default.
  package static let connectionsPerHost = 256

  /// The maximum total size of the response bodies that tasks are receiving, and of the unsent result values made from
  /// them.
  static let maxInFlightBodyBytes = 512 << 20
  /// How often a task checks for free space while it waits to reserve memory from `maxInFlightBodyBytes`.
  static let bodyBudgetPollInterval: Duration = .milliseconds(20)

  /// Returns the number of connections that tasks may use, given the process's open file limit. It reserves 64 file
  /// descriptors, and a quarter of the remainder, for the API, workers and DNS.
  static func connections(within openFiles: Int) -> Int { max(16, (openFiles - 64) / 4 * 3) }
  /// The assumed maximum transit time of a shard. A deadline expires later on the node than on the coordinator by up to
  /// this much.
  static let deadlineLag: Duration = .milliseconds(500)
  /// The longest `Retry-After` that pauses the tasks of a rate-limit key.
  static let maxKeyPause: Duration = .seconds(3600)
  /// The number of batches per coordinator whose changed priority and rate limits the node remembers.
  static let maxBatchOverrides = 1_000
  /// A host's tasks run on one preferred event loop, unless that loop has more attempts than 1.25 times those of the
  /// least busy loop, plus this number.
  static let maxLoopImbalance = 32
  /// The tasks of a rate-limit key stay on one event loop, however many of them wait, if the key allows at most
  /// `oneLoopRate` starts per second or at most `oneLoopConcurrency` concurrent tasks.
  static let oneLoopRate = 2_000.0
  static let oneLoopConcurrency = 32
  /// A worker process that has left its input unread for this long gets no rate-limited task. The node checks such a
  /// process again at the same interval.
  static let workerReadDelay: Duration = .milliseconds(20)
  /// The largest value that `--connections-per-host` accepts.
  package static let maxConnectionsPerHost = 1_000_000
  /// The arguments of all queued and running tasks are normally limited to a quarter of the memory budget. A single
  /// shard may raise their total size beyond that quarter, but not beyond this limit.
  package static let maxArgumentBytes = 512 << 20

  /// Finished tasks are evicted when their number exceeds `maxRetainedTasks`, their age exceeds `taskRetention`, or the
  /// total size of their values exceeds `maxRetainedBytes` (or an eighth of the node's memory, if that is less).
  package static let maxRetainedTasks = 100_000
  package static let taskRetention = Duration.seconds(600)
  package static let maxRetainedBytes = 256 << 20

  /// The maximum number of invalid tasks that the error response to one submission lists.
  package static let maxListedErrors = 10
  /// The maximum `limit` of `GET /tasks`.
  package static let maxListedTasks = 1_000
  package static let listedTasksByDefault = 100
  /// The longest time for which `?wait=` delays a response. A larger value is clamped.
  package static let maxWait = Duration.seconds(3600)
  /// The timeout of a task that transfers a file, which relies on the request's idle timeout instead.
  package static let maxTimeout = Duration.seconds(30 * 86_400)

  /// How long a canceled task's cleanup may take. After this time its result is reported, but its slot stays occupied
  /// until the task ends.
  package static let cleanupTimeout = Duration.seconds(5)
  /// The delay between two attempts is random. Its upper bound starts at `initialBackoff` and doubles with each
  /// attempt, up to `maxBackoff`.
  package static let initialBackoff = Duration.milliseconds(200)
  package static let maxBackoff = Duration.seconds(30)

  /// The allowed number of processes per worker.
  static let workerProcesses = 1...1_024
  /// The allowed number of concurrent tasks per worker process.
  static let workerTasks = 1...10_000
  static let maxWorkers = 64
  /// The maximum size of a line of a worker's standard output. It exceeds `maxValueBytes` so that the node can report
  /// by how much a value is too large.
  static let maxWorkerLineBytes = maxValueBytes + (1 << 20)
  /// A worker process that exits is restarted after a random delay. The upper bound starts at `workerInitialBackoff`
  /// and doubles with each exit without a response, up to `workerMaxBackoff`.
  static let workerInitialBackoff = Duration.milliseconds(100)
  static let workerMaxBackoff = Duration.seconds(30)
  /// After this many consecutive exits without a response, tasks no longer wait for a worker process to restart.
  static let maxWorkerCrashes = 3
  /// A task that this many consecutive worker processes have failed to read is not sent to another process.
  static let maxWorkerRedeliveries = 3
  /// A worker process is terminated after it writes this many lines of other output to stdout since its last response.
  static let maxWorkerStrayLines = 10_000
  /// How long a worker process that is no longer usable gets to exit on its own. Together with the timeouts after
  /// SIGTERM and SIGKILL, this fits into the time that `ignareo up` gives a drained node to exit.
  static let workerExitTimeout = Duration.seconds(2)
  /// How long a worker process gets to exit after SIGTERM.
  static let workerKillTimeout = Duration.seconds(2)
  /// If a task still runs this long after a cancel message, its worker process is retired (gets no new tasks).
  static let workerCancelTimeout = Duration.seconds(2)
  /// How long the node waits for the `hello` message of a worker process that starts on demand.
  static let workerHelloTimeout = Duration.seconds(120)
  /// The maximum number of one worker's retired processes that are still finishing other tasks.
  static let maxRetiringProcesses = 8
  /// The maximum number of permits that one process holds or waits for. A permit is the gate's permission to send one
  /// request.
  static let maxPermits = 50_000
  /// How long a permit under a rate limit may remain unused. This equals the most that the gate lets any start deviate
  /// from its schedule.
  static let permitMilliseconds: Int64 = 100
  /// How long a host's `Retry-After` or quota may delay a permit before the requesting process is notified.
  static let permitNoticeDelay = Duration.seconds(5)
  /// The maximum size of an input line of `ignareo gate`, the command through which other programs request permits.
  static let permitLineBytes = 64 << 10
  /// Size limits for a task's traceback or exception, and for the tail of its output.
  static let workerDiagnosticBytes = 16 << 10
  static let workerOutputBytes = 4 << 10
  /// How long the node waits for a worker process to disappear after SIGKILL.
  static let workerReapTimeout = Duration.milliseconds(500)
  /// Limits on a worker's log output: the size of a line, and the lines per second. Excess output is only counted.
  static let workerLogLineBytes = 2_048
  static let maxWorkerLogLinesPerSecond = 100
  /// How much of a worker's line is kept until its secrets have been masked.
  static let workerRawLineBytes = workerLogLineBytes + SecretMask.lookaheadBytes
  /// A worker process that has received this many distinct secrets, or this many bytes of them, is replaced.
  static let maxWorkerSecrets = 1_024
  static let maxWorkerSecretBytes = 256 << 10

  /// How often a draining node checks whether its tasks have ended, and whether clients have read the last responses.
  package static let drainPoll = Duration.milliseconds(10)
  /// How often a draining node counts the tasks that it waits for.
  static let drainSurveyInterval = Duration.seconds(1)
  /// After `--drain-timeout`, how long coordinators get to read the outcomes of the tasks that it has stopped.
  static let drainFlushTimeout = Duration.seconds(2)
  /// The length at which the URL of a flow's last write is cut in an error message.
  static let maxWriteURLCharacters = 300

  /// An event loop lag above this marks the node as `slow`.
  package static let slowLag = Duration.milliseconds(500)
  /// How long a node must stay healthy before it reports to the cluster that it is no longer `slow`.
  package static let slowRecoveryDelay = Duration.seconds(5)
  /// The maximum number of coordinators whose epoch (generation number) the node remembers. Beyond this number, the
  /// least recently seen coordinator is evicted.
  package static let maxCoordinators = 1_024
}
