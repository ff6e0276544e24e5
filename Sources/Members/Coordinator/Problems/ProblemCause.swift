/// The causes of a cluster's problems. Among problems of one severity, an earlier case ranks first.
enum ProblemCause: Int, CaseIterable {
  case journal, expiredCertificate
  case deadNode, unreachableNode, ejectedNode, impairedNode
  case queueFull, taskType, tags, errors, retries, hostDown
  case suspectNode, slowNode, degradedNode
  case storage, noStandby, deadLetters, paused, dns, silence, unknown, expiringCertificate, failed
  case limit

  /// The `kind` in the API and the metric.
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
    case .noStandby: "no_standby"
    case .deadLetters: "dead_letters"
    case .paused: "paused"
    case .dns: "dns"
    case .silence: "silent"
    case .unknown: "unknown"
    case .failed: "failed"
    case .limit: "limit"
    }
  }

  /// How long it must last to be listed.
  var patience: Duration {
    switch self {
    case .limit: .seconds(10)
    case .dns: .seconds(2)
    case .silence: .seconds(60)
    default: .zero
    }
  }

  /// After so long without progress, a warning becomes an error. Brief backpressure is normal.
  var escalation: Duration? { self == .queueFull ? .seconds(60) : nil }

  /// Whether its beginning is logged. The other causes have log events of their own, or are in the tasks' results.
  var isLogged: Bool { [.queueFull, .paused, .deadLetters, .noStandby].contains(self) }
}

enum ProblemSeverity: Comparable {
  /// A user has asked for it, so only the dashboard and `top` show it.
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
