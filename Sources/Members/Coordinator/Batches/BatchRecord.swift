import Batch
import Clockwork
import JSON
import Loop
import Messages

/// A batch as the API knows it: who it is, how far it is, and who follows it.
///
/// Guarded by: the loop's thread.
final class BatchRecord {
  var manifest: BatchManifest
  let journal: BatchJournal
  let createdInstant: Instant

  /// Tasks that are promised: those that are durable.
  private(set) var total: Int
  /// Takes an open batch's further tasks, also once it is closed; nil for one that never was open or has ended.
  var intake: BatchIntake?
  /// Makes its tasks of items from pools; nil for one whose tasks are submitted, or that has ended.
  var feeder: PoolFeeder?
  /// Terms that its submitter has changed since it began.
  var change = BatchChange()
  /// Puts its results into a pool; nil for one that feeds none, or has ended.
  var delivery: ResultDelivery?
  /// Results that readers may see: those that are durable.
  private(set) var resultCount: Int
  /// By status, of the durable results that this process wrote.
  var summary = ResultSummary(by: [])
  /// The same of each group that is encoded and not durable yet, oldest first.
  private var unseenSummaries = FIFO<ResultSummary>()
  /// The arrival of the youngest task in the latest group of results, from the batch's creation.
  var latestArrival = Duration.zero
  /// Nil while it runs.
  private(set) var outcome: Outcome?
  private(set) var attempts = AttemptNotes()
  private var failing = FailingAttempts()
  private var pauses = KeptPauses()
  private(set) var figures = BatchFigures()
  /// Nil of a batch that had ended under a coordinator that did not keep them, until its results are read.
  var errors: ErrorGroups? = ErrorGroups()
  /// The warning counts of all encoded results, including results that earlier coordinators wrote.
  private(set) var warnings = WarningCounts()
  private(set) var responses = ResponseCounts()
  /// What happened to it that may explain a curve.
  var marks = Marks()
  private(set) var rate: RateMeter
  /// Attempts made after a task's first one, by coordinators before this one.
  private(set) var retriedBefore = 0
  /// What of its logs was lost, for people; nil for nothing.
  private(set) var damage: String?
  /// What a node said when it took nothing of this batch; nil once one has taken something.
  var refusal: String?
  /// Why the coordinator has paused it.
  var stopReason: String?
  /// Why an earlier coordinator has. It is no `stop_reason`, at which a job that is run again would give up.
  var restoredStopReason: String?
  /// Nil without a callback URL.
  var callback: CallbackState?
  var reads = RetentionQueue.Reads()
  private var followers: [ObjectIdentifier: any BatchFollower] = [:]

  /// Ends whose results are not durable: until they are, those tasks run for all to see.
  private(set) var unseen = TaskCounts()

  /// How far it is while the scheduler does not know it: before it gets it, and once it has given its last word.
  var last = BatchProgress()

  struct Outcome {
    let progress: BatchProgress
    let finishedAt: Timestamp
    /// How long coordinators had worked by then, in milliseconds: by which it grows old.
    let workedAt: Int64
    /// As `BatchOutcome` has it.
    let growth: BatchGrowth?
  }

  /// A new one.
  init(_ manifest: BatchManifest, journal: BatchJournal, instant: Instant) {
    (self.manifest, self.journal, createdInstant) = (manifest, journal, instant)
    (total, damage) = (journal.taskCount, journal.missing)
    resultCount = journal.resultCount
    rate = RateMeter(since: instant)
    callback = manifest.callbackURL.map { _ in .pending(calls: 0, error: nil) }
    last.counts = TaskCounts(queued: journal.taskCount)
  }

  /// One that an earlier coordinator began. The clock was another one then: the moment of its birth is reckoned.
  convenience init(
    _ manifest: BatchManifest, journal: BatchJournal, recovered: borrowing BatchRecovery, now: Instant, time: Timestamp
  ) {
    let age = Duration.milliseconds(max(0, time.milliseconds - manifest.createdAt.milliseconds))
    self.init(manifest, journal: journal, instant: Instant(nanoseconds: now.nanoseconds - age.inNanoseconds))
    figures = BatchFigures(durations: recovered.durations, nodeCounts: recovered.nodeCounts)
    (retriedBefore, warnings, responses) = (recovered.retried, recovered.warnings, recovered.responses)
    (errors, change, pauses) = (recovered.errors, recovered.change, recovered.keyPauses)
    rate = RateMeter(since: now)
    damage = recovered.damage.isEmpty ? nil : recovered.damage.joined(separator: "; ")
    for note in recovered.notes {
      if let attempt = AttemptNote(note.detail) { attempts.add(attempt, of: note.index) }
    }
  }

  /// One that had ended.
  convenience init(_ batch: KeptBatch, journal: BatchJournal, now: Instant) {
    let kept = batch.outcome
    self.init(batch.manifest, journal: journal, instant: now)
    figures = BatchFigures(durations: kept.durations, nodeCounts: kept.nodeCounts)
    damage = kept.damage
    (errors, warnings, responses, change) = (kept.errors, kept.warnings, kept.responses, kept.change)
    outcome = Outcome(
      progress: kept.progress, finishedAt: kept.finishedAt, workedAt: kept.workedAt, growth: kept.growth)
    figures.forgetActivity()
    callback = batch.callback ?? callback
  }

  var id: UUIDv7 { manifest.id }
  /// How long its tasks took, in microseconds.
  var durations: Histogram { figures.durations }
  var name: String? { manifest.name }
  /// Whether more tasks may come.
  var isOpen: Bool { intake?.state == .open }
  /// Whether it is open and every task that it has got has its result before its readers.
  var isIdle: Bool { isOpen && outcome == nil && resultCount >= total }
  /// Nil once an operator has decided.
  var pendingDoubt: BatchDoubt? { change.doubt.flatMap { $0.decision == .pending ? $0 : nil } }
  var isPaused: Bool { last.isPaused || pendingDoubt != nil }
  /// Why the coordinator has paused it, also for a doubt.
  var shownStopReason: String? { pendingDoubt?.stopReason(of: manifest) ?? stopReason }
  var growth: BatchGrowth { outcome?.growth ?? journal.writer?.machine.growth(of: id) ?? BatchGrowth() }
  /// Whether a retry has a `GrowthHistory` to inherit.
  var hasHistory: Bool { outcome?.growth != nil || journal.writer?.machine.hasHistory(id) == true }
  var createdAt: Timestamp { manifest.createdAt }
  /// Whether any of its tasks has an `id` or a `meta`.
  var hasIDs: Bool { manifest.hasIDs }

  /// A moment of the loop's clock in this batch's life, by the calendar.
  func timestamp(of instant: Instant) -> Timestamp {
    Timestamp(milliseconds: createdAt.milliseconds + (instant - createdInstant).inNanoseconds / 1_000_000)
  }

  /// - Parameters:
  ///   - counts: of these ends.
  ///   - onFailure: told of each that failed, and where.
  func note(
    _ ends: [TaskEnd], _ counts: TaskCounts, at now: Instant, onFailure: (TaskEnd, ErrorSource) -> Void
  ) {
    figures.note(ends, counts, at: now)
    for end in ends { responses.add(end) }
    guard counts.ok < ends.count else { return }
    for end in ends where end.status != .ok {
      guard let (error, time) = TaskResult.failure(of: end, created: createdAt),
        let source = errors?.add(error, of: end.index, on: end.node, at: time)
      else { continue }
      // One that never ran says nothing of its host.
      if end.node != nil, end.attempts > 0 { figures.noteFailure(of: end) }
      onFailure(end, source)
    }
  }

  /// - Returns: what failed where.
  func note(_ failed: FailedAttempt, toldBy shard: UUIDv7?) -> ErrorSource {
    let note = AttemptNote(failed, toldBy: shard, timestamp(of:))
    let source = failing.add(note.error, of: failed.index, on: failed.node, at: note.endedAt, now: failed.endedAt)
    figures.note(failed, source)
    attempts.add(note, of: failed.index)
    // A coordinator that is killed before the next commit makes the attempt again, and reports one fewer.
    journal.append(JournalRecord(failed, note), commits: false)
    return source
  }

  /// Recent failed attempts of tasks that are retried; nil if there are none.
  func failingAttempts(_ progress: BatchProgress, at now: Instant) -> ErrorGroups? {
    failing.groups(at: now, isBackingOff: ["backoff", "host_down"].contains { progress.waiting.byName[$0] != nil })
  }

  func note(_ pause: KeyPause) {
    let until = timestamp(of: pause.until)
    if let key = pause.key { pauses.add(key, until: until, interval: pause.interval) }
    journal.append(JournalRecord(pause, until: until), commits: false)
  }

  /// Durable at once: a task that takes its nodes down may bring the coordinator trouble next.
  func note(_ loss: NodeLossReport) {
    journal.append(JournalRecord(loss, at: timestamp(of: loss.at)), commits: true)
  }

  /// The same of a coordinator before this one.
  func noted(_ loss: JournalRecord.LossRecord) -> NodeLossReport {
    let sinceBirth = Duration.milliseconds(max(0, min(loss.at &- createdAt.milliseconds, 1 << 50)))
    return NodeLossReport(
      batch: id, node: loss.node, life: loss.life, at: createdInstant + sinceBirth, trialSize: Int(loss.trialSize),
      indexes: loss.indexes, survived: loss.survived)
  }

  /// How it ended, as the journal keeps it.
  func kept(_ progress: BatchProgress, at time: Timestamp, worked: Int64) -> BatchOutcome {
    var outcome = BatchOutcome(
      progress: progress, finishedAt: time, resultCount: journal.resultCount, nodeCounts: figures.nodeCounts,
      durations: durations, workedAt: worked, damage: damage, errors: errors, change: change, pauses: pauses)
    (outcome.warnings, outcome.responses) = (warnings, responses)
    return outcome
  }

  /// Tasks have ended, and nobody may see it yet.
  func hide(_ counts: TaskCounts) { unseen.add(counts) }

  /// A group of results is encoded, and will be published after the earlier ones.
  func hide(_ summary: ResultSummary) {
    unseenSummaries.append(summary)
    warnings.add(summary.warnings)
  }

  /// More results have become durable, the last of them `count`; these were hidden.
  func publish(_ count: Int, _ hidden: TaskCounts, at now: Instant) {
    unseen.subtract(hidden)
    if let group = unseenSummaries.popFirst() { summary.add(group) }
    rate.count(count - resultCount, at: now)
    resultCount = count
    tellFollowers()
  }

  /// More tasks are promised.
  func grow(by count: Int) {
    total += count
    last.counts.grow(by: count)
  }

  /// Records of tasks that were there when they were promised, and are damaged now.
  func noteLost(_ count: Int, first: Int) {
    let text = "\(count) tasks are lost, the first of them \(first)"
    // Told of the first ones: the others' results tell each of its own.
    if damage?.contains("tasks are lost") != true { damage = damage.map { "\($0); \(text)" } ?? text }
  }

  /// Records of results that were there when the batch ended, and are damaged now.
  func noteLostResults(_ count: Int) {
    let text = "\(count) results are lost: their records are damaged"
    if damage?.contains(text) != true { damage = damage.map { "\($0); \(text)" } ?? text }
  }

  /// It has ended, and its pictures of what went on are no longer kept.
  func forgetActivity() { figures.forgetActivity() }

  func finish(_ progress: BatchProgress, at time: Timestamp, worked: Int64, growth: BatchGrowth? = nil) {
    feeder?.end()
    (intake, feeder, pauses) = (nil, nil, KeptPauses())
    // A retry inherits the changes, but not this one.
    change.doubt = nil
    figures.end()
    errors?.seal()
    failing = FailingAttempts()
    outcome = Outcome(progress: progress, finishedAt: time, workedAt: worked, growth: growth)
    tellFollowers()
  }

  /// For a closed service: each of these holds the batch, directly or through the registry.
  func detach() { (intake, feeder, delivery, followers) = (nil, nil, nil, [:]) }

  // MARK: Followers

  var isFollowed: Bool { !followers.isEmpty }
  func follow(_ follower: some BatchFollower) { followers[ObjectIdentifier(follower)] = follower }
  func unfollow(_ follower: some BatchFollower) { followers[ObjectIdentifier(follower)] = nil }

  func tellFollowers() {
    for follower in Array(followers.values) { follower.batchMoved(self) }
  }
}

/// Somebody who wants to know when a batch has more results or has ended.
protocol BatchFollower: AnyObject {
  func batchMoved(_ batch: BatchRecord)
}

extension BatchRecord {
  /// Results a second, of late.
  func rate(at now: Instant) -> Double {
    var meter = rate
    return meter.rate(at: now)
  }
}
