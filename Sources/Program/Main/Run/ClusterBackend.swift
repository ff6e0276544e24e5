import Clockwork
import Coordinator
import HTTP
import Ignareo
import IgnareoClient
import JSON
import Job
import Loop
import Messages
import Net
import Role

/// Runs the batches of a job (`ignareo run` or `crawl`) through the coordinator's HTTP API, either on a remote cluster
/// or on one embedded in this process. `JobBackend` documents the non-private methods.
///
/// A job is "remembered" if it has a state directory, from which a later run can resume it. With `--events`
/// (`emitsResults`), another program reads the results from standard output. A batch is "in doubt" if its coordinator
/// was restored from a backup, and cannot know which tasks were sent. Ctrl-C interrupts only the waits that are wrapped
/// in `interruption.allowed`.
///
/// Guarded by: the loop's thread, on which the command runs.
final class ClusterBackend: JobBackend, @unchecked Sendable {
  /// The default of `max_body_bytes`, used to estimate how much memory a result needs.
  private static let resultBytes = 1 << 20
  /// Extra time for a result to reach the journal after its request has ended.
  private static let drainMargin = Duration.seconds(5)
  /// How long a stopping job waits for the last results of its embedded node to reach the journal.
  private static let storeTimeout = Duration.seconds(65)
  /// How long a stopping job waits for requests in flight that are safe to repeat, such as reads.
  private static let readDrainTimeout = Duration.seconds(2)
  /// With `--events`, a job with more tasks than this journals to disk, because the reading program may be slow.
  private static let maxUnreadResults = 16
  /// After a batch with more tasks than this, an embedded cluster returns freed memory to the operating system, because
  /// processing the results needs a lot of memory.
  private static let largeBatchThreshold = 100_000
  /// How long `cancel` waits for the batch to end.
  private static let cancelTimeout = Duration.seconds(300)

  private let plan: RunPlan
  private let tasks: JobInput
  private let inputName: String
  private let client: ClusterClient
  private let interruption: Interruption
  private let view: any JobView
  /// Stops the job after too many consecutive failures (`--stop-after-failures`).
  private let failures: FailureWatch?
  /// A file in which the embedded node records each request before sending it, so that a run after a crash knows which
  /// tasks may have been sent.
  private let attemptLog = AttemptLog()
  /// The embedded cluster, once `open` has started it. Always nil with a remote cluster.
  private var cluster: EmbeddedCluster?
  /// Whether the embedded node is connected to its coordinator. No task is dispatched until it is.
  private var isConnected = false
  /// Whether the job was stopped before its batch ended, such as by Ctrl-C.
  private var isSuspended = false
  /// Whether no task was left in flight when the job was suspended.
  private var isDrained = false
  /// A temporary journal directory, for a job that has no state directory and whose results may not fit in memory.
  private var scratchDirectory: String?
  /// The batch that this command last submitted, and when the submission began.
  private var submitted: (batch: String, at: Instant)?
  /// When this command resumed each batch, and how many results the batch had by then, for the final summary. Keyed by
  /// batch id.
  private(set) var resumptions: [String: Resumption] = [:]
  /// The last batch that was followed to its end, for the final summary. `took` is nil unless this command submitted
  /// it.
  private(set) var ended: (document: JSONValue, status: BatchStatus, took: Duration?)?

  init(
    _ plan: RunPlan, _ tasks: JobInput, inputName: String, _ client: ClusterClient, _ interruption: Interruption,
    _ view: any JobView
  ) {
    self.plan = plan
    self.tasks = tasks
    self.inputName = inputName
    self.client = client
    self.interruption = interruption
    self.view = view
    failures = FailureWatch(plan, tasks, client, view)
  }

  /// How long to wait for the requests in flight after the batch is paused. An embedded node lets non-restartable tasks
  /// run for longer.
  private var drainTimeout: Duration { (tasks.longestTimeout ?? TaskLimits.defaultTimeout) + Self.drainMargin }

  /// Whether `coordinator`, the `--coordinator` value of an earlier run, refers to the cluster that this run uses. Nil
  /// means an embedded cluster.
  func isAt(_ coordinator: String?) -> Bool {
    CoordinatorGroup.overlap(coordinator, plan.node == nil ? client.group.text : nil)
  }

  // MARK: The embedded cluster

  var hasOpenJournal: Bool { cluster != nil }

  func open(journal: String?) async throws {
    guard cluster == nil, var node = plan.node else { return }
    // `journal` is nil if the job has no state directory. The journal then stays in memory if the results fit there.
    // Results may fill half of the memory budget. A job with more tasks, or an unknown number, journals to disk.
    let maxTasksInMemory = plan.job.emitsResults ? Self.maxUnreadResults : node.cluster.memory / 2 / Self.resultBytes
    if journal == nil, tasks.mayGrow || tasks.count > maxTasksInMemory {
      do { scratchDirectory = try ScratchDirectory.create() } catch { throw Failure("cannot \(error)") }
    }
    if !plan.submit.source.isDryRun {
      node.stores = try plan.submit.request.embeddedStores(adding: plan.cache?.openStore())
      node.stores.cacheSource = plan.cache?.source
    }
    if plan.job.stateDirectory != nil { node.attemptLog = attemptLog }
    cluster = try await EmbeddedCluster(node, journal: journal ?? scratchDirectory)
  }

  func logAttempts(to path: String) { attemptLog.open(path) }

  /// Connects the embedded node, if any, to its coordinator, which lets tasks start. Idempotent.
  private func connect() { if !exchange(&isConnected, with: true) { cluster?.connect() } }

  func close() async {
    await cluster?.close()
    if let scratchDirectory { Directory.removeTree(scratchDirectory) }
  }

  // MARK: Submitting

  func isReachable() async -> Bool {
    (try? await interruption.allowed { [client] in try await client.fetchJSON("/batches?limit=1") }) != nil
  }

  func lookUp(key: String) async throws -> KeyLookup {
    let path = "/batches?limit=1&idempotency_key=\(PercentEncoding.encoded(key))"
    let page: JSONValue
    do { page = try await interruption.allowed { [client] in try await client.fetchJSON(path) } } catch {
      guard (error as? Failure)?.code == "batch_gone" else { throw error }
      return .gone
    }
    // If a proxy has dropped the parameter, the first batch is that of another job.
    guard page["idempotency_key"] != nil else {
      throw Failure("\(client.base) has ignored ?idempotency_key=, so this job cannot find its batch; check any proxy")
    }
    return page["batches"]?.elements?.first?["id"]?.string.map(KeyLookup.batch) ?? .unused
  }

  func submit(_ request: BatchRequest) async throws -> String {
    let start = MonotonicClock.now
    let (document, isNew): Upload.Response
    do {
      // Do not interrupt the submission if the embedded node is connected, because it starts the batch at once, and
      // only `follow` stops a running batch cleanly. The same applies to a remote batch with `--events`, which would
      // keep running uncanceled if the reading program exited during the submission.
      let isUninterruptible = cluster == nil ? plan.job.emitsResults && !interruption.hasHappened : isConnected
      (document, isNew) =
        if isUninterruptible { try await post(request) } else {
          try await interruption.allowed { [self] in try await post(request) }
        }
    } catch let failure as Failure {
      // Without a response, the batch may exist. The next run finds it by its idempotency key.
      if [.interrupted, .unreachable].contains(failure.status) || failure.code == "key_in_use" { throw failure }
      throw BatchRejection(Self.explained(failure), isExplicit: failure.code != nil)
    }
    guard let batch = BatchStatus(document) else { throw client.notACoordinator }
    if plan.node == nil { view.inform("batch \(batch.id): \(Quantity.counted(batch.total, "task"))") }
    submitted = (batch.id, start)
    if !isNew, request.key == plan.submit.idempotencyKey { view.inform("an earlier run with this key created it") }
    // An existing batch has the same idempotency key. Resume it, and do not count its earlier results toward
    // `--stop-after-failures`.
    guard !isNew else { return batch.id }
    failures?.ignore(first: batch.done, of: batch.id)
    try await resume(batch.id, isRetry: request.isRetry, changesLimit: false)
    return batch.id
  }

  /// Creates the batch, either by uploading its tasks or by asking the coordinator to retry tasks of an earlier batch.
  private func post(_ request: BatchRequest) async throws -> Upload.Response {
    let submit = plan.submit
    switch request.tasks {
    case .lines(let lines):
      if let time = request.earlierStart {
        view.inform("the tasks keep their start time, \(time)")
      } else if let note = submit.request.startNote {
        view.inform(note)
      }
      // A link records which task of an earlier batch a new task retries. The links are appended to the upload.
      let linesWithLinks: LineFile?
      do { linesWithLinks = try RetryLookup.body(lines, request.links) } catch {
        throw BatchRejection(unsent: error)
      }
      var options = submit.options
      options.defaultName = JobName.of(submit)
      options.stopAfter = plan.stopAfter(isRetry: request.isRetry)
      options.inherit = request.inherits
      options.hasRetryLinks = linesWithLinks != nil
      let submission = Submission(
        conversionOptions: submit.source.conversionOptions, options: options, idempotencyKey: request.key,
        summaryField: submit.summaryBy)
      let upload = Upload(client, submission, view: view)
      do {
        // Check only the files of the tasks being sent. The files of rows that keep an earlier result may be gone.
        let reader = LineFile.Reader(lines)
        while let line = try reader.nextLine() { try submit.request.checkFiles(ofTask: JSONValue(trusted: line)) }
        return try await upload.send(linesWithLinks ?? lines, from: inputName, checksFirstTask: request.isFirstRound)
      } catch { throw upload.hasSent ? error : BatchRejection(unsent: error) }
    case .copies(let batch, let body):
      // `listed` selects the tasks that the body lists, and `new` skips those that another batch has already retried.
      let path = "/batches/\(batch)/retry?listed=true&new=\(cluster == nil)"
      return try await retry(path, key: request.key, inherit: request.inherits ?? batch, body: body)
    case .resendable(let batch):
      // The job matches the new tasks to its failures by their order, so none may be skipped.
      let path = "/batches/\(batch)/retry?status=error,cancelled&resendable=true&new=false"
      return try await retry(path, key: request.key)
    }
  }

  private func retry(_ path: String, key: String?, inherit: String? = nil, body: JSONValue? = nil) async throws
    -> Upload.Response
  {
    var options = BatchOptions()
    options.defaultName = JobName.of(plan.submit)
    options.secrets = plan.submit.secrets
    options.inherit = inherit
    let headers: HTTPHeaders = body == nil ? [:] : ["Content-Type": "application/json"]
    var request = client.post(path, options, headers: headers, body: body.map { .bytes(Array($0.bytes)) } ?? .none)
    request.headers["Idempotency-Key"] = key
    request.timeout = nil
    return (try await client.fetchJSON(request), true)
  }

  /// Adds advice to a `no_batch` failure, and returns any other failure unchanged.
  private static func explained(_ failure: Failure) -> Failure {
    guard failure.code == "no_batch" else { return failure }
    return Failure("the batch that has this job's tasks no longer exists; \(JobError.freshAdvice)")
  }

  // MARK: Controlling

  private func status(of id: String) async throws(Failure) -> BatchStatus {
    let document: JSONValue
    do { document = try await client.fetchJSON("/batches/\(id)") } catch { throw Self.explained(error) }
    guard let batch = BatchStatus(document) else { throw client.notACoordinator }
    return batch
  }

  func exists(_ id: String) async throws -> Bool {
    do throws(Failure) { _ = try await client.fetchJSON("/batches/\(id)") } catch {
      guard error.code == "no_batch" else { throw error }
      return false
    }
    return true
  }

  func state(of id: String) async throws -> BatchState {
    let batch = if let ended, ended.status.id == id { ended.status } else { try await status(of: id) }
    return BatchState(
      submitted: batch.total - batch.added, added: batch.added, ok: batch.ok, hasEnded: batch.hasEnded,
      isInDoubt: batch.isInDoubt)
  }

  func retries(of id: String) async throws -> [RetryBatch] {
    try await interruption.allowed { [client] in try await RetryLookup(client: client).retries(of: id) }
  }

  func awaitEnd(of id: String) async throws {
    guard try await !status(of: id).isPaused else {
      throw Failure(
        "the batch \(id) is paused. After `ignareo resume \(id)` or `ignareo cancel \(id)`, repeat the command")
    }
    _ = try await interruption.allowed { [client, view] in try await FollowedBatch(client, id, view).awaitEnd() }
  }

  func resume(_ id: String, isRetry: Bool, changesLimit: Bool) async throws {
    let batch = try await status(of: id)
    guard !batch.hasEnded else { return }
    if submitted?.batch != id {
      failures?.ignore(first: batch.done, of: id)
      let total = Quantity.counted(batch.total, "task") + (batch.isGrowing ? " so far" : "")
      view.inform("\(Quantity.count(batch.done)) of \(total) have their results")
    }
    // A remote batch that was not paused kept running between commands, so this is not a resumption.
    if cluster != nil || batch.isPaused {
      resumptions[id] = Resumption(time: MonotonicClock.now, resultCount: batch.done)
    }
    let change = JSONValue.object {
      // Resuming a batch that is in doubt abandons the writes that may have been sent and releases held webhooks, so on
      // a cluster that decision is left to an operator.
      if !batch.isInDoubt || cluster != nil { $0.member("paused", false) }
      $0.member("stop_after", plan.stopAfter(isRetry: isRetry))
      if !plan.submit.secrets.isEmpty { $0.member("secrets", plan.submit.secrets.json) }
      if changesLimit { $0.object("limits") { $0.member(BatchOverride.wildcardKey, plan.job.limit) } }
    }
    try await apply(change, to: id)
  }

  /// Changes the batch's settings. It is not an error if the batch has already ended.
  private func apply(_ change: JSONValue, to id: String) async throws(Failure) {
    do { _ = try await client.change(id, change) } catch { if error.code != "batch_ended" { throw error } }
  }

  func drain(_ id: String) async throws {
    guard try await !status(of: id).isInDoubt else {
      throw Failure("the batch \(id) is in doubt, so its unsent rows are not known; see `ignareo why \(id)`")
    }
    try await apply(.object { $0.member("paused", true) }, to: id)
    try await wait(for: id, within: drainTimeout) { $0.running == 0 }
  }

  func cancel(_ id: String) async throws {
    // The embedded node must be connected before the tasks that were assigned to it can end. Pause the batch first, so
    // that the node gets no new tasks.
    try await apply(.object { $0.member("paused", true) }, to: id)
    connect()
    try await client.sendIgnoringResponse("/batches/\(id)", method: "DELETE")
    try await wait(for: id, within: Self.cancelTimeout) { $0.hasEnded && $0.finishedAt != nil }
  }

  /// Like `poll`, but first lets the embedded node run tasks, and can be interrupted by Ctrl-C.
  private func wait(for id: String, within timeout: Duration, until isDone: @escaping @Sendable (BatchStatus) -> Bool)
    async throws
  {
    connect()
    try await interruption.allowed { [self] in try await poll(id, within: timeout, until: isDone) }
  }

  /// Polls the batch's status until `isDone` returns true. Throws after `timeout`.
  private func poll(_ id: String, within timeout: Duration, until isDone: (BatchStatus) -> Bool) async throws {
    let deadline = MonotonicClock.now + timeout
    while case let batch = try await status(of: id), !isDone(batch) {
      guard MonotonicClock.now < deadline else {
        throw Failure("the last run still has \(Quantity.counted(batch.running, "task")) in flight; repeat this later")
      }
      try await client.loop.sleep(for: .milliseconds(cluster == nil ? 100 : 10))
    }
  }

  func sleep(for duration: Duration) async throws {
    try await interruption.allowed { [client] in try await client.loop.sleep(for: duration) }
  }

  func discard(_ id: String, at coordinator: String) async {
    do throws(Failure) {
      if isAt(coordinator) { return try await client.sendIgnoringResponse("/batches/\(id)", method: "DELETE") }
    } catch { if error.code == "no_batch" { return } }
    view.alert("the discarded run is still at \(coordinator); `ignareo cancel \(id)` ends it")
  }

  // MARK: Following

  func follow(_ id: String, copyingTo received: ReceivedResults?, into sink: (any ResultSink)?) async throws
    -> BatchEnding
  {
    let copying = received.map { received in client.loop.spawn { [self] in await copyResults(of: id, to: received) } }
    defer { copying?.cancel() }
    let ending = try await follow(id, into: sink)
    copying?.cancel()
    await copying?.value
    return ending
  }

  /// Copies results as they arrive. An error only stops the copying, because the batch still has the results.
  private func copyResults(of id: String, to received: ReceivedResults) async {
    var isWritable = true
    let reader = ResultReader(client.coordinator, id, after: 0, validates: false) { line in
      isWritable = isWritable && (try? received.add(line)) != nil
    } onIdle: {
      isWritable = isWritable && (try? received.flush()) != nil
    }
    try? await reader.read(follow: true)
  }

  /// Passes results to `sink` until the batch ends. If the job is interrupted or stopped first, pauses or deletes the
  /// batch and returns `.suspended`.
  private func follow(_ id: String, into sink: (any ResultSink)?) async throws -> BatchEnding {
    connect()
    guard !plan.submit.detach else { return .detached(batch: id) }
    let isRemembered = plan.job.stateDirectory != nil
    do {
      let (document, status) = try await interruption.allowed { [self] in
        // On a full disk, wait instead of failing, unless a later run can resume the job and safely repeat its
        // requests.
        let followed = FollowedBatch(client, id, view, waitsForDisk: tasks.hasSideEffects || !isRemembered)
        failures?.begin(id, stop: followed.stop)
        defer { failures?.end() }
        guard let sink else { return try await followed.awaitEnd(checking: plan.submit.output) }
        let isInOrder = plan.submit.output.needsInputOrder && !isRemembered
        guard tasks.hasSideEffects || plan.job.emitsResults else {
          return try await followed.awaitEnd(into: sink, isInOrder: isInOrder)
        }
        // Without a state directory, this is the only chance to report which tasks were executed.
        return try await followed.awaitEnd(into: sink, isInOrder: isInOrder) { [self] in await suspend(id) }
      }
      if let corruption = status.corruption {
        view.show(.caution(code: "journal_corrupt", "the journal is corrupt: \(corruption)"))
      }
      ended = (document, status, submitted.flatMap { $0.batch == id ? MonotonicClock.now - $0.at : nil })
      if cluster != nil, status.total > Self.largeBatchThreshold { ProcessSetup.releaseFreedPages() }
      return .ended
    } catch let cause as Failure where cause.status == .interrupted || cause.code == ProgressFollower.stoppedCode {
      // The job was interrupted or stopped. If it can be resumed, pause its batch. If not, delete a remote batch, which
      // would otherwise keep running.
      if !isRemembered, cluster == nil { await discard(id, at: client.group.text) }
      if isRemembered { await suspend(id) }
      if isRemembered, cluster == nil, cause.status != .interrupted {
        // The coordinator reports a stop before the preceding results are durable, and counts their tasks as running
        // until then.
        try? await wait(for: id, within: Self.readDrainTimeout) { $0.running == 0 }
      }
      return .suspended(cause: cause, isDrained: isDrained)
    } catch let cause as Failure where cause.code == "no_batch" && isRemembered {
      throw Failure(
        "the batch \(id) was deleted, or lost in a database failover; repeating the command resends no write unasked",
        code: cause.code)
    }
  }

  /// Pauses the batch of a job that stops early, and records whether any request is still in flight. Idempotent.
  private func suspend(_ id: String) async {
    guard !exchange(&isSuspended, with: true) else { return }
    isDrained = await pause(id, waits: cluster != nil || plan.job.stateDirectory == nil)
  }

  /// Stops the batch from sending more requests.
  ///
  /// - Parameter waits: whether to wait for in-flight requests that have side effects. True when no later run could get
  ///   their responses.
  /// - Returns: true if no request is in flight.
  private func pause(_ id: String, waits: Bool) async -> Bool {
    var running: Int?
    do throws(Failure) {
      // A timed flow is a sequence of requests that has a `wait_until` step.
      if tasks.hasTimedFlows {
        view.inform("cancelling the batch, because a pause would not stop the flows that wait for their time")
        try await client.sendIgnoringResponse("/batches/\(id)", method: "DELETE")
      } else {
        running = try await client.setPaused(true, id)["running"]?.int
      }
    } catch { if error.code != "batch_ended" { view.alert("\(error)") } }
    if !tasks.hasTimedFlows { await cluster?.stopRestartableFlows() }
    guard waits, tasks.hasSideEffects else {
      // Wait briefly for the requests in flight if a later run or the reading program can use their results.
      let areResultsNeeded = plan.resumeDirectory != nil || plan.job.emitsResults && view.failure == nil
      if areResultsNeeded { await cluster?.waitUntilIdle(within: Self.readDrainTimeout) }
      return running == 0
    }
    if let cluster {
      await cluster.finishTasks(within: drainTimeout) { [self] wait in
        client.loop.execute { [self] in view.inform("\(wait.text); \(DrainWait.secondSignalWarning)") }
      }
      await cluster.waitUntilIdle(within: Self.storeTimeout)
    } else {
      if running ?? 0 > 0 { view.inform("waiting for the requests in flight; \(DrainWait.secondSignalWarning)") }
      if (try? await poll(id, within: drainTimeout) { $0.running == 0 }) == nil {
        view.alert("some responses have not arrived; `ignareo results \(id)` shows what became of their requests")
      }
    }
    return (try? await status(of: id)).map { $0.hasEnded || $0.isPaused && $0.running == 0 } ?? false
  }

  func readResults(of id: String, _ body: @escaping (ArraySlice<UInt8>) throws -> Void) async throws {
    var failure: (any Error)?
    let reader = ResultReader(client.coordinator, id, after: 0, isInOrder: true) { line in
      do { if failure == nil { try body(line) } } catch { failure = error }
    }
    try await client.read(reader, follow: false)
    if let failure { throw failure }
  }
}
