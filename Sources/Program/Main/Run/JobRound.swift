import Clockwork
import HTTP
import Ignareo
import JSON
import Loop
import Messages
import Net
import Role

/// One batch of a job: submits or resumes it, follows it, and writes its results, also if it is cut short.
///
/// Guarded by: the loop's thread, on which the command runs.
final class JobRound: @unchecked Sendable {
  /// How long requests in flight may take to finish when a job with non-repeatable tasks is cut short.
  private static let settleTime = Duration.seconds(60)
  /// The default of `max_body_bytes`, by which the results' need for memory is estimated.
  private static let resultBytes = 1 << 20

  private let plan: RunPlan
  private let tasks: JobTasks
  private let earlier: EarlierResults?
  private let directory: JobDirectory?
  private let output: OutputFile
  private let client: ClusterClient
  private var cluster: EmbeddedCluster?
  private var scratch: String?

  private(set) var record: JobRecord
  /// Nothing was accepted, so there is nothing to resume.
  private(set) var wasRefused: Bool
  /// Over all rounds; nil if they were not counted.
  private(set) var failed: Int?

  init(
    _ plan: RunPlan, _ record: JobRecord, _ tasks: JobTasks, _ earlier: EarlierResults?, _ directory: JobDirectory?,
    _ output: OutputFile, _ client: ClusterClient
  ) {
    (self.plan, self.record, self.tasks, self.earlier) = (plan, record, tasks, earlier)
    (self.directory, self.output, self.client, wasRefused) = (directory, output, client, false)
  }

  private var stopAfter: Int { plan.stopAfter(inRound: record.round) }

  /// - Returns: nil for a batch that was detached.
  func run() async throws -> BatchConclusion? {
    let start = MonotonicClock.now
    let isNew = record.batch == nil
    try await startCluster()
    let batch = try await isNew ? submit() : resume()
    if let earlier, batch.total - batch.added != earlier.retried.count {
      throw Failure("the batch \(batch.id) does not have the tasks that failed; --fresh runs the whole job again")
    }
    cluster?.connect()
    guard !plan.submit.detach else {
      Terminal.write(batch.id + "\n", orSay: "batch \(batch.id) was accepted and continues")
      return nil
    }
    let (answer, ended): (JSONValue, BatchStatus)
    do throws(Failure) { (answer, ended) = try await follow(batch) } catch {
      guard Task.isCancelled || error.code == ProgressFollower.stopped else { throw error }
      let cause = Task.isCancelled ? Failure("interrupted", status: .interrupted) : error
      throw await client.loop.spawn { [self] in await suspend(batch.id, cause) }.value
    }
    let keepsCopy = ended.notOK > 0 || earlier != nil || !record.isRepeatable
    if directory != nil { try await writeResults(of: ended.id, keepsCopy: keepsCopy) }
    if let failure = output.failure { throw failure }
    if let damage = ended.damage { Terminal.say("the journal is corrupt: \(damage)") }
    // In a later round, nearly all that the output omits are results of earlier batches.
    let omitted = earlier == nil ? output.omittedResults : 0
    let shown = CrawlSetup.subtracting(omitted, from: answer)
    return try await BatchConclusion(
      printing: shown, BatchStatus(shown) ?? ended, took: isNew ? MonotonicClock.now - start : nil, plan.submit, client,
      hasResultsOnStandardOutput: output.isStandardOutput, omitted: omitted)
  }

  func close() async {
    await cluster?.close()
    if let scratch { ScratchDirectory.remove(scratch) }
  }

  private func startCluster() async throws {
    guard var node = plan.node else { return }
    wasRefused = record.batch == nil
    if let save = plan.submit.request.save, let location = save.location {
      node.stores = try Stores([(key: save.store, value: location)])
    }
    if directory == nil, tasks.mayGrow || tasks.count > node.cluster.memory / 2 / Self.resultBytes {
      do { scratch = try ScratchDirectory.create() } catch { throw Failure("cannot \(error)") }
    }
    cluster = try await EmbeddedCluster(node, journal: directory?.journal(of: record) ?? scratch)
  }

  // MARK: The batch

  private func submit() async throws(Failure) -> BatchStatus {
    if let original = record.retryOf { return try await retry(original) }
    if let note = plan.submit.request.startNote { Terminal.say(note) }
    let upload = Upload(
      client, tasks.input, plan.submit.source.order, name: plan.submit.name,
      idempotencyKey: directory == nil ? plan.submit.idempotencyKey : record.idempotencyKey,
      sums: plan.submit.summaryBy, secrets: plan.submit.secrets,
      to: .batches(isOpen: plan.submit.isOpen, resultsTo: plan.submit.resultsTo, stopAfter: stopAfter))
    let (answer, isNew): Upload.Answer
    do throws(Failure) {
      (answer, isNew) = try await upload.send(earlier?.retriedTasks ?? tasks.lines)
    } catch {
      // Without a response, the batch may be there; its idempotency key finds it on the next run.
      wasRefused = !Task.isCancelled && error.status != .unreachable && error.code != "key_reused"
      throw Task.isCancelled ? Failure("interrupted", status: .interrupted) : error
    }
    wasRefused = false
    guard let batch = BatchStatus(answer) else { throw Failure("\(client.base) is not a coordinator") }
    record.batch = batch.id
    try directory?.store(record)
    if plan.node == nil { Terminal.say("batch \(batch.id): \(Quantity.counted(batch.total, "task"))") }
    guard !isNew else { return batch }
    if record.idempotencyKey == plan.submit.idempotencyKey { Terminal.say("an earlier run with this key created it") }
    return try await resume()
  }

  /// The new batch inherits the once keys and the context, so it does not add again what the job already has.
  private func retry(_ original: String) async throws(Failure) -> BatchStatus {
    var request = client.request("/batches/\(original)/retry?status=error,cancelled&resendable=true", method: "POST")
    request.headers["Idempotency-Key"] = record.idempotencyKey
    request.timeout = nil
    SecretFlag.attach(plan.submit.secrets, to: &request)
    let answer: JSONValue
    do throws(Failure) { answer = try await client.ask(request) } catch {
      wasRefused = !Task.isCancelled && error.status != .unreachable && error.code != "key_in_use"
      guard error.code == "no_batch" else { throw error }
      throw Failure("the batch \(original), which had the failed tasks, no longer exists; --fresh starts over")
    }
    wasRefused = false
    guard let batch = BatchStatus(answer) else { throw .notACoordinator(client.base) }
    record.batch = batch.id
    try directory?.store(record)
    return try await resume()
  }

  private func resume() async throws(Failure) -> BatchStatus {
    let id = record.batch ?? ""
    let answer: JSONValue
    do throws(Failure) { answer = try await client.ask("/batches/\(id)") } catch {
      guard error.code == "no_batch" else { throw error }
      throw Failure("the batch \(id) of the unfinished run no longer exists; --fresh starts over")
    }
    guard let batch = BatchStatus(answer) else { throw Failure("\(client.base) is not a coordinator") }
    guard !batch.hasEnded else { return batch }
    let total = Quantity.counted(batch.total, "task") + (batch.isGrowing ? " so far" : "")
    Terminal.say("\(Quantity.count(batch.done)) of \(total) have their results")
    let change = JSONValue.object {
      $0.member("paused", false)
      $0.member("stop_after", stopAfter)
      if !plan.submit.secrets.isEmpty { $0.member("secrets", plan.submit.secrets.json) }
      if plan.limit.text != record.limit { $0.object("limits") { $0.member(BatchOverride.everyKey, plan.limit) } }
    }
    do throws(Failure) { _ = try await client.change(id, change) } catch {
      guard error.code == "batch_ended" else { throw error }
    }
    record.limit = plan.limit.text
    try directory?.store(record)
    return batch
  }

  private func follow(_ batch: BatchStatus) async throws(Failure) -> (JSONValue, BatchStatus) {
    let followed = FollowedBatch(client, batch.id)
    guard directory == nil else { return try await followed.end() }
    guard !tasks.areRepeatable else { return try await followed.end(plan.submit.output, output) }
    // No state is kept, so this is the only chance to report what was executed.
    return try await followed.end(plan.submit.output, output) { [self] in await pause(batch.id) }
  }

  /// Stops sending, and lets requests that must not be repeated finish.
  private func pause(_ id: String) async {
    var answer: JSONValue?
    if tasks.hasTimedFlows {
      Terminal.say("cancelling the batch, because a pause would not stop the flows that wait for their time")
      do throws(Failure) { try await client.order("/batches/\(id)", method: "DELETE") } catch {
        Terminal.say("\(error)")
      }
    } else {
      answer = try? await client.setPaused(true, id)
    }
    guard let cluster, !tasks.areRepeatable else { return }
    if answer?["running"]?.int ?? 0 > 0 {
      Terminal.say("waiting for the requests in flight; after another Ctrl-C their outcome would be unknown")
    }
    await cluster.settle(within: Self.settleTime)
  }

  /// Pauses the batch, and writes the results so far.
  ///
  /// - Returns: what the command ends with.
  private func suspend(_ id: String, _ cause: Failure) async -> Failure {
    do throws(Failure) {
      guard directory != nil else {
        if cluster == nil { try await client.order("/batches/\(id)", method: "DELETE") }
        return Failure("\(cause)\nOnly a run with --output FILE can be resumed.", status: cause.status)
      }
      await pause(id)
      let count = try await writeResults(of: id, keepsCopy: false)
      let fix = cause.status == .interrupted ? "Repeat" : "Fix the cause, then repeat"
      let how = tasks.hasTimedFlows ? "with --fresh to start over" : "to resume"
      let added = (try? await client.poll("/batches/\(id)"))?["added"]?.int ?? 0
      let total = (earlier?.count ?? tasks.count) + added - output.omittedResults
      let known = total > tasks.count ? " known so far" : ""
      return Failure(
        "\(cause)\n\(Quantity.count(count)) of \(Quantity.counted(total, "result"))\(known) are in "
          + "\(Table.printable(plan.submit.output.path ?? "")). \(fix) the command \(how).", status: cause.status)
    } catch { return Failure("\(cause)\n\(error)", status: cause.status) }
  }

  @discardableResult
  private func writeResults(of batch: String, keepsCopy: Bool) async throws(Failure) -> Int {
    let path = keepsCopy ? directory?.results(ofRound: record.round) : nil
    let copy = try path.map { path throws(Failure) in try LineFile(path: path, isNew: true) }
    let merged = JobOutput(plan.submit.output, output, merging: earlier, copy: copy)
    try await merged.write(batch: batch, client)
    if keepsCopy { failed = merged.failed }
    return merged.count
  }
}
