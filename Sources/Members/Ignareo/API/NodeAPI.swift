internal import Clockwork
internal import Gossip
package import HTTP
internal import JSON
internal import Messages
package import Net

/// A node's HTTP API. Routes each request to the endpoint that handles it.
///
/// Guarded by: the thread of event loop 0, on which the server calls this handler.
package final class NodeAPI: HTTPHandler, @unchecked Sendable {
  /// Callbacks into the enclosing process, for the routes that the API cannot serve by itself.
  package struct ProcessHooks {
    let status: () -> [UInt8]
    let metrics: (inout MetricsWriter) -> Void
    let nodes: (HTTPExchange) -> Void
    let node: (HTTPExchange, _ name: String) -> Void
    let nodeDrain: (HTTPExchange, _ name: String) -> Void
    let keys: (HTTPExchange) -> Void
    let unreadyReason: () -> String?
    let drain: () -> Void

    /// - Parameters:
    ///   - status: returns the body of `GET /status`.
    ///   - metrics: writes the body of `GET /metrics`.
    ///   - nodes: handles `GET /nodes`.
    ///   - node: handles `GET /nodes/{name}`.
    ///   - nodeDrain: handles `POST /nodes/{name}/drain`.
    ///   - keys: handles `/keys`, which manages the gossip encryption keys.
    ///   - unreadyReason: returns the reason why this running node must not get work, or nil if it is ready.
    ///   - drain: starts a graceful shutdown, as SIGTERM does.
    package init(
      status: @escaping () -> [UInt8], metrics: @escaping (inout MetricsWriter) -> Void,
      nodes: @escaping (HTTPExchange) -> Void, node: @escaping (HTTPExchange, _ name: String) -> Void,
      nodeDrain: @escaping (HTTPExchange, _ name: String) -> Void, keys: @escaping (HTTPExchange) -> Void,
      unreadyReason: @escaping () -> String? = { nil }, drain: @escaping () -> Void
    ) {
      self.status = status
      self.metrics = metrics
      self.nodes = nodes
      self.node = node
      self.nodeDrain = nodeDrain
      self.keys = keys
      self.unreadyReason = unreadyReason
      self.drain = drain
    }
  }

  private let pool: TaskPool
  private let tasks: TaskEndpoints
  private let sockets: SocketEndpoint
  let shards: ShardEndpoints
  /// The shared memory budget for result values that are buffered for WebSocket and `?wait=` clients.
  private let valueBudget: WaitingValues
  /// The body of `GET /openapi.json`. It is built on first use to speed up startup.
  private lazy var openAPIDocument = NodeDescription.json(of: pool.types)
  /// Nil until the node has joined the cluster.
  private var hooks: ProcessHooks?

  init(pool: TaskPool, shards bounds: ShardRegistry.Bounds, load: @escaping () -> NodeLoad) {
    self.pool = pool
    valueBudget = WaitingValues(limit: pool.maxWaitingBytes)
    tasks = TaskEndpoints(pool: pool, valueBudget: valueBudget)
    sockets = SocketEndpoint(pool: pool, resultBacklog: valueBudget)
    shards = ShardEndpoints(pool: pool, bounds: bounds, load: load)
  }

  package var routes: [String] { NodeRoute.Template.allCases.map(\.path) }

  package func handle(_ exchange: HTTPExchange) {
    let request = exchange.request
    guard let route = NodeRoute(request.pathSegments) else { return exchange.respond(.notFound(request.path)) }
    exchange.routeIndex = route.template.rawValue
    exchange.outlastsHalfClose = !route.template.isForCoordinators
    // Checked first, because a coordinator of another release may send parameters that this one would refuse.
    if route == .shards, request.method == "POST", let problem = Problem(protocolOf: request.query) {
      return exchange.respond(problem)
    }
    route.template.operation(for: exchange)?.check(exchange) { [self] in dispatch(exchange, route) }
  }

  package func role(for request: HTTPRequestHead) -> AccessRole? {
    guard let route = NodeRoute(request.pathSegments) else { return .read }
    return route.template.role(isSafe: request.isSafe)
  }

  /// Enables all routes, once the node has joined the cluster. Until then, only `/healthz` is served.
  package func serve(_ hooks: ProcessHooks) { self.hooks = hooks }

  /// The node's service calls this once per second.
  package func tick() { shards.tick() }

  /// Aborts every shard. No further results are sent.
  package func abandonShards() { shards.abandonAll() }

  /// The number of coordinators that have unfinished shards on this node.
  var coordinatorCount: Int { shards.coordinatorCount }

  /// The ID of this process's record of accepted shards (`ShardHistory`). It is reported with the node's load, so that
  /// coordinators can address a shard to this process and not to a restarted one.
  var shardHistoryID: UInt64 { shards.historyID }

  /// Releases the node's leases (its exclusive rights to start tasks under cluster-wide rate limits) and ends all task
  /// submission streams. Closes each WebSocket once its pending messages are sent.
  package func drain() {
    shards.releaseLeases()
    tasks.endStreams()
    sockets.closeAllGracefully()
  }

  func write(into metrics: inout MetricsWriter) {
    shards.write(into: &metrics)
    metrics.gauge("ignareo_sockets", "Open WebSocket connections at /socket.", sockets.count)
    metrics.counter("ignareo_sockets_opened_total", "WebSocket connections opened at /socket.", sockets.opened)
    metrics.gauge(
      "ignareo_sockets_waiting_bytes", "Size of values buffered for WebSocket clients.", sockets.waitingBytes)
    metrics.gauge(
      "ignareo_task_values_waiting_bytes", "Size of values buffered for WebSocket and ?wait= clients.",
      valueBudget.bytes)
  }

  private func dispatch(_ exchange: HTTPExchange, _ route: NodeRoute) {
    guard let hooks else {
      guard route == .alive else { return exchange.respond(.starting) }
      return exchange.respond(json: Self.alive)
    }
    switch (route, exchange.request.method) {
    case (.tasks, "POST"): tasks.post(exchange)
    case (.tasks, _): tasks.list(exchange)
    case (.task(let id), "DELETE"): tasks.cancel(id, exchange)
    case (.task(let id), _): tasks.show(id, exchange)
    case (.taskTypes, _): exchange.respond(json: pool.types.json)
    case (.socket, _): sockets.open(exchange)
    case (.shards, "POST"): shards.accept(exchange)
    case (.shards, "PATCH"): shards.handleReceipt(exchange)
    case (.shards, _): shards.list(exchange)
    case (.shard(let id), "DELETE"): shards.cancel(id, exchange)
    case (.shard(let id), _): shards.attach(id, exchange)
    case (.leases, _): shards.pollLeases(exchange)
    case (.claims, "POST"): shards.claims.claim(exchange)
    case (.claims, _): shards.inspectClaim(exchange)
    case (.code(let hash), _): CodeEndpoint(store: pool.types.python?.store, log: pool.log).handle(exchange, hash: hash)
    case (.nodes, _): hooks.nodes(exchange)
    case (.node(let name), _): hooks.node(exchange, name)
    case (.nodeDrain(let name), _): hooks.nodeDrain(exchange, name)
    case (.keys, _): hooks.keys(exchange)
    case (.status, _): exchange.respond(json: hooks.status())
    case (.alive, _): exchange.respond(json: Self.alive)
    case (.ready, _): respondToReadinessCheck(exchange, hooks.unreadyReason())
    case (.metrics, _): exchange.respondMetrics(hooks.metrics)
    case (.openAPI, _): exchange.respond(json: openAPIDocument)
    case (.login, _): LoginPage.handle(exchange)
    case (.drain, _):
      pool.log.audit(.drain, "self", by: exchange)
      hooks.drain()
      exchange.respond(status: 202, json: Array(#"{"status":"draining"}"#.utf8))
    }
  }

  private static let alive = Array(#"{"status":"alive"}"#.utf8)

  /// - Parameter problem: why the node is not ready, or nil if it is. The only cause is that another member has taken
  ///   the node's name.
  private func respondToReadinessCheck(_ exchange: HTTPExchange, _ problem: String?) {
    guard !pool.isDraining else { return exchange.respond(Problem(PoolRefusal.draining)) }
    if let problem { return exchange.respond(.nameTaken(problem)) }
    exchange.respond(json: Array(#"{"status":"ready"}"#.utf8))
  }
}

extension Problem {
  fileprivate static let starting = Problem(
    status: 503, code: "starting", title: "The node is starting", detail: "It has not joined its cluster yet.",
    retryAfter: 1)

  /// The refusal of a shard with another protocol number; nil if the number is this node's. It is a 503, so that the
  /// coordinator keeps the tasks queued. To a coordinator, a 409 means that it was replaced.
  fileprivate init?(protocolOf query: Query) {
    let number = query[MessageVersion.name].flatMap { Int($0) }
    guard number != MessageVersion.current else { return nil }
    self.init(
      status: 503, code: "incompatible", title: "The coordinator has another protocol",
      detail: MessageVersion.mismatch(with: "The coordinator", release: nil, number: number, as: "node") + ".",
      retryAfter: 5)
  }

  init(_ refusal: PoolRefusal) {
    self.init(
      status: 503, code: refusal == .draining ? "draining" : "full",
      title: refusal == .draining ? "The node is draining" : "The node is full", detail: refusal.text,
      retryAfter: refusal.retryAfterSeconds)
  }
}

extension TaskTypes {
  /// `GET /task-types`.
  var json: [UInt8] {
    var writer = JSONWriter()
    writer.object { object in
      object.array("task_types") { array in
        for type in sortedTypes {
          array.object {
            $0.member("name", type.name)
            $0.member("summary", type.summary)
            $0.member("timeout_s", type.timeout.inSeconds)
            $0.member("arguments", type.schema)
          }
        }
      }
    }
    return writer.bytes
  }
}
