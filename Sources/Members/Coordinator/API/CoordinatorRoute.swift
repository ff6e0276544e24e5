import Clockwork

/// The paths of the coordinator's HTTP API.
///
/// A pool is a named collection of input items for tasks. A queue is a long-lived chain of batches that keeps accepting
/// tasks.
enum CoordinatorRoute: Equatable {
  /// The dashboard's HTML page.
  case dashboard
  /// A static file of the dashboard.
  case asset(String)
  /// The event stream that updates the dashboard.
  case clusterEvents
  /// The list of the cluster's current problems.
  case problems
  /// The remote hosts that tasks send requests to.
  case hosts
  case batches
  /// In this case and the following ones, the ID is nil if the path has no valid batch ID. The response is then 404.
  case batch(UUIDv7?)
  case results(UUIDv7?)
  case summary(UUIDv7?)
  case events(UUIDv7?)
  case errors(UUIDv7?)
  /// Creates a batch that reruns failed tasks.
  case retry(UUIDv7?)
  /// Lists the batches that have rerun this batch's tasks.
  case retries(UUIDv7?)
  /// Previews which tasks a retry would rerun.
  case retryable(UUIDv7?)
  /// A batch's recent history, for charts.
  case activity(UUIDv7?)
  /// A self-contained HTML report of a batch.
  case report(UUIDv7?)
  case task(UUIDv7?, index: String)
  /// Adds tasks to a batch, cancels tasks, or searches for a task by its ID.
  case tasks(UUIDv7?)
  /// Stops a batch from accepting more tasks.
  case close(UUIDv7?)
  /// Uploads code for a batch's tasks to run. `hash` is the code's SHA-256.
  case code(UUIDv7?, hash: String)
  case pools
  case pool(String)
  case poolItems(String)
  case poolClose(String)
  case queues
  case queue(String)
  case queueTasks(String)
  case queueResults(String)
  /// Acknowledges the results that a consumer has processed.
  case queueAck(String)
  case queueCursors(String)
  case queueErrors(String)
  case queueRetry(String)
  case queueRetryable(String)
  case schedules
  case schedule(String)
  case nodes
  case node(String)
  case nodeDrain(String)
  /// The gossip encryption keys.
  case keys
  case backup
  /// An operator's order to take the nodes over from another coordinator process.
  case takeover
  case taskTypes
  case status
  case metrics
  case alive
  case ready
  case openAPI
  case login

  /// - Parameter parts: the percent-decoded path segments.
  init?(_ parts: [String]) {
    switch (parts.count, parts.first) {
    case (0, _): self = .dashboard
    case (2, "assets"): self = .asset(parts[1])
    case (1, "events"): self = .clusterEvents
    case (1, "problems"): self = .problems
    case (1, "hosts"): self = .hosts
    case (1, "batches"): self = .batches
    case (2, "batches"): self = .batch(UUIDv7(parts[1]))
    case (3, "batches") where parts[2] == "results": self = .results(UUIDv7(parts[1]))
    case (3, "batches") where parts[2] == "summary": self = .summary(UUIDv7(parts[1]))
    case (3, "batches") where parts[2] == "events": self = .events(UUIDv7(parts[1]))
    case (3, "batches") where parts[2] == "errors": self = .errors(UUIDv7(parts[1]))
    case (3, "batches") where parts[2] == "retry": self = .retry(UUIDv7(parts[1]))
    case (3, "batches") where parts[2] == "retries": self = .retries(UUIDv7(parts[1]))
    case (3, "batches") where parts[2] == "retryable": self = .retryable(UUIDv7(parts[1]))
    case (3, "batches") where parts[2] == "activity": self = .activity(UUIDv7(parts[1]))
    case (3, "batches") where parts[2] == "report": self = .report(UUIDv7(parts[1]))
    case (3, "batches") where parts[2] == "tasks": self = .tasks(UUIDv7(parts[1]))
    case (3, "batches") where parts[2] == "close": self = .close(UUIDv7(parts[1]))
    case (4, "batches") where parts[2] == "tasks": self = .task(UUIDv7(parts[1]), index: parts[3])
    case (4, "batches") where parts[2] == "code": self = .code(UUIDv7(parts[1]), hash: parts[3])
    case (1, "pools"): self = .pools
    case (2, "pools"): self = .pool(parts[1])
    case (3, "pools") where parts[2] == "items": self = .poolItems(parts[1])
    case (3, "pools") where parts[2] == "close": self = .poolClose(parts[1])
    case (1, "queues"): self = .queues
    case (2, "queues"): self = .queue(parts[1])
    case (3, "queues") where parts[2] == "tasks": self = .queueTasks(parts[1])
    case (3, "queues") where parts[2] == "results": self = .queueResults(parts[1])
    case (3, "queues") where parts[2] == "ack": self = .queueAck(parts[1])
    case (3, "queues") where parts[2] == "cursors": self = .queueCursors(parts[1])
    case (3, "queues") where parts[2] == "errors": self = .queueErrors(parts[1])
    case (3, "queues") where parts[2] == "retry": self = .queueRetry(parts[1])
    case (3, "queues") where parts[2] == "retryable": self = .queueRetryable(parts[1])
    case (1, "schedules"): self = .schedules
    case (2, "schedules"): self = .schedule(parts[1])
    case (1, "nodes"): self = .nodes
    case (2, "nodes"): self = .node(parts[1])
    case (3, "nodes") where parts[2] == "drain": self = .nodeDrain(parts[1])
    case (1, "keys"): self = .keys
    case (1, "backup"): self = .backup
    case (1, "takeover"): self = .takeover
    case (1, "task-types"): self = .taskTypes
    case (1, "status"): self = .status
    case (1, "metrics"): self = .metrics
    case (1, "healthz"): self = .alive
    case (1, "readyz"): self = .ready
    case (1, "openapi.json"): self = .openAPI
    case (1, "login"): self = .login
    default: return nil
    }
  }

  /// The ID of the batch that the route refers to, if any.
  var batch: UUIDv7? {
    switch self {
    case .batch(let id), .results(let id), .summary(let id), .events(let id), .task(let id, _), .tasks(let id),
      .close(let id), .errors(let id), .retry(let id), .retryable(let id), .activity(let id), .report(let id),
      .code(let id, _):
      id
    default: nil
    }
  }

  var template: Template {
    switch self {
    case .dashboard: .dashboard
    case .asset: .asset
    case .clusterEvents: .clusterEvents
    case .problems: .problems
    case .hosts: .hosts
    case .activity: .activity
    case .report: .report
    case .batches: .batches
    case .batch: .batch
    case .results: .results
    case .summary: .summary
    case .events: .events
    case .errors: .errors
    case .retry: .retry
    case .retries: .retries
    case .retryable: .retryable
    case .task: .task
    case .tasks: .tasks
    case .close: .close
    case .code: .code
    case .pools: .pools
    case .pool: .pool
    case .poolItems: .poolItems
    case .poolClose: .poolClose
    case .queues: .queues
    case .queue: .queue
    case .queueTasks: .queueTasks
    case .queueResults: .queueResults
    case .queueAck: .queueAck
    case .queueCursors: .queueCursors
    case .queueErrors: .queueErrors
    case .queueRetry: .queueRetry
    case .queueRetryable: .queueRetryable
    case .schedules: .schedules
    case .schedule: .schedule
    case .nodes: .nodes
    case .node: .node
    case .nodeDrain: .nodeDrain
    case .keys: .keys
    case .backup: .backup
    case .takeover: .takeover
    case .taskTypes: .taskTypes
    case .status: .status
    case .metrics: .metrics
    case .alive: .alive
    case .ready: .ready
    case .openAPI: .openAPI
    case .login: .login
    }
  }

  /// A route without its path parameters, as `/openapi.json` describes it.
  enum Template: Int, CaseIterable {
    case dashboard, asset, clusterEvents, problems, hosts, activity, report, code, retries, retryable
    case batches, batch, tasks, close, results, summary, errors, retry, events, task, pools, pool, poolItems, poolClose
    case queues, queue, queueTasks, queueResults, queueAck, queueCursors, queueErrors, queueRetry, queueRetryable
    case schedules, schedule
    case nodes, node, nodeDrain, keys, backup, takeover, taskTypes, status, metrics, alive, ready, openAPI, login

    var path: String {
      switch self {
      case .dashboard: "/"
      case .asset: "/assets/{name}"
      case .clusterEvents: "/events"
      case .problems: "/problems"
      case .hosts: "/hosts"
      case .activity: "/batches/{id}/activity"
      case .report: "/batches/{id}/report"
      case .batches: "/batches"
      case .batch: "/batches/{id}"
      case .results: "/batches/{id}/results"
      case .summary: "/batches/{id}/summary"
      case .errors: "/batches/{id}/errors"
      case .retry: "/batches/{id}/retry"
      case .retries: "/batches/{id}/retries"
      case .retryable: "/batches/{id}/retryable"
      case .events: "/batches/{id}/events"
      case .task: "/batches/{id}/tasks/{index}"
      case .tasks: "/batches/{id}/tasks"
      case .close: "/batches/{id}/close"
      case .code: "/batches/{id}/code/{hash}"
      case .pools: "/pools"
      case .pool: "/pools/{name}"
      case .poolItems: "/pools/{name}/items"
      case .poolClose: "/pools/{name}/close"
      case .queues: "/queues"
      case .queue: "/queues/{name}"
      case .queueTasks: "/queues/{name}/tasks"
      case .queueResults: "/queues/{name}/results"
      case .queueAck: "/queues/{name}/ack"
      case .queueCursors: "/queues/{name}/cursors"
      case .queueErrors: "/queues/{name}/errors"
      case .queueRetry: "/queues/{name}/retry"
      case .queueRetryable: "/queues/{name}/retryable"
      case .schedules: "/schedules"
      case .schedule: "/schedules/{name}"
      case .nodes: "/nodes"
      case .node: "/nodes/{name}"
      case .nodeDrain: "/nodes/{name}/drain"
      case .keys: "/keys"
      case .backup: "/backup"
      case .takeover: "/takeover"
      case .taskTypes: "/task-types"
      case .status: "/status"
      case .metrics: "/metrics"
      case .alive: "/healthz"
      case .ready: "/readyz"
      case .openAPI: "/openapi.json"
      case .login: "/login"
      }
    }
  }
}
