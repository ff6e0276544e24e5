/// The causes of the problems that `GET /problems` lists. Among problems of the same severity, an earlier case ranks
/// first.
enum ProblemCause: Int, CaseIterable {
  /// The journal cannot be written or has reached `--keep`, or a certificate has expired.
  case journal, storageFull, expiredCertificate
  /// An ejected node gets no tasks, because it cannot connect to targets that its peers can reach. An impaired node has
  /// an error.
  case deadNode, unreachableNode, ejectedNode, impairedNode
  /// Tasks are blocked or failing. `taskType` and `tags` mean that no node has the required type or tags. `errors` and
  /// `retries` mean that tasks or attempts fail at a high rate.
  case queueFull, taskType, tags, errors, retries, hostDown
  /// A suspect node may be dead, a slow node's event loop lags, and a degraded node has a warning.
  case suspectNode, slowNode, degradedNode
  /// - `deadLetters`: a queue is dropping its stored failed tasks, or soon will.
  /// - `blockedSchedule`, `failedRun`: a schedule cannot start a run, or its latest run had failures.
  /// - `silence`: tasks are running, but none ends.
  /// - `unknown`, `failed`: recent batches have tasks with an unknown outcome, or with an error.
  case storage, noStandby, deadLetters, blockedSchedule, failedRun, paused, dns, silence, unknown, expiringCertificate,
    failed
  /// A rate or concurrency limit holds tasks back.
  case limit

  /// The `kind` field in the API, and the `kind` label of the metric.
  var kind: String {
    switch self {
    case .journal: "journal"
    case .expiredCertificate, .expiringCertificate: "certificate"
    case .deadNode, .unreachableNode, .ejectedNode, .impairedNode, .suspectNode, .slowNode, .degradedNode: "node"
    case .queueFull: "queue_full"
    case .taskType: "task_type"
    case .tags: "where"
    case .errors: "errors"
    case .retries: "retries"
    case .hostDown: "host_down"
    case .storage: "storage"
    case .storageFull: "storage_full"
    case .noStandby: "no_standby"
    case .deadLetters: "dead_letters"
    case .blockedSchedule, .failedRun: "schedule"
    case .paused: "paused"
    case .dns: "dns"
    case .silence: "silent"
    case .unknown: "unknown"
    case .failed: "failed"
    case .limit: "limit"
    }
  }

  /// How long a problem must last before it is listed.
  var minDuration: Duration {
    switch self {
    case .limit: .seconds(10)
    case .dns: .seconds(2)
    // After a restart, a tick that is due waits for the first node.
    case .blockedSchedule: .seconds(3)
    case .silence: .seconds(60)
    default: .zero
    }
  }

  /// How long a warning may last without progress before it becomes an error; nil if it never does. Brief backpressure
  /// is normal.
  var escalationDelay: Duration? { self == .queueFull ? .seconds(60) : nil }

  /// Whether the start of such a problem is logged. The other causes have their own log events, or appear in task
  /// results.
  var isLogged: Bool { [.queueFull, .paused, .deadLetters, .noStandby, .blockedSchedule].contains(self) }
}

enum ProblemSeverity: Comparable {
  /// The result of a user's own setting, such as a rate limit. Only the dashboard and `ignareo top` show it.
  case info
  case warning, error

  var name: String {
    switch self {
    case .info: "info"
    case .warning: "warning"
    case .error: "error"
    }
  }
}
