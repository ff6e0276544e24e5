/// The routes of a node's HTTP API.
enum NodeRoute: Equatable {
  case tasks
  case task(String)
  case taskTypes
  case socket
  case shards
  case shard(String)
  /// A coordinator's long poll about leases, which let one node at a time start the tasks under a cluster-wide rate
  /// limit.
  case leases
  /// Reads or changes which process holds a coordinator's identity, as after a failover.
  case claims
  /// Uploaded task code, addressed by its hash.
  case code(String)
  case nodes
  case node(String)
  case nodeDrain(String)
  /// Manages the gossip encryption keys.
  case keys
  case status
  case drain
  case alive
  case ready
  case metrics
  case openAPI
  case login

  /// - Parameter parts: the percent-decoded path segments.
  init?(_ parts: [String]) {
    switch (parts.count, parts.first) {
    case (1, "tasks"): self = .tasks
    case (2, "tasks"): self = .task(parts[1])
    case (1, "task-types"): self = .taskTypes
    case (1, "socket"): self = .socket
    case (1, "shards"): self = .shards
    case (2, "shards"): self = .shard(parts[1])
    case (1, "leases"): self = .leases
    case (1, "claims"): self = .claims
    case (2, "code"): self = .code(parts[1])
    case (1, "nodes"): self = .nodes
    case (2, "nodes"): self = .node(parts[1])
    case (3, "nodes") where parts[2] == "drain": self = .nodeDrain(parts[1])
    case (1, "keys"): self = .keys
    case (1, "status"): self = .status
    case (1, "drain"): self = .drain
    case (1, "healthz"): self = .alive
    case (1, "readyz"): self = .ready
    case (1, "metrics"): self = .metrics
    case (1, "openapi.json"): self = .openAPI
    case (1, "login"): self = .login
    default: return nil
    }
  }

  var template: Template {
    switch self {
    case .tasks: .tasks
    case .task: .task
    case .taskTypes: .taskTypes
    case .socket: .socket
    case .shards: .shards
    case .shard: .shard
    case .leases: .leases
    case .claims: .claims
    case .code: .code
    case .nodes: .nodes
    case .node: .node
    case .nodeDrain: .nodeDrain
    case .keys: .keys
    case .status: .status
    case .drain: .drain
    case .alive: .alive
    case .ready: .ready
    case .metrics: .metrics
    case .openAPI: .openAPI
    case .login: .login
    }
  }

  /// A route without its path parameters. Response metrics are labeled by template, and `/openapi.json` describes each
  /// template.
  enum Template: Int, CaseIterable {
    case tasks, task, taskTypes, socket, shards, shard, leases, claims, code, nodes, node, nodeDrain, keys
    case status, drain, alive, ready, metrics, openAPI, login

    var isForCoordinators: Bool { self == .shards || self == .shard || self == .leases || self == .claims }

    var path: String {
      switch self {
      case .tasks: "/tasks"
      case .task: "/tasks/{id}"
      case .taskTypes: "/task-types"
      case .socket: "/socket"
      case .shards: "/shards"
      case .shard: "/shards/{id}"
      case .leases: "/leases"
      case .claims: "/claims"
      case .code: "/code/{hash}"
      case .nodes: "/nodes"
      case .node: "/nodes/{name}"
      case .nodeDrain: "/nodes/{name}/drain"
      case .keys: "/keys"
      case .status: "/status"
      case .drain: "/drain"
      case .alive: "/healthz"
      case .ready: "/readyz"
      case .metrics: "/metrics"
      case .openAPI: "/openapi.json"
      case .login: "/login"
      }
    }
  }
}
