import Batch
import Clockwork
import JSON
import Messages

/// The problems of tasks: those that cannot run, wait, fail, or do not end.
///
/// Guarded by: the loop's thread.
struct TaskProblems {
  /// Tasks with one status, and the batch that has most of them.
  private struct Outcomes {
    private(set) var tasks: Int
    private(set) var batch: BatchRecord?
    private var tasksOfBatch = 0

    init(tasks: Int) { self.tasks = tasks }

    mutating func add(_ count: Int, of batch: BatchRecord) {
      tasks += count
      guard count > tasksOfBatch || count == tasksOfBatch && self.batch.map({ batch.id > $0.id }) == true else {
        return
      }
      self.batch = batch
      tasksOfBatch = count
    }
  }

  private let dispatcher: Dispatcher
  private var book: BatchBook { dispatcher.book }
  /// How many results there were at the last look.
  private var results = 0

  init(_ dispatcher: Dispatcher) { self.dispatcher = dispatcher }

  mutating func all(at now: Instant) -> [ClusterProblem] {
    let totals = dispatcher.taskTotals
    let failures = failures(unfinished: totals.waiting + totals.running, at: now)
    let isFailing = failures.contains { $0.cause == .errors }
    return constraints() + failures + runningBatches(isFailing: isFailing, at: now) + silence(running: totals.running)
  }

  private func constraints() -> [ClusterProblem] {
    dispatcher.machine.scheduler.unmetConstraints.map { unmet in
      let (type, tags) = (unmet.constraint.type, unmet.constraint.tags)
      let subject = ClusterProblem.Subject(unmet.batch.flatMap { book[$0] })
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

  // MARK: Failures of the last minute

  private func failures(unfinished: Int, at now: Instant) -> [ClusterProblem] {
    let errors = dispatcher.keeper.tally.frequentFailures(at: now)
    let retries = unfinished > 0 ? dispatcher.keeper.tally.frequentRetries(at: now) : []
    guard !errors.isEmpty || !retries.isEmpty else { return [] }
    let recent = book.shortList(of: CoordinatorLimits.shownBatches).compactMap { batch in
      batch.commonestFailure(dispatcher.progress(of: batch), at: now).map { (batch: batch, failure: $0) }
    }
    func problem(_ cause: ProblemCause, _ source: ErrorSource, _ count: Int, tasks: Int) -> ClusterProblem {
      let batch = recent.first { $0.failure.code == source.code && $0.failure.host == source.host }?.batch
      let finding =
        cause == .errors
        ? "\(count.counted("task")) failed within a minute" : "\(count.counted("attempt")) failed and being retried"
      let code = [source.code, source.httpStatus.map(String.init), source.host.map { "at \($0)" }].compactMap(\.self)
      return ClusterProblem(
        cause, .error, of: ClusterProblem.Subject(batch), key: source, tasks: tasks,
        message: "\(finding): \(code.joined(separator: " ")). \(Self.errorsCommand(for: batch)) shows the causes"
      ) {
        $0.member("code", source.code)
        $0.member("host", ifPresent: source.host)
        $0.member("http_status", ifPresent: source.httpStatus)
        $0.member("per_minute", count)
      }
    }
    return errors.map { problem(.errors, $0, $1, tasks: $1) }
      + retries.map { problem(.retries, $0, $1, tasks: min($1, unfinished)) }
  }

  private static func errorsCommand(for batch: BatchRecord?) -> String { "`ignareo errors \(batch?.id.text ?? "ID")`" }

  // MARK: Running batches

  /// - Parameter isFailing: whether the failures of the last minute are listed already.
  private func runningBatches(isFailing: Bool, at now: Instant) -> [ClusterProblem] {
    let ended = dispatcher.keeper.tally.endedLately(at: now)
    var unknown = Outcomes(tasks: ended.unknown)
    var failed = Outcomes(tasks: ended.error)
    var isIdle = true
    var found: [ClusterProblem] = []
    for batch in book.running {
      let progress = dispatcher.progress(of: batch)
      if progress.counts.waiting + progress.counts.running > 0 { isIdle = false }
      if progress.counts.waiting > 0 { found += waits(of: batch, progress) }
      // A segment runs for up to a day, and keeps counting failures that were retried or discarded.
      guard progress.counts.failures > 0, book.queues?.hasSettledFailures(of: batch.id) != true else { continue }
      unknown.add(progress.counts.unknown, of: batch)
      failed.add(progress.counts.error, of: batch)
    }
    if unknown.tasks > 0 {
      found.append(outcome(.unknown, unknown, \.unknown, "may or may not have taken effect. Check that at the target"))
    }
    if failed.tasks > 0, isIdle, !isFailing {
      found.append(outcome(.failed, failed, \.error, "failed in recent batches"))
    }
    return found
  }

  private func outcome(_ cause: ProblemCause, _ outcomes: Outcomes, _ count: (TaskCounts) -> Int, _ finding: String)
    -> ClusterProblem
  {
    let batch =
      outcomes.batch
      ?? book.shortList(of: CoordinatorLimits.shownBatches).first {
        $0.outcome.map { count($0.progress.counts) } ?? 0 > 0
      }
    return ClusterProblem(
      cause, .warning, of: ClusterProblem.Subject(batch), tasks: outcomes.tasks,
      message: "\(outcomes.tasks.counted("task")) \(finding); \(Self.errorsCommand(for: batch)) shows the causes")
  }

  private func waits(of batch: BatchRecord, _ progress: BatchProgress) -> [ClusterProblem] {
    let id = batch.id
    let subject = ClusterProblem.Subject(batch)
    var found: [ClusterProblem] = []
    if let tasks = progress.waiting.byName["dns"], tasks > progress.counts.running {
      found.append(
        ClusterProblem(
          .dns, .warning, of: subject, key: id, tasks: tasks,
          message: "\(tasks.counted("task")) waiting for DNS lookups. Check the resolvers of the nodes"))
    }
    if let tasks = progress.waiting.byName["host_down"] {
      found.append(
        ClusterProblem(
          .hostDown, .error, of: subject, key: id, tasks: tasks,
          message: "\(tasks.counted("task")) waiting for a host that is down. `ignareo why \(id.text)` names it"))
    }
    // `QueueProblems` has the pauses of segments.
    guard batch.isPaused, !book.isSegment(id) else { return found }
    return found + [ClusterProblem(pauseOf: [batch], subject, dispatcher)].compactMap(\.self)
  }

  private mutating func silence(running: Int) -> [ClusterProblem] {
    let total = dispatcher.keeper.tally.total
    guard exchange(&results, with: total) == total, running > 0 else { return [] }
    return [
      ClusterProblem(
        .silence, .warning, of: .cluster, tasks: running,
        message: "\(running.counted("task")) running, and none has ended for a minute. `ignareo why ID` shows a "
          + "batch's oldest ones")
    ]
  }
}
