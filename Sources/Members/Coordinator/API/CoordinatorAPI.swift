import Batch
import Clockwork
import Gossip
import HTTP
import JSON
import Loop
import Messages
import Net

/// The coordinator's HTTP API. It checks each request and routes it to its endpoint.
///
/// A pool is a named collection of input items for tasks. A queue is a long-lived chain of batches, called segments.
/// `Fencing` ensures that only one coordinator process uses the nodes at a time.
///
/// Guarded by: the loop's thread, on which the server calls it.
final class CoordinatorAPI: HTTPHandler, @unchecked Sendable {
  /// Callbacks through which the API reaches the rest of the process, such as cluster membership and metrics.
  struct Environment {
    /// The body of `GET /status`.
    let status: () -> [UInt8]
    /// Writes the body of `GET /metrics`.
    let metrics: (inout MetricsWriter) -> Void
    /// Handles `/nodes`. The next closure handles `/nodes/{name}`.
    let nodes: (HTTPExchange) -> Void
    let node: (HTTPExchange, _ name: String) -> Void
    /// Handles `/keys`, which manages the gossip encryption keys.
    let keys: (HTTPExchange) -> Void
    let taskTypes: (HTTPExchange) -> Void
    var nodeDrain: (HTTPExchange, _ name: String) -> Void = { exchange, _ in exchange.respond(.starting) }
    /// Returns the cluster's current members.
    var nodesReport: () -> NodesReport = { NodesReport(members: [], loads: [:]) }
    /// Returns the reason that the coordinator should get no requests, or nil if it is ready.
    var readinessProblem: () -> Problem? = { nil }
    /// Whether the journal is in PostgreSQL.
    var hasDatabase = false
    /// The `journal_id` of `GET /status`, which the coordinator shares with its standbys.
    var journalID: String?
  }

  let endpoints: Endpoints
  private let registry: BatchRegistry
  private let journal: Journal
  private let pools: PoolRegistry
  private let fencing: Fencing
  private let renderer: BatchRenderer
  private let log: Log
  /// The body of `GET /openapi.json`. It is built on first use to keep startup fast.
  private lazy var openAPIDocument = CoordinatorDescription.json()
  /// Nil until the coordinator has joined the cluster.
  private var environment: Environment?
  private(set) var isDraining = false

  init(
    _ endpoints: Endpoints, registry: BatchRegistry, journal: Journal, pools: PoolRegistry, fencing: Fencing,
    renderer: BatchRenderer,
    log: Log
  ) {
    self.endpoints = endpoints
    self.registry = registry
    self.journal = journal
    self.pools = pools
    self.fencing = fencing
    self.renderer = renderer
    self.log = log
  }

  /// Starts serving all routes. Until this call, only `/healthz` succeeds, and the other routes respond with 503.
  func serve(_ environment: Environment) {
    self.environment = environment
    endpoints.dashboard.begin(environment)
  }

  /// Breaks a reference cycle: `environment` retains the coordinator service, which retains this API.
  func close() { environment = nil }

  /// Called when the journal starts failing or recovers.
  func journalChanged() {
    if let failure = journal.engine.failure { journal.writer.refusePending(failure) }
    pools.journalChanged()
    endpoints.backups.journalChanged()
  }

  /// Starts rejecting new batches, in preparation for shutdown.
  func drain() {
    isDraining = true
    pools.drain()
  }

  /// The role that the request needs, or nil if it needs no credentials. A request is safe if its method is read-only.
  func role(for request: HTTPRequestHead) -> AccessRole? {
    guard let route = CoordinatorRoute(request.pathSegments) else { return .read }
    return route.template.role(isSafe: request.isSafe)
  }

  /// Ensures that a caller with only the `submit` role changes only its own batches.
  private func checkOwner(_ exchange: HTTPExchange, _ route: CoordinatorRoute) throws(Problem) {
    guard let caller = exchange.caller, caller.role < .operate, !exchange.request.isSafe, let id = route.batch else {
      return
    }
    guard let batch = registry[id] else {
      // The batch is on disk but could not be loaded, so its owner is unknown.
      if registry.isEvicted(id) { throw .forbidden(caller, requiring: .operate) }
      return
    }
    if batch.manifest.owner != caller.name { throw .notOwner("batch", caller) }
  }

  /// Rejects the request if `fencing` says that this coordinator is not in charge of the nodes. The coordinator then
  /// reports that it is not ready, and its batches and pools are read-only.
  private func checkFencing(_ exchange: HTTPExchange, _ route: CoordinatorRoute) throws(Problem) {
    guard let refusal = fencing.refusal else { return }
    switch (route, fencing.standing) {
    case (.ready, _): throw refusal
    case (.login, _), (.keys, _), (.nodeDrain, _): break
    // Stale means that a node has seen newer data than this coordinator has. An operator can then still take over, or
    // change or cancel batches, queues and schedules.
    case (.takeover, .stale), (.batch, .stale): break
    case (.queue, .stale) where exchange.request.method != "PUT": break
    case (.schedule, .stale) where exchange.request.method != "PUT": break
    default: if !exchange.request.isSafe { throw refusal }
    }
  }

  /// Rejects the header with secrets where a caller could expect it to take effect, but it would not.
  private func checkSecretsHeader(_ exchange: HTTPExchange, _ route: CoordinatorRoute) throws(Problem) {
    guard exchange.request.headers.contains(Secrets.header) else { return }
    switch (route, exchange.request.method) {
    case (_, "PATCH"), (.schedule, "PUT"):
      throw .badRequest("The header \(Secrets.header) does not apply here; send `secrets` in the body.")
    case (.poolItems, _):
      throw .badRequest("Items have no secrets; send \(Secrets.header) with the batch that takes them.")
    default: break
    }
  }

  func accepts(redirectMark: String) -> Bool { redirectMark == environment?.journalID }

  func handle(_ exchange: HTTPExchange) {
    let request = exchange.request
    exchange.outlastsHalfClose = true
    guard let route = CoordinatorRoute(request.pathSegments) else { return exchange.respond(.notFound(request.path)) }
    guard let operation = route.template.operation(for: exchange) else { return }
    guard let environment else {
      guard route == .alive else { return exchange.respond(.starting) }
      return exchange.respond(json: Self.alive)
    }
    if DashboardPage.shouldServe(at: route, by: exchange) { return DashboardPage.respond(to: exchange) }
    operation.check(exchange) { [self] in loadBatch(exchange, route, environment) }
  }

  /// Serves the request once its batch is in memory. An ended batch may have been evicted to disk.
  private func loadBatch(_ exchange: HTTPExchange, _ route: CoordinatorRoute, _ environment: Environment) {
    guard let id = route.batch, registry.isEvicted(id) else { return serve(exchange, route, environment) }
    registry.find(id) { [self] batch in
      // An unreadable batch can still be deleted.
      if batch == nil, registry.isEvicted(id), exchange.request.method != "DELETE" {
        exchange.respond(.unreadable)
      } else {
        serve(exchange, route, environment)
      }
    }
  }

  /// Runs the checks that need the request's batch in memory, and then calls the endpoint.
  private func serve(_ exchange: HTTPExchange, _ route: CoordinatorRoute, _ environment: Environment) {
    do throws(Problem) {
      try checkOwner(exchange, route)
      try checkFencing(exchange, route)
      try checkSecretsHeader(exchange, route)
      // Reject batch requests that would interfere with the queue that the batch belongs to.
      try endpoints.queues.checkSegment(route, method: exchange.request.method)
      if !exchange.request.isSafe, let name = route.batch.flatMap({ registry.definitions[$0]?.name }) {
        throw ScheduleProblem.definitionInUse(of: name)
      }
      try dispatch(exchange, route, environment)
    } catch { exchange.respond(error) }
  }

  private func dispatch(
    _ exchange: HTTPExchange, _ route: CoordinatorRoute, _ environment: Environment
  ) throws(Problem) {
    switch (route, exchange.request.method) {
    case (.batches, "POST"):
      guard !isDraining else { throw .draining }
      try endpoints.submissions.submit(exchange)
    case (.batches, _):
      guard let key = RequestQuery(exchange)["idempotency_key"] else { return try endpoints.batches.list(exchange) }
      try endpoints.submissions.lookUp(key: key, exchange)
    case (.batch(let id), "DELETE"): try endpoints.batches.delete(id, exchange)
    case (.batch(let id), "PATCH"): try endpoints.changes.change(find(id, exchange), exchange)
    case (.batch(let id), _): try endpoints.batches.show(id, exchange)
    case (.results(let id), _): try endpoints.results.list(find(id, exchange), exchange)
    case (.summary(let id), _): try endpoints.results.summarize(find(id, exchange), exchange)
    case (.errors(let id), _): try endpoints.results.listErrors(find(id, exchange), exchange)
    case (.retry(let id), _):
      guard !isDraining else { throw .draining }
      try endpoints.submissions.retry(find(id, exchange), exchange)
    case (.retries(let id), _): try endpoints.retries.list(of: id, exchange)
    case (.retryable(let id), _): try endpoints.retries.preview(find(id, exchange), exchange)
    case (.clusterEvents, _): endpoints.dashboard.add(exchange)
    case (.problems, _):
      endpoints.problems.refreshIfStorageChanged(at: exchange.loop.now)
      exchange.respond(json: endpoints.problems.document)
    case (.hosts, _): try endpoints.hosts.list(exchange)
    case (.activity(let id), _): endpoints.reports.showActivity(try find(id, exchange), exchange)
    case (.report(let id), _): endpoints.reports.report(try find(id, exchange), exchange)
    case (.dashboard, _): DashboardPage.respond(to: exchange)
    case (.asset(let name), _): try DashboardPage.respond(to: exchange, asset: name)
    case (.events(let id), _): EventStream.start(try find(id, exchange), renderer, exchange)
    case (.task(let id, let index), "DELETE"):
      let batch = try find(id, exchange)
      try endpoints.cancellations.cancel(endpoints.batches.index(index, in: batch, exchange), of: batch, exchange)
    case (.task(let id, let index), _): try endpoints.batches.showTask(id, index: index, exchange)
    case (.tasks(let id), "DELETE"): try endpoints.cancellations.cancelMany(of: find(id, exchange), exchange)
    case (.code(let id, let hash), _):
      guard !isDraining else { throw .drainingOpenBatch }
      try endpoints.code.store(hash, in: find(id, exchange), exchange)
    case (.tasks(let id), "GET"), (.tasks(let id), "HEAD"): try TaskSearch(find(id, exchange), exchange).run()
    case (.tasks(let id), _):
      guard !isDraining else { throw .drainingOpenBatch }
      try endpoints.additions.addTasks(find(id, exchange), exchange)
    case (.close(let id), _): try endpoints.additions.close(find(id, exchange), exchange)
    case (.pools, _): try endpoints.pools.list(exchange)
    case (.pool(let name), "DELETE"): try endpoints.pools.delete(name, exchange)
    case (.pool(let name), _): try endpoints.pools.show(name, exchange)
    case (.poolItems(let name), _):
      guard !isDraining else { throw .drainingPool }
      try endpoints.pools.addItems(name, exchange)
    case (.poolClose(let name), _): try endpoints.pools.close(name, exchange)
    case (.queues, _), (.queue, _), (.queueTasks, _), (.queueResults, _), (.queueAck, _), (.queueCursors, _),
      (.queueErrors, _), (.queueRetry, _), (.queueRetryable, _):
      try endpoints.queues.serve(exchange, route, isDraining: isDraining)
    case (.schedules, _): endpoints.schedules.list(exchange)
    case (.schedule, "PUT") where isDraining: throw .draining
    case (.schedule(let name), _): try endpoints.schedules.serve(name, exchange)
    case (.nodes, _): environment.nodes(exchange)
    case (.node(let name), _): environment.node(exchange, name)
    case (.nodeDrain(let name), _): environment.nodeDrain(exchange, name)
    case (.keys, _): environment.keys(exchange)
    case (.backup, _): try endpoints.backups.start(exchange)
    case (.takeover, _): try takeOver(exchange)
    case (.taskTypes, _): environment.taskTypes(exchange)
    case (.status, _): exchange.respond(json: environment.status())
    case (.metrics, _): exchange.respondMetrics(environment.metrics)
    case (.openAPI, _): exchange.respond(json: openAPIDocument)
    case (.login, _): LoginPage.handle(exchange)
    case (.alive, _): exchange.respond(json: Self.alive)
    case (.ready, _): try reportReadiness(exchange, environment)
    }
  }

  private func find(_ id: UUIDv7?, _ exchange: HTTPExchange) throws(Problem) -> BatchRecord {
    try endpoints.batches.find(id, exchange)
  }

  private func reportReadiness(_ exchange: HTTPExchange, _ environment: Environment) throws(Problem) {
    guard !isDraining else { throw .draining }
    if let problem = environment.readinessProblem() { throw problem }
    exchange.respond(json: Array(#"{"status":"ready"}"#.utf8))
  }

  /// Handles `POST /takeover`, an operator's order to continue with this coordinator's data although another
  /// coordinator process may have newer data. With `?reuse_items=true`, pool items may be used even if the other
  /// process may already have used them.
  private func takeOver(_ exchange: HTTPExchange) throws(Problem) {
    let reusesItems = try RequestQuery(exchange).flag("reuse_items")
    log.audit(.takeover, "self", detail: reusesItems ? "reuse_items" : nil, by: exchange)
    fencing.feed(.takeOver(reusesItems: reusesItems))
    exchange.respond(status: 202, json: Array(#"{"standing":"\#(fencing.standing.name)"}"#.utf8))
  }

  private static let alive = Array(#"{"status":"alive"}"#.utf8)
}

/// Error responses that several endpoints share.
extension Problem {
  static let starting = Problem(
    status: 503, code: "starting", title: "The coordinator is starting",
    detail: "It has not joined its cluster yet; retry in a second.", retryAfter: 1)

  static let recovering = Problem(
    status: 503, code: "starting", title: "The batch is being recovered",
    detail: "The coordinator does not know which of its tasks are running until a node responds; retry in a second.",
    retryAfter: 1)

  static let draining = Problem(
    status: 503, code: "draining", title: "The coordinator is draining",
    detail: "It is shutting down and accepts no new batches; use another coordinator, or retry after it restarts.",
    retryAfter: 10)

  /// The error for a caller that does not own the resource.
  ///
  /// - Parameter kind: "batch", "queue" or "schedule".
  static func notOwner(_ kind: String, _ caller: Caller) -> Problem {
    Problem(
      status: 403, code: "forbidden", title: "The \(kind) belongs to another token",
      detail: "'\(caller.name)' may change only a \(kind) that was created with the same token; a token with the role "
        + "'operate' may change any \(kind).")
  }

  static func tooManyBatches(_ caller: Caller) -> Problem {
    Problem(
      status: 429, code: "too_many_batches", title: "Too many batches",
      detail:
        "\(CoordinatorLimits.maxBatchesPerToken) batches of '\(caller.name)' are already running; retry when one has "
        + "finished, or use fewer, larger batches.", retryAfter: 10)
  }

  static let drainingOpenBatch = Problem(
    status: 503, code: "draining", title: "The coordinator is draining",
    detail: "It is shutting down and accepts no more tasks. The batch stays open; retry after it restarts.",
    retryAfter: 10)

  static let drainingPool = Problem(
    status: 503, code: "draining", title: "The coordinator is draining",
    detail: "It is shutting down and accepts no more items. The pool is kept; retry after it restarts.",
    retryAfter: 10)

  static func noSpace(_ failure: JournalFailure) -> Problem {
    Problem(
      status: failure == .full ? 507 : 503, code: failure.code,
      title: failure == .full ? "The disk is full" : "The journal cannot be written",
      detail: "Nothing was stored: \(failure.text). Running batches pause and resume automatically.", retryAfter: 10)
  }

  /// The `/readyz` response while the journal is failing. Requests that do not write may still succeed.
  static func unready(_ failure: JournalFailure) -> Problem {
    Problem(
      status: 503, code: failure.code, title: noSpace(failure).title,
      detail: "New batches are refused: \(failure.text).", retryAfter: 10)
  }

  static let full = Problem(
    status: 503, code: "full", title: "The coordinator is full",
    detail: "Running or unread batches and pools use all the space that --keep allows. Retry when a batch has "
      + "finished and been read; or raise --keep, cancel a batch, or drop an unused pool.",
    retryAfter: 10)

  static func badRequest(_ detail: String, pointer: String? = nil) -> Problem {
    Problem(
      status: 400, code: "bad_request", title: "Bad request", detail: detail,
      errors: pointer.map { [ErrorDetail(pointer: $0, detail: detail)] } ?? [])
  }

  static func badParameter(_ name: String, _ value: String, _ expected: String) -> Problem {
    badRequest("?\(name)= must be \(expected), not '\(value)'.")
  }

  static func noBatch(_ path: String) -> Problem {
    Problem(
      status: 404, code: "no_batch", title: "No such batch",
      detail: "No batch has this ID; GET /batches lists the retained batches.", instance: path)
  }
}
