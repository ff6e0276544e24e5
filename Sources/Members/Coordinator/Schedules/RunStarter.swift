import Batch
import Clockwork
import Cron
import Loop
import Messages
import Net

/// Starts the runs of schedules. It asks each schedule's `Trigger` once a second, and submits one run at a time.
///
/// A run's idempotency key names its tick, so one commit both starts the run and records that the tick has run.
///
/// Guarded by: the loop's thread.
final class RunStarter {
  /// The wall clock, which tests replace.
  var clock = { WallClock.now }
  /// The tokens that the API accepts. Nil if it requires no authentication.
  var tokens: () -> TokenList? = { nil }

  private let schedules: ScheduleRegistry
  private let keys: IdempotencyKeys
  private let runs: RunIndex
  private let batchQuota: BatchQuota
  private let journal: Journal
  private let creator: BatchCreator
  private let dispatcher: Dispatcher
  private let secrets: SecretStore
  private let fencing: Fencing
  private let loop: EventLoop
  private let log: Log
  private var timer: LoopTimer?
  private var isChecking = false
  private var isClosed = false

  init(
    schedules: ScheduleRegistry, keys: IdempotencyKeys, runs: RunIndex, batchQuota: BatchQuota, journal: Journal,
    creator: BatchCreator, dispatcher: Dispatcher, secrets: SecretStore, fencing: Fencing, loop: EventLoop, log: Log
  ) {
    self.schedules = schedules
    self.keys = keys
    self.runs = runs
    self.batchQuota = batchQuota
    self.journal = journal
    self.creator = creator
    self.dispatcher = dispatcher
    self.secrets = secrets
    self.fencing = fencing
    self.loop = loop
    self.log = log
  }

  /// Starts the runs that are due, and then repeats that each second while there are schedules.
  func check() {
    guard !isChecking, !isClosed, schedules.count > 0 else { return }
    timer?.cancel()
    isChecking = true
    var wasDue = false
    schedules.operations.perform { [self] done in
      let now = clock()
      let due = schedules.all.compactMap { schedule in dueTick(of: schedule, at: now).map { (schedule, tick: $0) } }
      guard let (schedule, tick) = due.min(by: { $0.tick.time < $1.tick.time }) else { return done(nil) }
      wasDue = true
      start(tick, of: schedule) { done(nil) }
    } then: { [self] _ in
      isChecking = false
      // Ticks are whole seconds.
      let delay = wasDue ? 0 : 1_000 - clock().milliseconds % 1_000
      timer = loop.schedule(after: .milliseconds(delay)) { [weak self] in self?.check() }
    }
  }

  func close() {
    isClosed = true
    timer?.cancel()
  }

  /// Call this from one of the registry's `operations`.
  func startIfDue(_ schedule: ScheduleRecord, at now: Timestamp, _ completion: @escaping () -> Void) {
    guard let tick = dueTick(of: schedule, at: now) else { return completion() }
    start(tick, of: schedule, completion)
  }

  // MARK: Deciding

  func decision(for schedule: ScheduleRecord, at now: Timestamp) -> Trigger.Decision {
    schedule.trigger.decide(at: now, facts(of: schedule)) { tick in
      keys.isUsed(ScopedKey(runOf: schedule, at: tick))
    }
  }

  /// False if a token has created the schedule, and no token of that name may submit now.
  func isAuthorized(_ schedule: ScheduleRecord) -> Bool {
    guard schedule.definition.isOwnedByToken, tokens() != nil else { return true }
    return token(of: schedule)?.role ?? .read >= .submit
  }

  private func token(of schedule: ScheduleRecord) -> Caller? {
    guard schedule.definition.isOwnedByToken, let owner = schedule.owner else { return nil }
    return tokens()?.callers.first { $0.name == owner }
  }

  private func facts(of schedule: ScheduleRecord) -> Trigger.Facts {
    var facts = Trigger.Facts()
    facts.isPaused = schedule.isPaused
    facts.isAuthorized = isAuthorized(schedule)
    facts.isActive = fencing.standing == .active && !dispatcher.isDraining && !isClosed
    facts.unfinishedRuns = runs.unfinishedRuns(of: schedule.name).count
    return facts
  }

  private func dueTick(of schedule: ScheduleRecord, at now: Timestamp) -> Tick? {
    if let failure = schedule.failure, loop.now < failure.retryAt { return nil }
    guard case .start(let tick) = decision(for: schedule, at: now) else { return nil }
    return tick
  }

  // MARK: Submitting

  private func start(_ tick: Tick, of schedule: ScheduleRecord, _ completion: @escaping () -> Void) {
    let finish = { [self] (failure: Problem?) in
      schedule.failure = failure.map { ($0, loop.now + CoordinatorLimits.runRetryDelay) }
      completion()
    }
    let rejection = batchQuota.rejection
    if let problem = rejection() { return finish(problem) }
    do { try batchQuota.admitBatch(of: token(of: schedule)) } catch { return finish(error) }
    let draft = creator.makeDraft()
    let submission = schedule.definition.submission
    submission.read(at: tick, into: draft.tasks, on: loop, applying: { draft.options = $0 }, rejection: rejection) {
      [self] problem in
      // Reading may have taken several turns of the loop.
      guard problem == nil, case .start = decision(for: schedule, at: tick.time) else {
        return journal.drop(draft.id) { finish(problem) }
      }
      commit(draft, of: schedule, at: tick, finish)
    }
  }

  private func commit(
    _ draft: BatchDraft, of schedule: ScheduleRecord, at tick: Tick, _ completion: @escaping (Problem?) -> Void
  ) {
    let secrets = secrets[schedule.batch.id] ?? Secrets()
    var manifest = BatchManifest(
      id: draft.id, name: draft.options.name ?? schedule.name, createdAt: WallClock.now, hasIDs: draft.tasks.hasIDs,
      idempotencyKey: ScopedKey(runOf: schedule, at: tick).text, digest: BatchManifest.Digest(ofRunAt: tick),
      callbackURL: draft.options.callbackURL)
    manifest.owner = schedule.owner
    manifest.secretNames = secrets.names
    let applyDoubt = fencing.watchCommit()
    creator.commit(draft, as: manifest, secrets: secrets) { [self] created in
      switch created {
      case .failure(let problem): completion(problem)
      case .success(let run):
        log.info("run_started", ["schedule": schedule.name, "tick": tick.text, "batch": run.id.text])
        applyDoubt(run) { completion(nil) }
      }
    }
  }
}
