internal import JSON
internal import Messages

/// Every bound of a node in one place; each has a test of what happens beyond it.
package enum Limits {
  /// Tasks of one coordinator that start before another one's turn comes, of a shard that has just come before older
  /// ones go on, and of an older one before the next.
  static let startsOfSender = 16
  static let startsOfNewLine = 32
  static let startsOfLine = 256
  /// Tasks that are handed to a loop's executor and have not begun: what is beyond can still be overtaken.
  static let startsAhead = 64
  /// Cancelled tasks in a line before they are taken out of it.
  static let cancelledInLine = 64
  /// What flows may compute in one turn of their loop before the next one of them waits for the next turn. (A single
  /// step of one may take longer: `FlowLimits.work`.)
  static let computingShare = Duration.milliseconds(20)
  /// One task's JSON text, its arguments included.
  package static let taskBytes = TaskLimits.maxBytes
  /// A task's value as JSON. A coordinator reads lines of some times as much.
  package static let valueBytes = 64 << 20
  /// Values of ended tasks that wait for the clients of sockets and of `?wait=`, over all of them; beyond, the one
  /// furthest behind is given up: a socket is closed with 1008, a wait is answered without results. What waits is kept
  /// longer than `keptFor` and besides `keptBytes`. A quarter of the node's memory where that is less.
  package static let waitingBytes = 256 << 20
  /// What an ended task that waits costs besides its value.
  static let recordBytes = 512
  /// Arrays and objects open at once in a value: what is put around it must be readable by everyone too.
  package static let valueDepth = JSONLimits.depth - 8
  /// Of a failure's text, of which the beginning says it all.
  package static let messageBytes = 16 << 10
  /// A longer value is sent as it is, not copied into the text around it.
  static let valueBytesCopied = 64 << 10
  /// An answer of more is read beside the loop.
  static let answerReadAtOnce = 256 << 10
  /// The longest timeout of a request that a `FetchLayer` sends for its own use.
  static let sideRequestTimeout = Duration.seconds(30)
  /// Steps of matching selectors or link rules against one page that may run on the event loop.
  static let pageStepsOnLoop = 1 << 20
  /// A JSON body is checked in slices of so many tasks, or as soon as a slice has so many bytes.
  package static let tasksPerTurn = 1_000
  package static let taskBytesPerTurn = 1 << 20
  /// Bytes of a shard's variants that are parsed as whole tasks before the loop turns to other work.
  static let expandedBytesPerTurn = 64 << 10
  /// What a shard's line may have besides its task.
  package static let envelopeBytes = 1024
  /// Results of a shard that are gathered before they are handed to its connection.
  package static let shardPieceBytes = 64 << 10
  /// A steady trickle of results is sent at this interval, or as soon as a shard has so many.
  static let resultInterval = Duration.milliseconds(50)
  static let coalescedResults = 64
  /// Bytes of large results without a receipt, for each loop, beyond which HTTP requests wait; and how long a result
  /// counts at least.
  static let resultWindowBytes = 2 << 20
  static let receiptTimeout = Duration.milliseconds(500)
  /// Each loop searches at most `pagesSearchedAtOnce` pages above this size for links at a time.
  static let largePageBytes = 64 << 10
  static let pagesSearchedAtOnce = 4
  /// The default of `--grace`: a coordinator that is back by then finds its tasks still running.
  static let shardGrace = Duration.seconds(60)
  /// A shard that has ended is forgotten after so long, if its coordinator does not say before that it has everything.
  static let shardResultsKeptFor = Duration.seconds(3_600)
  /// A shard's exchange counts as broken when the coordinator's machine acknowledges no data for this long.
  static let shardSilence = Duration.seconds(15)
  /// Results that are kept of all shards that have ended; an eighth of the node's memory budget where that is less.
  static let endedShardBytes = 1 << 30
  /// Results that are kept of all shards that run. Beyond it, the oldest lines that were sent are dropped.
  static let shardResultBytes = 64 << 20
  /// Shards that coordinators asked for in vain, which are not taken if they come after that. One that does lay unread
  /// in the node's own buffers, so that the memory of a moment is enough.
  static let deniedShards = 4_096
  /// Results of one shard that wait for its coordinator to come back before no more of its tasks are begun.
  static let shardBacklogBytes = 4 << 20
  /// A JSON body of `POST /tasks`. An NDJSON stream may be as long as it likes: while the pool is full, it waits.
  package static let bodyBytes = 64 << 20
  /// NDJSON streams of `POST /tasks` at once, which may rest for as long as they like; a further one gets 503.
  static let streams = 1_024
  /// Identifiers of a stream's tasks that are remembered for its answer before those of forgotten tasks are let go.
  static let identifiersBeforeSweep = 4_096
  /// Tasks running at once for each loop, unless `--capacity` says otherwise. As many again may be queued.
  package static let capacityPerLoop = 10_000
  /// The capacity that uses half of a memory budget. Measured: a running `http` task takes 14 KiB, and the task that
  /// may be queued for its slot 2 KiB.
  static func capacity(within memory: Int) -> Int { max(1, memory / 2 / (16 << 10)) }
  /// The measured size of one parsed step of a flow.
  static let flowStepBytes = 600
  package static let largestCapacity = 10_000_000
  package static let mostLoops = 256
  /// Requests under way to one host and port unless `--connections-per-host` says otherwise: politeness is the default.
  package static let connectionsPerHost = 256

  /// Bytes of bodies that tasks are receiving, and of the values made of them until they are sent, all together.
  static let unfinishedBodies = 512 << 20
  /// Who waits there for room for a value looks so often.
  static let roomLook: Duration = .milliseconds(20)

  /// Connections of tasks where a process may have so many files open: some are the API's, the workers' and the
  /// name servers'.
  static func connections(within openFiles: Int) -> Int { max(16, (openFiles - 64) / 4 * 3) }
  /// A task that waits so long for its connection or process is told to be queued still.
  static let heldToldAfter: Duration = .milliseconds(100)
  /// A deadline is over later here than for the coordinator, by the time that its shard took to come: at most so much.
  static let deadlineLag: Duration = .milliseconds(500)
  /// The same where the coordinator waits for it to send more.
  static let startsToldAfter: Duration = .milliseconds(10)
  /// How often a shard checks whether the set of its held tasks has changed.
  static let heldReportInterval: Duration = .milliseconds(500)
  /// The longest `Retry-After` that pauses a key.
  static let longestKeyPause: Duration = .seconds(3600)
  /// Changed batches that are remembered per coordinator.
  static let changedBatches = 1_000
  /// How many attempts more than the least busy loop a host's own loop may have, plus a quarter.
  static let loopImbalance = 32
  /// A key with a limit up to one of these stays on one loop, however many of its tasks wait.
  static let oneLoopRate = 2_000.0
  static let oneLoopConcurrency = 32
  /// A worker process with input unread for this long gets no rate-limited task. Also how often it is checked again.
  static let workerReadDelay: Duration = .milliseconds(20)
  package static let mostConnectionsPerHost = 1_000_000
  /// The arguments of all queued and running tasks may use a quarter of the memory budget. One shard may exceed that,
  /// up to this total.
  package static let heldBytes = 512 << 20

  /// Finished tasks are forgotten beyond this number, beyond this age, and beyond this sum of their values, or an
  /// eighth of the node's memory.
  package static let keptTasks = 100_000
  package static let keptFor = Duration.seconds(600)
  package static let keptBytes = 256 << 20

  /// A JSON pointer or a line is given for as many bad tasks of one submission.
  package static let problemsListed = 10
  package static let listedTasks = 1_000
  package static let listedTasksByDefault = 100
  package static let longestWait = Duration.seconds(3600)
  package static let longestTimeout = Duration.seconds(30 * 86_400)

  /// How long a cancelled task's own clean-up may take. Its result is given then; its place stays taken until it ends.
  package static let cleanUp = Duration.seconds(5)
  /// Between two attempts at most: a random time up to this doubled for each attempt made, and up to the longest.
  package static let firstBackoff = Duration.milliseconds(200)
  package static let longestBackoff = Duration.seconds(30)

  /// Processes of one worker, tasks that one of them holds at once, and workers of one node.
  static let workerProcesses = 1...1_024
  static let workerTasks = 1...10_000
  static let mostWorkers = 64
  /// A line of a worker's standard output: a value, and room to say by how much a larger one is too large.
  static let workerLineBytes = valueBytes + (1 << 20)
  /// A worker's process that has ended is started again after a random time up to this, doubled for each time that it
  /// ended without an answer, and up to the longest.
  static let workerFirstBackoff = Duration.milliseconds(100)
  static let workerLongestBackoff = Duration.seconds(30)
  /// Ends in a row without an answer after which no task waits for a process that is down.
  static let workerDeaths = 3
  /// A task that so many processes in a row have not read goes to no further one.
  static let workerReturns = 3
  /// Lines of its standard output that are no answers, since its last answer, for which a process is ended.
  static let workerNoise = 10_000
  /// How long a process may take to end by itself once it cannot be of use, to end after SIGTERM, and to be gone after
  /// SIGKILL. All of it fits into what `up` grants a member beyond its drain.
  static let workerExitPatience = Duration.seconds(2)
  static let workerKillPatience = Duration.seconds(2)
  /// A task that still runs so long after a cancel message gets its process retired.
  static let workerCancelPatience = Duration.seconds(2)
  /// For the `hello` of a process that starts on demand.
  static let workerHelloPatience = Duration.seconds(120)
  /// Retired processes of one worker that still finish other tasks.
  static let workersRetiring = 8
  /// Permits that one process holds or waits for.
  static let permits = 50_000
  /// How long a permit under a rate limit may remain unused. It is the gate's own longest tolerance.
  static let permitMilliseconds: Int64 = 100
  /// How long a host holds a permit before its process gets a notice.
  static let permitNotice = Duration.seconds(5)
  /// A line of the input of `ignareo gate`.
  static let permitLineBytes = 64 << 10
  /// Size limits for a task's traceback or exception, and for the tail of its output.
  static let workerDiagnosticBytes = 16 << 10
  static let workerOutputBytes = 4 << 10
  static let workerReapPatience = Duration.milliseconds(500)
  /// Of a line that a worker says, and of its lines in a second: the rest is counted.
  static let workerLogLineBytes = 2_048
  static let workerLogLinesASecond = 100

  /// How often a draining node looks whether the last answers have been taken.
  package static let drainPoll = Duration.milliseconds(10)

  /// A loop that lags more than this makes the node `slow`.
  package static let slowLag = Duration.milliseconds(500)
  /// How long it must have been well before the cluster hears that it no longer is `slow`.
  package static let wellBeforeTold = Duration.seconds(5)
  /// Epochs remembered, one for each coordinator that sent a shard; beyond, the one goes that was not heard of longest.
  package static let coordinators = 1_024
}
