import Batch
import Clockwork
import JSON
import Messages

/// Finds the problems of tasks for the cluster's problem list: tasks that no node can run, that are blocked or paused,
/// that fail, or that do not end.
///
/// Guarded by: the loop's thread.
struct TaskProblems {
  /// Counts the tasks with one status, and tracks the batch that has the most of them.
  private struct Outcomes {
    private(set) var tasks = 0
    private(set) var worst: (batch: BatchLabel, tasks: Int)?

    mutating func add(_ count: Int, of batch: BatchLabel) {
      tasks += count
      // On a tie, the newer batch (the greater ID) wins.
      if count > 0, worst.map({ (count, batch.id) > ($0.tasks, $0.batch.id) }) ?? true { worst = (batch, count) }
    }
  }

  private let dispatcher: Dispatcher
  private let registry: BatchRegistry
  private let queues: QueueRegistry
  /// Provides the `tally` of results: their total, and the recent failures and retries.
  private let keeper: ResultKeeper
  private let secrets: SecretStore
  /// The total number of results at the previous call of `all(at:)`. `silence` uses it to detect a lack of progress.
  private var previousResultCount = 0

  init(
    dispatcher: Dispatcher, registry: BatchRegistry, queues: QueueRegistry, keeper: ResultKeeper, secrets: SecretStore
  ) {
    self.dispatcher = dispatcher
    self.registry = registry
    self.queues = queues
    self.keeper = keeper
    self.secrets = secrets
  }

  /// Returns the current problems of all tasks.
  mutating func all(at now: Instant) -> [ClusterProblem] {
    let loads = dispatcher.loads
    let totals = loads.reduce(into: TaskCounts()) { $0.add($1.load.counts) }
    let unfinished = totals.waiting + totals.running
    let failures = failures(unfinished: unfinished, at: now)
    // List the failed tasks of recent batches only when all batches are idle, and no `errors` problem covers them
    // already. A queue may always have a task.
    let isIdle = loads.allSatisfy {
      $0.batch.manifest.kind.isSegment || $0.load.counts.waiting + $0.load.counts.running == 0
    }
    let includesErrors = isIdle && !failures.contains { $0.cause == .errors }
    let problems = [
      unmetConstraintProblems(), failures, outcomes(of: loads, includesErrors: includesErrors, at: now),
      loads.filter(\.load.awaitsHosts).flatMap { hostWaitProblems(of: $0.batch) },
      Pause.problems(among: loads, secrets),
      silence(running: totals.running),
    ]
    return Array(problems.joined())
  }

  /// Reports the tasks that no node can run, because no node has their task type together with the tags that they
  /// require.
  private func unmetConstraintProblems() -> [ClusterProblem] {
    dispatcher.scheduler.unmetConstraints.map { unmet in
      let type = unmet.constraint.type
      let tags = unmet.constraint.tags
      let subject = ClusterProblem.Subject(unmet.batch.flatMap { registry[$0] }.map(BatchLabel.init))
      guard unmet.hasType else {
        return ClusterProblem(
          .taskType, .error, of: subject, key: unmet.constraint, tasks: unmet.tasks,
          message: "\(unmet.tasks.counted("task")) for a type that no node has: \(type). Start a node that has it, or "
            + "cancel those tasks"
        ) { $0.member("type", type) }
      }
      return ClusterProblem(
        .tags, .error, of: subject, key: unmet.constraint, tasks: unmet.tasks,
        message: "\(unmet.tasks.counted("task")) for a node with "
          + "\(tags.map { "\($0.name)=\($0.value)" }.joined(separator: ", ")), and none has \(type). Start a node "
          + "that has both, or cancel those tasks"
      ) {
        $0.member("type", type)
        $0.object("tags") { object in for tag in tags { object.member(tag.name, tag.value) } }
      }
    }
  }

  // MARK: Failures

  /// Reports tasks that fail, and attempts that are retried, at a high rate.
  private func failures(unfinished: Int, at now: Instant) -> [ClusterProblem] {
    let errors = keeper.tally.frequentFailures(at: now)
    let retries = unfinished > 0 ? keeper.tally.frequentRetries(at: now) : []
    return errors.map { failure(.errors, $0, tasks: $0.count) }
      + retries.map { failure(.retries, $0, tasks: min($0.count, unfinished)) }
  }

  /// Builds the problem for one frequent kind of failure. `cause` is `.errors` for failed tasks, or `.retries` for
  /// attempts that are being retried.
  private func failure(_ cause: ProblemCause, _ rate: FailureRates.Rate, tasks: Int) -> ClusterProblem {
    let source = rate.source
    let count = rate.count
    let finding =
      cause == .errors
      ? "\(count.counted("task")) failed within a minute" : "\(count.counted("attempt")) failed and being retried"
    let code = [source.code, source.httpStatus.map(String.init), source.host.map { "at \($0)" }].compactMap(\.self)
    // A task that misses its deadline is cancelled, and so is no dead letter.
    let hint = Self.hint(
      for: rate.batch, areDeadLetters: cause == .errors && source.code != ErrorCode.deadline.rawValue)
    return ClusterProblem(
      cause, .error, of: ClusterProblem.Subject(rate.batch), key: source, tasks: tasks,
      message: "\(finding): \(code.joined(separator: " ")). \(hint)"
    ) {
      $0.member("code", source.code)
      $0.member("host", ifPresent: source.host)
      $0.member("http_status", ifPresent: source.httpStatus)
      $0.member("per_minute", count)
    }
  }

  /// Returns advice on which command shows the failures.
  ///
  /// - Parameter areDeadLetters: whether a queue would store the tasks for a retry.
  private static func hint(for batch: BatchLabel?, areDeadLetters: Bool = true) -> String {
    guard let batch else { return "`ignareo top` shows which batches fail" }
    let command = (areDeadLetters ? batch.queue : nil).map { "queue \($0) errors" } ?? "errors \(batch.id.text)"
    return "`ignareo \(command)` shows the causes"
  }

  /// Reports the tasks that failed or whose outcome is `unknown`, in batches that are running or ended recently. Failed
  /// tasks are reported only if `includesErrors` is true, and `QueueProblems` reports those of queues.
  private func outcomes(of loads: [(batch: BatchRecord, load: BatchLoad)], includesErrors: Bool, at now: Instant)
    -> [ClusterProblem]
  {
    let running = loads.filter { $0.load.counts.failures > 0 }.map {
      (batch: BatchLabel($0.batch), counts: $0.load.counts)
    }
    // By queue. All ordinary batches share the key nil.
    var unknown: [String?: Outcomes] = [:]
    var failed = Outcomes()
    for (batch, counts) in running + keeper.tally.recentlyFailed(at: now) {
      // Cap the counts at the failures that are still unresolved. A segment (one of the batches that make up a queue)
      // still counts failures that were retried or discarded, so its cap is the number of its remaining dead letters.
      // Any other batch has no cap while it exists, and a cap of 0 once it is deleted.
      let maxCount = batch.queue != nil ? queues.deadLetterCount(of: batch.id) : registry.contains(batch.id) ? .max : 0
      unknown[batch.queue, default: Outcomes()].add(min(counts.unknown, maxCount), of: batch)
      if includesErrors, batch.queue == nil { failed.add(min(counts.error, maxCount), of: batch) }
    }
    let doubts = unknown.values.map {
      problem(.unknown, $0, "may or may not have taken effect. Check that at the target")
    }
    return (doubts + [problem(.failed, failed, "failed in recent batches")]).compactMap(\.self)
  }

  /// Builds a warning about the counted tasks, which names the batch that has the most of them. Nil if there are none.
  private func problem(_ cause: ProblemCause, _ outcomes: Outcomes, _ finding: String) -> ClusterProblem? {
    outcomes.worst.map { batch, _ in
      ClusterProblem(
        cause, .warning, of: .batch(batch), key: batch.queue, tasks: outcomes.tasks,
        message: "\(outcomes.tasks.counted("task")) \(finding). \(Self.hint(for: batch))")
    }
  }

  // MARK: Waits

  /// Reports the batch's tasks that wait for DNS lookups, or for a host that is down.
  private func hostWaitProblems(of batch: BatchRecord) -> [ClusterProblem] {
    let id = batch.id
    let progress = dispatcher.progress(of: batch)
    let subject = ClusterProblem.Subject.batch(BatchLabel(batch))
    var problems: [ClusterProblem] = []
    // Report DNS only if more tasks wait for lookups than are running.
    if let tasks = progress.waiting.byName["dns"], tasks > progress.counts.running {
      problems.append(
        ClusterProblem(
          .dns, .warning, of: subject, key: id, tasks: tasks,
          message: "\(tasks.counted("task")) waiting for DNS lookups. Check the resolvers of the nodes"))
    }
    if let tasks = progress.waiting.byName["host_down"] {
      problems.append(
        ClusterProblem(
          .hostDown, .error, of: subject, key: id, tasks: tasks,
          message: "\(tasks.counted("task")) waiting for a host that is down. `ignareo why \(id.text)` names it"))
    }
    return problems
  }

  /// Reports a problem if tasks are running but no result has arrived since the previous call. The problem list shows
  /// it only once it has lasted a minute.
  private mutating func silence(running: Int) -> [ClusterProblem] {
    let total = keeper.tally.total
    guard exchange(&previousResultCount, with: total) == total, running > 0 else { return [] }
    return [
      ClusterProblem(
        .silence, .warning, of: .cluster, tasks: running,
        message: "\(running.counted("task")) running, and none has ended for a minute. `ignareo why ID` shows a "
          + "batch's oldest ones")
    ]
  }
}
