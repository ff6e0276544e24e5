import Gossip
import Net

extension CoordinatorRoute.Template: RouteTemplate {
  private typealias Operation = RouteOperation

  private static let table = allCases.map(\.declaration)

  var operations: [RouteOperation] { Self.table[rawValue] }

  private var declaration: [Operation] {
    let page = ["limit", "after"]
    let filters = RetryChoice.filters
    return switch self {
    case .batches:
      Operation.reads(page + ["state", "segments", "unread", "idempotency_key"]) + [Self.submission("POST", .batch)]
    case .batch: Operation.reads() + [Operation("PATCH", takesBody: true), Operation("DELETE", ["purge"])]
    case .results: Operation.reads(["after", "follow", "order", "from", "heartbeat", "format"], lists: ["status"])
    case .summary: Operation.reads(["by"])
    case .retry: [Self.submission("POST", .retry, RetryChoice.parameters + ["listed", "safe"], lists: filters)]
    case .retries: Operation.reads(["after"])
    case .retryable: Operation.reads(RetryChoice.parameters, lists: filters)
    case .task: Operation.reads() + [Operation("DELETE", ["if"])]
    case .tasks:
      Operation.reads(["id", "after"])
        + [Self.submission("POST", .addition), Operation("DELETE", ["if"], lists: ["index"])]
    case .code: [Operation("PUT", takesBody: true)]
    case .pool: Operation.reads() + [Operation("DELETE")]
    case .poolItems: [Self.submission("POST", .items)]
    case .queue:
      Operation.reads()
        + [Self.submission("PUT", .queue, ["hold"]), Operation("PATCH", takesBody: true), Operation("DELETE")]
    case .queueTasks: [Self.submission("POST", .addition), Operation("DELETE")]
    case .queueResults: Operation.reads(["after", "wait"])
    case .queueAck: [Operation("POST", takesBody: true)]
    case .queueCursors: [Operation("DELETE", ["name"])]
    case .queueErrors: Operation.reads() + [Operation("DELETE", lists: filters)]
    case .queueRetry: [Operation("POST", ["safe"], lists: filters)]
    case .queueRetryable: Operation.reads(lists: filters)
    case .schedule:
      Operation.reads() + [Operation("PUT", takesBody: true), Operation("PATCH", takesBody: true), Operation("DELETE")]
    case .nodes: NodesEndpoint.operations
    case .keys: Operation.reads() + [Operation("POST", takesBody: true)]
    case .takeover: [Operation("POST", ["reuse_items"])]
    case .close, .poolClose, .nodeDrain: [Operation("POST")]
    case .hosts, .pools, .queues: Operation.reads(page)
    case .clusterEvents, .problems, .activity, .report, .errors, .events, .schedules, .node, .backup, .taskTypes,
      .status,
      .openAPI:
      Operation.reads()
    case .dashboard, .asset, .alive, .ready, .metrics: Operation.reads(nil)
    case .login: LoginPage.operations
    }
  }

  /// An operation that takes `BatchOptions`, and `others` as well.
  private static func submission(
    _ method: String, _ request: BatchOptions.Request, _ others: [String] = [], lists: [String] = []
  ) -> Operation {
    Operation(method, BatchOptions.names(inQueryOf: request) + others, lists: lists, takesBody: true)
  }
}
