import Batch
import Clockwork
import Gossip
import JSON
import Loop
import Messages
import Net

/// Maintains the cluster's list of problems (conditions that need an operator's attention). `GET /problems`, the
/// dashboard's event stream, the metrics and the log all show the result of the latest refresh.
///
/// Guarded by: the loop's thread.
final class ProblemWatch {
  /// The limit on problems in a response to `GET /problems`.
  private static let maxListed = 100
  /// The limit on problems in each frame of the event stream. It is low because a frame is sent every second.
  private static let maxStreamed = 10
  /// The alert rules for Prometheus have the same threshold.
  private static let storageWarningShare = 0.8

  private let dispatcher: Dispatcher
  private let retention: BatchRetention
  private let journal: Journal
  private let nodes: NodeRegistry
  private let log: Log
  private let queues: QueueProblems
  private let schedules: ScheduleHealth
  private var tasks: TaskProblems
  private var limits: LimitNotices
  private var members = MemberProblems()
  private var list = ProblemList()
  /// Whether the coordinator refused batches at the latest refresh.
  private var wasFull = false
  private var refreshDurations = DurationHistogram()
  /// Whether the journal is in PostgreSQL, where a standby can take over.
  var hasDatabase = false

  init(
    queues: QueueProblems, schedules: ScheduleHealth, tasks: TaskProblems, limits: LimitNotices, dispatcher: Dispatcher,
    retention: BatchRetention, journal: Journal, nodes: NodeRegistry, log: Log
  ) {
    self.queues = queues
    self.schedules = schedules
    self.tasks = tasks
    self.limits = limits
    self.dispatcher = dispatcher
    self.retention = retention
    self.journal = journal
    self.nodes = nodes
    self.log = log
  }

  /// Refreshes the list. Call this every few seconds even if no client is reading, because the duration of a problem is
  /// measured across refreshes.
  ///
  /// - Parameter makeReport: returns the current state of the cluster's members. If nil, the previous member problems
  ///   are kept.
  /// - Returns: the report that `makeReport` returned.
  @discardableResult func refresh(at now: Instant, members makeReport: (() -> NodesReport)? = nil) -> NodesReport? {
    let start = MonotonicClock.now
    defer { refreshDurations.record(MonotonicClock.now - start) }
    let report = makeReport?()
    if let report { members = MemberProblems(report, hasDatabase: hasDatabase, at: WallClock.now) }
    let impaired = dispatcher.findings.impairments(in: dispatcher.scheduler)
    let problems = [
      storageProblems(),
      members.all(with: dispatcher.scheduler, impaired: impaired, unreachable: nodes.findings.unreachable),
      queues.all(at: now), schedules.problems, tasks.all(at: now), limits.all(at: now),
    ]
    for problem in list.update(Array(problems.joined()), at: now, WallClock.now) {
      log.warning(
        "problem", ["kind": problem.cause.kind, "subject": problem.subject.text, "message": problem.message])
    }
    return report
  }

  /// `ignareo doctor` fails on full storage, so that problem must agree with what a submission gets at the same time.
  func refreshIfStorageChanged(at now: Instant) { if wasFull != retention.refusesBatches() { refresh(at: now) } }

  private func storageProblems() -> [ClusterProblem] {
    var problems: [ClusterProblem] = []
    if let cause = dispatcher.backpressureReason ?? journal.engine.failure?.text {
      let text = Redactor().text(cause)
      problems.append(
        ClusterProblem(
          .journal, .error, of: .cluster, tasks: dispatcher.taskTotals.waiting,
          message: "nothing new is sent: \(text). Batches continue by themselves when the journal can be written"
        ) { $0.member("text", text) })
    }
    let usage = retention.usage
    wasFull = retention.refusesBatches()
    let share = retention.takenShare
    guard wasFull || share > Self.storageWarningShare else { return problems }
    let limit = retention.limit
    let finding =
      wasFull
      ? "new batches are refused, because running or unread batches and pools use all of --keep"
      : "running or unread batches and pools use \(Int(min(1, share) * 100))% of \(limit.name)"
    let fix =
      wasFull
      ? "Read or cancel a batch, drop an unused pool, or raise --keep"
      : "Close long-lived ones, read finished ones, or \(limit.remedy)"
    let message = finding.adding([fix] + retention.advice)
    problems.append(
      ClusterProblem(
        wasFull ? .storageFull : .storage, wasFull ? .error : .warning, of: .cluster,
        message: message, fields: usage.write))
    return problems
  }

  // MARK: Output

  /// The response body of `GET /problems`.
  var document: [UInt8] {
    let (entries, omitted) = list.worst(Self.maxListed)
    var writer = JSONWriter()
    writer.object {
      $0.array("problems") { write(entries, into: &$0) }
      $0.member("omitted", omitted)
    }
    return writer.bytes
  }

  /// The problems for one frame of the dashboard's event stream.
  var summary: DashboardFrame.Problems {
    let (entries, omitted) = list.worst(Self.maxStreamed)
    var writer = JSONWriter()
    writer.array { write(entries + list.notices, into: &$0) }
    return DashboardFrame.Problems(json: writer.bytes, omitted: omitted)
  }

  private func write(_ entries: [ProblemList.Entry], into array: inout JSONWriter) {
    for entry in entries { entry.problem.write(since: entry.since, into: &array) }
  }

  func write(into metrics: inout MetricsWriter) {
    metrics.gauge("ignareo_problems", "The problems of GET /problems, by kind and severity.") {
      for severity in [ProblemSeverity.error, .warning] {
        for (kind, count) in list.counts(of: severity).sorted(by: { $0.key < $1.key }) {
          $0.sample(count, ["kind": kind, "severity": severity.name])
        }
      }
    }
    metrics.histogram("ignareo_look_duration_seconds", "Time to update the list of problems.") {
      $0.sample(refreshDurations)
    }
  }
}
