internal import Gossip
internal import Net

extension NodeRoute.Template: RouteTemplate {
  private typealias Operation = RouteOperation

  /// The parameters that identify a coordinator's process.
  private static let sender = ["coordinator", "epoch", "term"]
  /// The parameters of a request for a shard's results also identify that process in gossip.
  private static let reader = sender + ["member", "started", "boot"]

  private static let table = allCases.map(\.declaration)

  var operations: [RouteOperation] { Self.table[rawValue] }

  private var declaration: [Operation] {
    switch self {
    case .tasks: Operation.reads(["state", "limit"]) + [Operation("POST", ["wait"], takesBody: true)]
    case .task: Operation.reads(["wait"]) + [Operation("DELETE")]
    case .socket: [Operation("GET")]
    case .shards:
      Operation.reads(["coordinator"]) + [
        Operation(
          "POST",
          Self.reader
            + ["id", "batch", "messages", "traceparent", "durable_bytes", "history", "store_peer", "begin_within_ms"],
          lists: ["done"], takesBody: true),
        Operation("PATCH", Self.sender, lists: ["durable", "durable_bytes"]),
      ]
    case .shard:
      [
        Operation("GET", Self.reader + ["after"]),
        Operation("DELETE", Self.sender + ["keep", "unbegun"], lists: ["index"]),
      ]
    case .leases: [Operation("POST", Self.sender, takesBody: true)]
    case .claims: [Operation("GET", ["coordinator", "probe"]), Operation("POST", Self.sender + ["revision"])]
    case .code: [Operation("GET"), Operation("PUT", takesBody: true)]
    case .nodes: NodesEndpoint.operations
    case .keys: Operation.reads() + [Operation("POST", takesBody: true)]
    case .drain, .nodeDrain: [Operation("POST")]
    case .taskTypes, .node, .status, .openAPI: Operation.reads()
    case .alive, .ready, .metrics: Operation.reads(nil)
    case .login: LoginPage.operations
    }
  }
}
