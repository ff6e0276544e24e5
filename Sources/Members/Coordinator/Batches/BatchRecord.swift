import Batch
import Clockwork
import JSON
import Loop
import Messages

/// The coordinator's in-memory state of one batch: its manifest (identity and settings), its progress and statistics,
/// and its followers (observers).
///
/// An open batch accepts more tasks after its submission. A pool is a named collection of items that batches use as
/// task input or fill with results. A result is published (made visible to readers) only once it is durable. A
/// `TaskEnd` is the final result of one task.
///
/// Guarded by: the loop's thread.
final class BatchRecord {
  var manifest: BatchManifest
  let journal: BatchJournal
  /// The batch's creation time on the loop's monotonic clock.
  let createdInstant: Instant

  /// The number of durable tasks.
  private(set) var total: Int
  /// Accepts more tasks for an open batch, and stays set after the batch is closed. Nil if the batch was never open or
  /// has ended.
  var intake: BatchIntake?
  /// Builds the batch's tasks from pool items. Nil if clients submit the tasks, or if the batch has ended.
  var feeder: PoolFeeder?
  /// The settings that were changed after the batch's submission.
  var change = BatchChange()
  /// Writes the batch's results to a pool. Nil if the batch has no output pool or has ended.
  var delivery: ResultDelivery?
  /// The number of published results.
  private(set) var resultCount: Int
  /// A summary, by status, of the durable results that this process wrote.
  var summary = ResultSummary(by: [])
  /// The summary of each group of results (results that are written to the journal together) that is encoded but not
  /// durable yet, oldest first.
  private var unpublishedSummaries = FIFO<ResultSummary>()
  /// When the newest task in the latest group of results was added, relative to the batch's creation. `ResultKeeper`
  /// uses the task's age to decide how long it may delay a journal commit.
  var latestArrival = Duration.zero
  /// The batch's final state. Nil while the batch is running.
  private(set) var outcome: Outcome?
  /// The failed attempts that were followed by a retry, which a task's status lists.
  private(set) var attempts = AttemptNotes()
  /// The errors of recent attempts that will be retried. They show a problem before any task has failed for good.
  private var recentFailedAttempts = FailingAttempts()
  /// The times until which the batch's hosts or rate limit keys must wait, for example after a `Retry-After` header.
  private var keyPauses = StoredPauses()
  private(set) var statistics = BatchStatistics()
  /// The batch's failures, grouped by cause. If the batch ended under a coordinator that did not store the groups, this
  /// is nil until its results have been read.
  var errors: ErrorGroups? = ErrorGroups()
  /// The warning counts of all encoded results, including results that earlier coordinators wrote.
  private(set) var warnings = WarningCounts()
  /// The number of results with each HTTP status.
  private(set) var responses = ResponseCounts()
  /// Events, such as a pause or a changed limit, that annotate the batch's charts on the dashboard.
  var marks = Marks()
  /// Measures the published results per second.
  private(set) var rate: RateMeter
  /// The number of retry attempts that earlier coordinators made, which is added to the scheduler's count.
  private(set) var retriedBefore = 0
  /// A human-readable description of the data lost from the batch's logs. Nil if nothing was lost.
  private(set) var corruption: String?
  /// Why the latest shard could not be delivered or was rejected by its node, shown in the batch's status. Reset when a
  /// shard finishes.
  var lastShardError: String?
  /// Why this coordinator paused the batch.
  var stopReason: String?
  /// Whether `stopReason` is still being redacted. Meanwhile the API does not report the pause, which a client would
  /// take for a user's.
  var awaitsStopReason = false
  /// Why an earlier coordinator paused the batch. It is not reported as `stop_reason`, because a client that reruns its
  /// job would see that field and give up.
  var restoredStopReason: String?
  /// The state of the HTTP request that notifies the client of the batch's end. Nil without a callback URL.
  var callback: CallbackState?
  /// How clients have read the results, which retention considers before deleting the batch.
  var reads = RetentionQueue.Reads()
  var readProgress = ReadProgress()
  private var followers: [ObjectIdentifier: any BatchFollower] = [:]

  /// Tasks that have ended but whose results are not durable yet. Clients still see them as running.
  private(set) var unpublished = TaskCounts()

  /// The progress to report while the scheduler does not have the batch: before it receives the batch, and after its
  /// final report.
  var lastKnownProgress = BatchProgress()

  struct Outcome {
    let progress: BatchProgress
    let finishedAt: Timestamp
    /// When the batch ended, in milliseconds of the total time that coordinators have run on this journal. Retention
    /// measures age by this clock, which stops during downtime.
    let uptimeAtEnd: Int64
    /// The counts of child tasks (new tasks that a result asks to add to its batch) that were added or skipped.
    let growth: BatchGrowth?
  }

  /// Creates the record of a new batch.
  init(_ manifest: BatchManifest, journal: BatchJournal, instant: Instant) {
    self.manifest = manifest
    self.journal = journal
    createdInstant = instant
    total = journal.taskCount
    corruption = journal.missingTasksMessage
    resultCount = journal.resultCount
    rate = RateMeter(since: instant)
    callback = manifest.callbackURL.map { _ in .pending(calls: 0, error: nil) }
    lastKnownProgress.counts = TaskCounts(queued: journal.taskCount)
  }

  /// Restores a running batch that an earlier coordinator started. That process had a different monotonic clock, so the
  /// creation instant is computed from the batch's wall-clock age.
  convenience init(
    _ manifest: BatchManifest, journal: BatchJournal, recovered: borrowing BatchRecovery, now: Instant, time: Timestamp
  ) {
    let age = Duration.milliseconds(max(0, time.milliseconds - manifest.createdAt.milliseconds))
    self.init(manifest, journal: journal, instant: Instant(nanoseconds: now.nanoseconds - age.inNanoseconds))
    statistics = BatchStatistics(durations: recovered.durations, nodeCounts: recovered.nodeCounts)
    retriedBefore = recovered.retried
    warnings = recovered.warnings
    responses = recovered.responses
    errors = recovered.errors
    change = recovered.change
    keyPauses = recovered.keyPauses
    rate = RateMeter(since: now)
    corruption = recovered.corruptionReports.isEmpty ? nil : recovered.corruptionReports.joined(separator: "; ")
    for note in recovered.notes {
      if let attempt = AttemptNote(note.detail) { attempts.add(attempt, of: note.index) }
    }
  }

  /// Restores an ended batch.
  convenience init(_ batch: StoredEndedBatch, journal: BatchJournal, now: Instant) {
    let stored = batch.outcome
    self.init(batch.manifest, journal: journal, instant: now)
    statistics = BatchStatistics(durations: stored.durations, nodeCounts: stored.nodeCounts)
    corruption = stored.corruptionReport
    errors = stored.errors
    warnings = stored.warnings
    responses = stored.responses
    change = stored.change
    outcome = Outcome(
      progress: stored.progress, finishedAt: stored.finishedAt, uptimeAtEnd: stored.uptimeAtEnd, growth: stored.growth)
    statistics.forgetActivity()
    callback = batch.callback ?? callback
    readProgress.isComplete = batch.isRead
  }

  var id: UUIDv7 { manifest.id }
  /// How long the tasks took, in microseconds.
  var durations: Histogram { statistics.durations }
  var name: String? { manifest.name }
  /// Whether the batch accepts more tasks.
  var isOpen: Bool { intake?.state == .open }
  /// Whether the batch is open and the results of all its tasks so far are published.
  var isIdle: Bool { isOpen && outcome == nil && resultCount >= total }
  /// Set if another coordinator may already have run some of the tasks, which pauses the batch. Nil once an operator
  /// has decided how to proceed.
  var pendingDoubt: BatchDoubt? { change.doubt.flatMap { $0.decision == .pending ? $0 : nil } }
  var isPaused: Bool { lastKnownProgress.isPaused || pendingDoubt != nil }
  /// Why the coordinator paused the batch, including because of `pendingDoubt`.
  var shownStopReason: String? { pendingDoubt?.stopReason(of: manifest) ?? stopReason }
  /// The counts of child tasks (new tasks that a result asks to add to its batch) that were added or skipped.
  var growth: BatchGrowth { outcome?.growth ?? journal.writer?.machine.growth(of: id) ?? BatchGrowth() }
  /// Whether a retry of this batch has state to inherit, such as deduplication keys or uploaded code (`GrowthHistory`).
  var hasHistory: Bool { outcome?.growth != nil || journal.writer?.machine.hasHistory(id) == true }
  var createdAt: Timestamp { manifest.createdAt }
  /// Whether any of its tasks has an `id` or a `meta`.
  var hasIDs: Bool { manifest.hasIDs }

  /// Converts an instant of the loop's monotonic clock to wall-clock time, based on the batch's creation time.
  func timestamp(of instant: Instant) -> Timestamp {
    Timestamp(milliseconds: createdAt.milliseconds + (instant - createdInstant).inNanoseconds / 1_000_000)
  }

  /// Updates the statistics with tasks that have ended.
  ///
  /// - Parameters:
  ///   - counts: the totals of `ends` by status.
  ///   - onFailure: called for each failed task, with the code and host of its error.
  func recordResults(
    _ ends: [TaskEnd], _ counts: TaskCounts, at now: Instant, onFailure: (TaskEnd, ErrorSource) -> Void
  ) {
    statistics.record(ends, counts, at: now)
    for end in ends { responses.add(end) }
    guard counts.ok < ends.count else { return }
    for end in ends where end.status != .ok {
      guard let (error, time) = TaskResult.failure(of: end, created: createdAt),
        let source = errors?.add(error, of: end.index, on: end.node, at: time)
      else { continue }
      // A task that never ran says nothing about its host.
      if end.node != nil, end.attempts > 0 { statistics.recordFailure(of: end) }
      onFailure(end, source)
    }
  }

  /// Records a failed attempt that will be retried.
  ///
  /// - Returns: the code and host of the error.
  func recordFailedAttempt(_ failed: FailedAttempt, reportedBy shard: UUIDv7?) -> ErrorSource {
    let note = AttemptNote(failed, reportedBy: shard, timestamp(of:))
    let source = recentFailedAttempts.add(
      note.error, of: failed.index, on: failed.node, at: note.endedAt, now: failed.endedAt)
    statistics.record(failed, source)
    attempts.add(note, of: failed.index)
    // No commit is needed. If the coordinator is killed before the next commit, it only repeats the attempt and reports
    // one attempt fewer.
    journal.append(JournalRecord(failed, note), commits: false)
    return source
  }

  /// Recent failed attempts of tasks that are retried; nil if there are none.
  func failingAttempts(_ progress: BatchProgress, at now: Instant) -> ErrorGroups? {
    recentFailedAttempts.groups(
      at: now, isBackingOff: ["backoff", "host_down"].contains { progress.waiting.byName[$0] != nil })
  }

  /// Records that a host or rate limit key must wait, so that the wait survives a restart.
  func recordPause(_ pause: KeyPause) {
    let until = timestamp(of: pause.until)
    if let key = pause.key { keyPauses.add(key, until: until, interval: pause.interval) }
    journal.append(JournalRecord(pause, until: until), commits: false)
  }

  /// Records that a node was lost while it ran tasks of this batch. Commits at once, because a task that crashes its
  /// nodes may affect the coordinator next.
  func recordNodeLoss(_ loss: NodeLossReport) {
    journal.append(JournalRecord(loss, at: timestamp(of: loss.at)), commits: true)
  }

  /// Converts a journal record that `recordNodeLoss` wrote under an earlier coordinator back into a report, which is
  /// needed to restore the batch.
  func lossReport(_ loss: JournalRecord.LossRecord) -> NodeLossReport {
    // Clamp the stored time, so that a corrupt value cannot overflow.
    let sinceCreation = Duration.milliseconds(max(0, min(loss.at &- createdAt.milliseconds, 1 << 50)))
    return NodeLossReport(
      batch: id, node: loss.node, life: loss.life, at: createdInstant + sinceCreation, trialSize: Int(loss.trialSize),
      indexes: loss.indexes, survivedSeconds: loss.survivedSeconds)
  }

  /// The batch's final state in the form that the journal stores.
  ///
  /// - Parameter uptime: the current value of the clock that `Outcome.uptimeAtEnd` describes.
  func storedOutcome(_ progress: BatchProgress, at time: Timestamp, uptime: Int64) -> BatchOutcome {
    var outcome = BatchOutcome(
      progress: progress, finishedAt: time, resultCount: journal.resultCount, nodeCounts: statistics.nodeCounts,
      durations: durations, uptimeAtEnd: uptime, corruptionReport: corruption, errors: errors, change: change,
      pauses: keyPauses)
    outcome.warnings = warnings
    outcome.responses = responses
    return outcome
  }

  /// Records tasks that have ended but whose results are not durable yet.
  func addUnpublished(_ counts: TaskCounts) { unpublished.add(counts) }

  /// Queues the summary of a group of results that is encoded but not durable yet. `publish` later adds it to
  /// `summary`.
  func addUnpublished(_ summary: ResultSummary) {
    unpublishedSummaries.append(summary)
    warnings.add(summary.warnings)
  }

  /// Publishes a group of results that has become durable.
  ///
  /// - Parameters:
  ///   - count: the new total number of results.
  ///   - groupCounts: the group's counts, which were passed to `addUnpublished` earlier.
  func publish(_ count: Int, _ groupCounts: TaskCounts, at now: Instant) {
    unpublished.subtract(groupCounts)
    if let group = unpublishedSummaries.popFirst() { summary.add(group) }
    rate.count(count - resultCount, at: now)
    resultCount = count
    notifyFollowers()
  }

  /// Records that more tasks have become durable.
  func grow(by count: Int) {
    total += count
    lastKnownProgress.counts.grow(by: count)
  }

  /// Records that the journal records of some accepted tasks are corrupt.
  func recordLostTasks(_ count: Int, first: Int) {
    let text = "\(count) tasks are lost, the first of them \(first)"
    // Only the first loss is described here. The result of each lost task reports its own loss.
    if corruption?.contains("tasks are lost") != true { corruption = corruption.map { "\($0); \(text)" } ?? text }
  }

  /// Records that some result records have become corrupt since the batch ended.
  func recordLostResults(_ count: Int) {
    let text = "\(count) results are lost: their records are damaged"
    if corruption?.contains(text) != true { corruption = corruption.map { "\($0); \(text)" } ?? text }
  }

  /// Discards the activity charts of an ended batch to free memory.
  func forgetActivity() { statistics.forgetActivity() }

  /// Marks the batch as ended, and frees the state that only a running batch needs.
  func finish(_ progress: BatchProgress, at time: Timestamp, uptime: Int64, growth: BatchGrowth? = nil) {
    feeder?.end()
    intake = nil
    feeder = nil
    keyPauses = StoredPauses()
    // A retry inherits `change`, but must not inherit the suspicion that another coordinator has run tasks.
    change.doubt = nil
    statistics.end()
    errors?.seal()
    recentFailedAttempts = FailingAttempts()
    outcome = Outcome(progress: progress, finishedAt: time, uptimeAtEnd: uptime, growth: growth)
    notifyFollowers()
  }

  /// Breaks reference cycles at shutdown. Each of these objects retains the batch, directly or through the registry.
  func detach() {
    intake = nil
    feeder = nil
    delivery = nil
    followers = [:]
  }

  // MARK: Followers

  var isFollowed: Bool { !followers.isEmpty }
  func follow(_ follower: some BatchFollower) { followers[ObjectIdentifier(follower)] = follower }
  func unfollow(_ follower: some BatchFollower) { followers[ObjectIdentifier(follower)] = nil }

  func notifyFollowers() {
    for follower in Array(followers.values) { follower.batchDidChange(self) }
  }
}

/// An observer that is notified when a batch changes, for example when it has more results or has ended.
protocol BatchFollower: AnyObject {
  func batchDidChange(_ batch: BatchRecord)
}

extension BatchRecord {
  /// The recent number of results per second.
  func rate(at now: Instant) -> Double {
    var meter = rate
    return meter.rate(at: now)
  }
}
