internal import Clockwork
internal import HTTP
internal import JSON
internal import Loop
internal import Messages
internal import Net

/// Handles `/shards` and `/leases`, through which coordinators submit, resume, acknowledge and cancel shards.
///
/// Terms used below:
/// - A gate enforces the rate and concurrency limits of one coordinator's tasks on this node.
/// - A lease lets one node at a time start the tasks under a cluster-wide rate limit.
/// - A claim records which process currently acts as a coordinator, so that a replaced process is rejected.
/// - A shard is denied if its coordinator asked about it before it arrived. The coordinator may then send the tasks
///   elsewhere, so the node must reject the shard if it still arrives.
/// - To hand back a task is to return it to the coordinator unstarted, so that it can be sent elsewhere.
///
/// Guarded by: the task pool's event loop.
final class ShardEndpoints {
  private let pool: TaskPool
  private let load: () -> NodeLoad
  private let registry: ShardRegistry
  // Per-batch state that outlives a shard: the value that a batch's tasks share, their deduplication keys, cookies,
  // robots.txt files and compiled requests.
  private let contexts = ContextCache()
  private let receivedKeys = ReceivedKeys()
  private let cookieJars = CookieJarCache()
  private let robots = RobotsCache()
  private var compilers = BatchCompilers()
  let claims: CoordinatorClaims
  let watch: CoordinatorWatch
  /// Nil for a node that shares its process with its coordinator, since both are frozen together.
  var stallGuard: StallGuard?
  /// The gates by coordinator name. Each coordinator's limits are counted separately.
  private var gates: [String: CoordinatorGate] = [:]

  init(pool: TaskPool, bounds: ShardRegistry.Bounds, load: @escaping () -> NodeLoad) {
    self.pool = pool
    self.load = load
    registry = ShardRegistry(bounds, coalescer: Coalescer(interval: Limits.resultInterval, on: pool.loop))
    claims = CoordinatorClaims { [registry] in Set(registry.shards.values.map(\.sender.name)) }
    watch = CoordinatorWatch(registry, claims, on: pool.loop)
    registry.onDetach = { [weak watch] in watch?.start() }
  }

  /// Called once per second. Expires cached state, and reports the node's load on every shard's response stream.
  func tick() {
    stallGuard?.tick(registry.shards.values)
    gates = gates.filter { name, gate in
      gate.prune(hasShards: registry.shards.values.contains { $0.sender.name == name })
    }
    contexts.expire(at: pool.loop.now)
    compilers.expire(at: pool.loop.now)
    cookieJars.expire(at: pool.loop.now)
    robots.expire(at: pool.loop.now)
    guard !registry.shards.isEmpty else { return }
    var load = load()
    load.coordinators = coordinatorCount
    for shard in registry.shards.values { shard.reportLoad(load) }
  }

  /// The number of coordinators that have unfinished shards on this node.
  var coordinatorCount: Int {
    Set(registry.shards.values.lazy.filter { !$0.hasEnded }.map(\.sender.name)).count
  }

  /// The ID of this process's `ShardHistory`, its record of the shards that it has accepted.
  var historyID: UInt64 { registry.history.id }

  func releaseLeases() { for gate in gates.values { gate.drain() } }

  /// Discards every shard, which cancels its tasks and drops its results.
  func abandonAll() {
    for shard in Array(registry.shards.values) { shard.discard(isReleased: false) }
  }

  /// The shards whose results no coordinator is reading.
  var detachedShards: some Sequence<ShardRun> { registry.shards.values.lazy.filter(\.isDetached) }

  func write(into metrics: inout MetricsWriter) {
    let shards = registry.shards.values
    metrics.gauge(
      "ignareo_shards", "Unfinished shards on this node.", shards.count { !$0.hasEnded })
    metrics.gauge(
      "ignareo_shards_held", "Shards whose results are retained, including unfinished shards.", shards.count)
    metrics.gauge(
      "ignareo_shards_detached", "Shards waiting for their coordinator to reconnect.",
      shards.count(where: \.isDetached))
    metrics.gauge(
      "ignareo_shards_held_bytes", "Size of shard results in memory.", registry.activeBytes + registry.idleBytes)
  }

  // MARK: POST /shards

  /// Accepts or rejects a shard as a whole. No task starts until the last line is read and the pool has capacity for
  /// the shard.
  func accept(_ exchange: HTTPExchange) {
    let parameters: ShardParameters
    do throws(Problem) {
      parameters = try TaskQuery.read { () throws(QueryParameterError) in try ShardParameters(exchange.request.query) }
      guard try TaskQuery.bodyFormat(exchange.request) == .stream else {
        throw .unsupportedMediaType("application/json", expected: "application/x-ndjson, one task per line")
      }
      try admit(parameters)
      // The acknowledged shards are durable on the coordinator, so they can be discarded even if this shard is
      // rejected.
      for id in parameters.acknowledgedShards { discardFinishedShard(id, of: parameters.sender.name) }
      try checkCapacity(tasks: 1, bytes: 0)
    } catch {
      return exchange.respond(error)
    }
    let compiler = compilers.compiler(for: parameters.batch ?? "", at: pool.loop.now)
    let caches = ShardBatch.Caches(
      receivedKeys: receivedKeys.scope(batch: parameters.batch, from: parameters.sender),
      cookieJars: cookieJars.scope(batch: parameters.batch), robots: robots.scope(batch: parameters.batch))
    let reader = ShardReader(pool, contexts: contexts, compiler: compiler, caches: caches) { [self] reader, problem in
      if let problem { exchange.respond(problem) } else { start(parameters, reader, exchange) }
    }
    reader.read(exchange)
  }

  /// Starts a shard whose body has been read. The checks run again, because the state may have changed during the read.
  private func start(_ parameters: ShardParameters, _ reader: ShardReader, _ exchange: HTTPExchange) {
    let lines = reader.lines
    do throws(Problem) {
      try admit(parameters)
      try checkCapacity(tasks: lines.count, bytes: reader.bytes)
      guard Set(lines.map(\.index)).count == lines.count else {
        throw TaskQuery.conflict("The shard has a duplicate index.")
      }
    } catch {
      return exchange.respond(error)
    }
    let batch = parameters.batch.flatMap { UUIDv7($0) }
    claims.record(parameters.sender, durableBytes: batch.map { [$0: parameters.durableBytes] } ?? [:])
    if let override = reader.override { apply(override, from: parameters.sender) }
    let policy = gate(of: parameters.sender).policy(for: parameters)
    let shard = ShardRun(parameters, contents: reader, policy: policy, pool: pool, registry: registry)
    registry.add(shard)
    stallGuard?.willStart(shard)
    shard.start(lines, on: exchange)
  }

  /// Throws a 409 problem if the shard must not start: its sender was replaced, it already exists, it was meant for
  /// this node's process before a restart, or it was denied. Throws a 503 right after a stall.
  private func admit(_ parameters: ShardParameters) throws(Problem) {
    // Checked first, so that a replaced coordinator learns of its replacement and does not resend a denied shard's
    // tasks to another node.
    try claims.admit(parameters.sender)
    if registry[parameters.id] != nil { throw TaskQuery.conflict("The shard \(parameters.id.text) already exists.") }
    if let history = parameters.history, history != historyID {
      throw TaskQuery.conflict("The shard \(parameters.id.text) is for an earlier process of this node.")
    }
    if stallGuard?.refusesShards == true { throw .stalled }
    if registry.isDenied(parameters.id) {
      throw TaskQuery.conflict(
        "The shard \(parameters.id.text) arrived too late: it was already reported to its coordinator as absent.")
    }
  }

  private func checkCapacity(tasks: Int, bytes: Int) throws(Problem) {
    do throws(PoolRefusal) { try pool.checkCapacity(tasks: tasks, bytes: bytes) } catch { throw Problem(error) }
  }

  /// Discards a finished shard whose results its coordinator has acknowledged.
  private func discardFinishedShard(_ id: UUIDv7, of coordinator: String) {
    guard let shard = registry[id], shard.hasEnded, shard.sender.name == coordinator else { return }
    shard.discard(isReleased: true)
  }

  // MARK: PATCH /shards

  /// Handles a receipt, which acknowledges the result lines that the coordinator has stored durably, and frees those
  /// lines.
  func handleReceipt(_ exchange: HTTPExchange) {
    do throws(Problem) {
      let receipt = try TaskQuery.read { () throws(QueryParameterError) in try ShardReceipt(exchange.request.query) }
      try claims.admit(receipt.sender)
      claims.record(receipt.sender, durableBytes: receipt.durableBytes)
      for (id, count) in receipt.lines {
        if let shard = registry[id], shard.sender.name == receipt.sender.name {
          registry.release(shard, through: count)
        }
      }
      exchange.respond(status: 204)
    } catch {
      exchange.respond(error)
    }
  }

  // MARK: GET /claims, POST /leases

  func inspectClaim(_ exchange: HTTPExchange) { claims.inspect(exchange) { gates[$0] } }

  /// Handles a coordinator's long poll about leases: applies the batch changes that it carries, and passes it to that
  /// coordinator's gate.
  func pollLeases(_ exchange: HTTPExchange) {
    exchange.collectBody(upTo: LeaseMessage.maxBytes) { [self] result in
      do throws(Problem) {
        let body = try result.mapError { Problem($0) }.get()
        let sender = try TaskQuery.read { () throws(QueryParameterError) in try ShardSender(exchange.request.query) }
        guard exchange.request.headers.contentType?.essence == "application/json" else {
          throw .unsupportedMediaType(exchange.request.headers["Content-Type"], expected: "application/json")
        }
        guard let message = LeaseMessage(body) else {
          throw Problem(
            status: 400, code: "bad_request", title: "The body is not a valid lease message",
            detail: "See LeaseMessage in /openapi.json.")
        }
        try claims.admit(sender)
        claims.record(sender)
        for override in message.overrides { apply(override, from: sender) }
        gate(of: sender).poll(message, exchange)
      } catch {
        exchange.respond(error)
      }
    }
  }

  private func gate(of sender: ShardSender) -> CoordinatorGate {
    if let gate = gates[sender.name] { return gate }
    // Bounds the number of gates by dropping those of coordinators that the claim table has evicted.
    if gates.count >= Limits.maxCoordinators { gates = gates.filter { claims.knows($0.key) } }
    let gate = CoordinatorGate(on: pool.loop)
    gates[sender.name] = gate
    return gate
  }

  /// Applies a change of a batch's priority or rate limits to the batch's shards on this node.
  private func apply(_ override: BatchOverride, from sender: ShardSender) {
    guard let policy = gate(of: sender).apply(override, epoch: sender.epoch) else { return }
    let shards = registry.shards.values.filter { $0.batch == override.batch && $0.sender.name == sender.name }
    for shard in shards.sorted(by: { $0.receivedAt < $1.receivedAt }) { shard.change(to: policy) }
  }

  // MARK: GET /shards, GET /shards/{id}

  func list(_ exchange: HTTPExchange) {
    let coordinator = exchange.request.query["coordinator"]
    var writer = JSONWriter()
    writer.object { object in
      object.array("shards") { array in
        for shard in registry.shards.values.sorted(by: { $0.id < $1.id }) {
          if let coordinator, shard.sender.name != coordinator { continue }
          shard.listing.write(batch: shard.batch, coordinator: shard.sender.name, into: &array)
        }
      }
    }
    exchange.respond(json: writer.bytes)
  }

  /// Resumes a shard's response stream, starting after the last result that the coordinator has received.
  func attach(_ id: String, _ exchange: HTTPExchange) {
    do throws(Problem) {
      let resumption = try TaskQuery.read { () throws(QueryParameterError) in
        try ShardResumption(exchange.request.query)
      }
      try claims.admit(resumption.sender)
      claims.record(resumption.sender)
      guard let id = UUIDv7(id), let shard = registry[id], shard.sender.name == resumption.sender.name else {
        return deny(id, exchange)
      }
      guard resumption.after <= shard.lineCount else {
        throw TaskQuery.invalidParameter(
          "after", "\(resumption.after)", "at most \(shard.lineCount), the number of results")
      }
      shard.attach(exchange, resumption)
    } catch {
      exchange.respond(error)
    }
  }

  /// Responds with 404 for an unknown shard, and rejects that shard if it arrives later.
  ///
  /// The coordinator may resend tasks that are unsafe to repeat only if they never started. A 404 alone does not show
  /// that, because the node may have run the shard and then forgotten it. Two headers can prove that it never did:
  /// - `historyWindow` is the number of milliseconds for which the node has forgotten no shard that a coordinator still
  ///   needed. An unknown shard that was sent within that time was never accepted.
  /// - `neverAccepted` is this process's `historyID`. It is proof if the shard was sent to the process with that ID.
  private func deny(_ id: String, _ exchange: HTTPExchange) {
    let completePeriod = MonotonicClock.now - registry.completeSince
    var headers: HTTPHeaders = [ShardResponseHeader.historyWindow: String(Int(completePeriod.inMilliseconds))]
    if let id = UUIDv7(id), registry[id] == nil {
      registry.deny(id)
      if let proof = registry.history.proof(ofMissing: id) {
        headers.add(ShardResponseHeader.neverAccepted, String(proof, radix: 16))
      }
    }
    exchange.respond(.notFound(exchange.request.path), headers: headers)
  }

  // MARK: DELETE /shards/{id}

  /// Returns to the coordinator the unstarted tasks of any shard that is likely to be canceled next. Without this,
  /// those tasks would start in the slots that canceling `shard` frees, only to be canceled too.
  private func handBackTasksAboutToBeCancelled(with shard: ShardRun, _ cancellation: ShardCancellation) {
    for other in Array(registry.shards.values) {
      if cancellation.indexes != nil {
        // Individual tasks may be canceled because their deadline has passed. Other shards may have the same deadline,
        // which expires up to `deadlineLag` later on this node.
        other.handBack(ifDueBy: pool.loop.now + Limits.deadlineLag)
      } else if cancellation.keepsResults, other !== shard, shard.batch != nil, other.batch == shard.batch {
        // `keepsResults` on a whole shard means that its batch is being canceled, so the other shards will follow.
        other.handBackUnstarted()
      }
    }
  }

  /// Cancels a shard's unfinished tasks, or hands back the unstarted ones if the query asks for that. If the shard has
  /// already finished, a plain `DELETE` discards it, because the caller has its results.
  func cancel(_ id: String, _ exchange: HTTPExchange) {
    guard let id = UUIDv7(id), let shard = registry[id] else {
      return exchange.respond(.notFound(exchange.request.path))
    }
    let cancellation: ShardCancellation
    do throws(Problem) {
      cancellation = try TaskQuery.read { () throws(QueryParameterError) in
        try ShardCancellation(exchange.request.query)
      }
      let sender = try TaskQuery.read { () throws(QueryParameterError) in try ShardSender(exchange.request.query) }
      try claims.admit(sender)
    } catch {
      return exchange.respond(error)
    }
    // Only callers that authenticated with an access token are audited, because coordinators cancel shards routinely
    // and log their clients' requests themselves.
    if exchange.caller?.hasToken == true { pool.log.audit(.cancelShard, id.text, by: exchange) }
    let hadEnded = shard.hasEnded
    if !hadEnded, !cancellation.returnsUnstarted { handBackTasksAboutToBeCancelled(with: shard, cancellation) }
    let cancelled =
      cancellation.returnsUnstarted ? shard.handBack(cancellation.indexes) : shard.cancel(cancellation.indexes)
    // A `DELETE` without any option on a finished shard means that the coordinator no longer needs its results.
    if hadEnded, cancellation.indexes == nil, !cancellation.keepsResults, !cancellation.returnsUnstarted {
      shard.discard(isReleased: true)
    }
    var writer = JSONWriter()
    writer.object {
      $0.member("id", id.text)
      $0.member("cancelled", cancelled)
    }
    exchange.respond(json: writer.bytes)
  }
}

extension Problem {
  fileprivate static let stalled = Problem(
    status: 503, code: "busy", title: "The node was frozen", detail: "The shard may be outdated.", retryAfter: 2)
}
