import Batch
import Clockwork
import Cron
import JSON
import Net

/// Explains why a schedule starts no run, and whether its latest run has failed. `GET /problems` and the schedule's own
/// document show the same text.
///
/// Guarded by: the loop's thread.
struct ScheduleHealth {
  struct Finding {
    let cause: ProblemCause
    /// What is wrong, and how to fix it, as a sentence without its subject.
    fileprivate let predicate: String
    /// The field `blocked_by`: the ID of the run that must finish first, or a code.
    var blockedBy: String?
    var run: UUIDv7?

    func message(about schedule: ScheduleRecord) -> String { "schedule \(schedule.name) \(predicate)" }
  }

  private let schedules: ScheduleRegistry
  private let starter: RunStarter
  private let registry: BatchRegistry
  private let runs: RunIndex
  private let secrets: SecretStore
  private let fencing: Fencing

  init(
    schedules: ScheduleRegistry, starter: RunStarter, registry: BatchRegistry, runs: RunIndex, secrets: SecretStore,
    fencing: Fencing
  ) {
    self.schedules = schedules
    self.starter = starter
    self.registry = registry
    self.runs = runs
    self.secrets = secrets
    self.fencing = fencing
  }

  var problems: [ClusterProblem] {
    schedules.all.flatMap { schedule in
      findings(of: schedule).map { finding in
        ClusterProblem(
          finding.cause, .warning, of: .schedule(schedule.name, run: finding.run), key: schedule.name,
          message: finding.message(about: schedule)
        ) { $0.member("blocked_by", ifPresent: finding.blockedBy) }
      }
    }
  }

  func findings(of schedule: ScheduleRecord) -> [Finding] {
    [lastingObstacle(of: schedule) ?? dueTick(of: schedule), failures(of: schedule)].compactMap(\.self)
  }

  /// An obstacle that no user has asked for and that only an operator can remove, so it is reported before a tick is
  /// due.
  private func lastingObstacle(of schedule: ScheduleRecord) -> Finding? {
    let missing = secrets.missingNames(for: schedule.batch)
    let resume = Self.resume(schedule, secrets: missing)
    if let doubt = schedule.doubt {
      return Self.blocked(by: "in_doubt", "is paused, because \(doubt.text). \(resume)")
    }
    guard missing.isEmpty else {
      return Self.blocked(by: "secrets", "is paused, because its secrets are not stored. \(resume)")
    }
    // The pause outlasts its cause, such as a standby with another key.
    if schedule.batch.stopReason ?? schedule.batch.restoredStopReason != nil {
      return Self.blocked(by: "secrets", "is paused, because its secrets were missing for a while. \(resume)")
    }
    guard !starter.isAuthorized(schedule) else { return nil }
    return Self.blocked(
      by: "token",
      "starts no run, because no token named '\(schedule.owner ?? "")' may submit. Create such a token, or drop the "
        + "schedule and create it with another one")
  }

  private func dueTick(of schedule: ScheduleRecord) -> Finding? {
    switch starter.decision(for: schedule, at: starter.clock()) {
    case .wait: return nil
    case .start(let tick):
      return schedule.failure.map { failure, _ in
        Self.blocked(by: failure.code, "cannot start its run of \(tick.text): \(failure.title). \(failure.detail)")
      }
    case .blocked(let tick, let obstacle):
      return finding("cannot start its run of \(tick.text)", obstacle, of: schedule)
    case .missed(let tick, let obstacle?): return finding("has missed its run of \(tick.text)", obstacle, of: schedule)
    case .missed(let tick, nil):
      return Finding(
        cause: .blockedSchedule,
        predicate: "has missed its run of \(tick.text): it could not start within "
          + "\(schedule.definition.options.catchUpSeconds) s. Submit the batch by hand if it is needed, or raise "
          + "--catch-up")
    }
  }

  private func finding(_ effect: String, _ obstacle: Trigger.Obstacle, of schedule: ScheduleRecord) -> Finding? {
    switch obstacle {
    case .unauthorized: return nil
    case .paused: return Self.blocked(by: "paused", "\(effect): it is paused. \(Self.resume(schedule))")
    case .inactive: return Self.blocked(by: "coordinator", "\(effect): \(inactivity)")
    case .unfinishedRun:
      guard let run = runs.unfinishedRuns(of: schedule.name).min() else { return nil }
      let count = schedule.definition.options.allowsOverlap ? "\(Trigger.maxUnfinishedRuns) runs are" : "a run is"
      var finding = Self.blocked(
        by: run.text,
        "\(effect): \(count) unfinished. `ignareo why \(run.text)` explains it, and `ignareo cancel` ends it")
      finding.run = run
      return finding
    }
  }

  private var inactivity: String {
    if let detail = fencing.standingDetail { return detail }
    return fencing.standing == .checking
      ? "no node has responded since the coordinator started. Start a node"
      : "the coordinator is shutting down, and the next one starts it"
  }

  /// A run that is not in memory is loaded, and a later call reports it.
  private func failures(of schedule: ScheduleRecord) -> Finding? {
    guard let run = runs.latestFinishedRun(of: schedule.name, at: starter.clock()) else { return nil }
    if schedule.latestOutcome?.run != run.id {
      registry.find(run.id) { schedule.latestOutcome = $0?.outcome.map { (run.id, $0.progress.counts) } }
    }
    guard let (id, counts) = schedule.latestOutcome, id == run.id, counts.failures > 0 else { return nil }
    return Finding(
      cause: .failedRun,
      predicate: "had failures in its run of \(run.tick.rfc3339): \(counts.failures.grouped) of "
        + "\(counts.total.counted("task")). `ignareo errors \(id.text)` shows the causes", run: id)
  }

  private static func blocked(by code: String, _ predicate: String) -> Finding {
    Finding(cause: .blockedSchedule, predicate: predicate, blockedBy: code)
  }

  private static func resume(_ schedule: ScheduleRecord, secrets: [String] = []) -> String {
    let flags = secrets.map { " --secret \($0)" }.joined()
    return "`ignareo schedule \(schedule.name) resume\(flags)` continues it with the next tick"
  }
}
