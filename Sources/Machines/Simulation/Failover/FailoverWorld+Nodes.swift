import Batch
import Clockwork
import Messages

/// A node in the failover simulation. It starts every task immediately, and uses the production `ClaimTable` for
/// fencing: it obeys only the coordinator process that has claimed it (the holder), until a process with a higher epoch
/// (generation number) claims it.
struct FailoverNode {
  /// An HTTP request on which a coordinator process reads a shard's results.
  struct Exchange {
    /// The number of the coordinator process.
    let process: Int
    /// The identity and epoch with which that process signs its requests.
    let sender: ShardSender
    let shard: ShardID
    /// The request's number within that process.
    let number: Int
  }

  /// A request from a coordinator. The unlabeled integers are request numbers, which the responses echo.
  enum Request {
    /// Reads the claim record. With `probes`, the node also checks whether the claim's holder is alive.
    case inspect(Int, probes: Bool)
    /// Asks to make the sending process the holder.
    case claim(Int, ClaimRequest)
    /// Asks for the node's status report.
    case poll(ShardSender)
    /// Lists the shards that the node stores.
    case list(Int)
    /// Submits a shard. `durableBytes` is the durable length of the batch's results log. The node remembers it, so that
    /// a later process can detect that its own data is stale.
    case post(Shard, UUIDv7, Exchange, durableBytes: Int)
    /// Reopens a shard's result stream, skipping the first `after` results.
    case attach(UUIDv7, Exchange, after: Int)
    /// Lets the node discard a shard.
    case forget(UUIDv7, ShardSender)
  }

  /// A shard that the node has accepted, and its results so far.
  struct StoredShard {
    let batch: UUIDv7
    let epoch: Int
    /// The epoch of the coordinator process that submitted the shard.
    let indexes: [Int]
    /// The request on which the results are currently streamed.
    var reader: Exchange
    var results: [AttemptResult] = []
  }

  static let taskType = "http"

  let name: String
  let capacity: Int
  /// The number of restarts. Identifies the node's current process.
  var life = 0
  var claims = ClaimTable(maxIdentities: 1)
  var shards: [UUIDv7: StoredShard] = [:]
  /// The IDs of the accepted shards. The limit is small so that the simulation exercises eviction.
  var history = ShardHistory(id: 0, maxShardCount: 8)

  var report: NodeReport {
    var report = NodeReport(name: name, capacity: capacity, taskTypes: [Self.taskType])
    report.shardHistory = history.id
    return report
  }
}

/// Simulates how nodes serve the coordinators' requests.
extension FailoverWorld {
  /// Delivers a request from a coordinator process to a node, after the network latency between them.
  mutating func send(_ request: FailoverNode.Request, to node: Int, _ process: FailoverProcess) {
    heap.plan(.node(node, life: nodes[node].life, from: process.number, request), at: now + process.latencies[node])
  }

  private mutating func respond(_ event: FailoverProcess.Event, to process: FailoverProcess, from node: Int) {
    plan(event, process, at: now + process.latencies[node])
  }

  /// Sends an event of a shard's response stream to the process that made the request.
  private mutating func emit(_ event: ShardEvent, on exchange: FailoverNode.Exchange, from node: Int) {
    respond(.shardEvent(exchange.shard, exchange: exchange.number, event), to: processes[exchange.process], from: node)
  }

  /// Handles a request. `life` is the node's restart count when the request was sent.
  mutating func serve(_ request: FailoverNode.Request, of process: FailoverProcess, on node: Int, _ life: Int) {
    let name = nodes[node].name
    if case .inspect(let number, let probes) = request { return inspect(node, number, probes: probes, for: process) }
    // A trial process only tests a backup, so it may read from nodes but must not change their state.
    if process.isTrial { fail("trial", "\(process.name) disturbs \(name) beside a healthy coordinator") }
    switch request {
    case .inspect: break
    case .claim(let number, let claim):
      let isGranted = nodes[node].claims.claim(claim, live: [])
      trace.line(now, "\(name) \(isGranted ? "grants" : "denies") the claim of \(process.name)")
      respond(
        .fence(.claimed(name, request: number, isGranted: isGranted && !isLost(process))), to: process, from: node)
    case .poll(let sender):
      if obeys(sender, process, node) { respond(.dispatch(.node(nodes[node].report)), to: process, from: node) }
    case .list(let inquiry):
      let stored = nodes[node].shards.sorted { $0.key < $1.key }.map {
        RetainedShard(
          id: $0, batch: $1.batch, epoch: $1.epoch, indexes: $1.indexes, finishedCount: $1.results.count,
          isAttached: true)
      }
      respond(.dispatch(.shardsListed(by: name, inquiry: inquiry, stored)), to: process, from: node)
    case .post(let shard, let id, let exchange, let durableBytes):
      guard admits(exchange, node, life) else { return }
      if fault != .forgetsProgress {
        nodes[node].claims.recordProgress(durableBytes: durableBytes, of: shard.batch, from: exchange.sender)
      }
      run(shard, id, exchange, on: node)
    case .attach(let id, let exchange, let count):
      if admits(exchange, node, life) { attach(id, exchange, after: count, on: node) }
    case .forget(let id, let sender):
      // Ignore the request if a newer process has replaced its sender.
      if nodes[node].claims.successor(of: sender) == nil { nodes[node].shards[id] = nil }
    }
  }

  /// Randomly decides whether the network loses the response to a `claim` or `inspect` request.
  private mutating func isLost(_ process: FailoverProcess) -> Bool {
    guard process.lossesLeft > 0, generator.happens(0.1) else { return false }
    process.lossesLeft -= 1
    return true
  }

  /// Responds with the node's claim record. Probing a dead holder fails at once, because its connections are closed.
  /// Probing a holder that is frozen or has lost its database delays the response.
  private mutating func inspect(_ node: Int, _ number: Int, probes: Bool, for process: FailoverProcess) {
    var record = nodes[node].claims.record(of: process.sender.name)
    var due = now + process.latencies[node]
    let holder = processes.first { $0.sender.token == record.holder?.token }
    // Only a holder that is running and has not been replaced can still respond to the probe.
    if probes, fault != .missesTwin, let holder, holder.isAlive, !holder.fence.standing.isDeposed {
      record.isHolderAlive = holder.backlog == nil && !holder.hasLostDatabase
      due =
        due + (record.isHolderAlive ? holder.latencies[node] * 2 : generator.jitter(upTo: ClaimRequest.probeTimeout))
    }
    plan(.fence(.inspected(nodes[node].name, request: number, isLost(process) ? nil : record)), process, at: due)
  }

  /// Returns whether the node accepts requests from `sender`. If it does not, sends the process a rejection.
  private mutating func obeys(_ sender: ShardSender, _ process: FailoverProcess, _ node: Int) -> Bool {
    guard let holder = nodes[node].claims.successor(of: sender) else {
      nodes[node].claims.recordHolder(sender, live: [])
      return true
    }
    respond(.fence(.refused(by: nodes[node].name, holder)), to: process, from: node)
    return false
  }

  /// Returns whether the node serves a shard request. If the node has restarted since the request was sent, or obeys a
  /// newer process, ends the request with an error.
  private mutating func admits(_ exchange: FailoverNode.Exchange, _ node: Int, _ life: Int) -> Bool {
    guard nodes[node].life == life else {
      emit(.ended(.broken(reason: "reset", isRefused: false)), on: exchange, from: node)
      return false
    }
    if obeys(exchange.sender, processes[exchange.process], node) { return true }
    emit(.ended(.refused(status: 409, reason: "replaced", retryAfter: nil, historySpan: nil)), on: exchange, from: node)
    return false
  }

  // MARK: Shards

  /// Accepts a submitted shard, and schedules the start and end of each of its tasks.
  private mutating func run(_ shard: Shard, _ id: UUIDv7, _ exchange: FailoverNode.Exchange, on node: Int) {
    // Each node process has its own history (list of accepted shards). A shard carries the ID of that history to name
    // the process that it is meant for, so a restarted node refuses the shard.
    if let history = shard.history, history != nodes[node].history.id {
      let refusal = ShardRequestOutcome.refused(
        status: 409, reason: "another process", retryAfter: nil, historySpan: nil)
      return emit(.ended(refusal), on: exchange, from: node)
    }
    let indexes = shard.entries.map { Int($0.index) }
    nodes[node].shards[id] = .init(batch: shard.batch, epoch: exchange.sender.epoch, indexes: indexes, reader: exchange)
    nodes[node].history.record(id)
    emit(.accepted(after: nil), on: exchange, from: node)
    emit(.held([]), on: exchange, from: node)
    for index in indexes {
      heap.plan(.arrives(TaskID(batch: shard.batch, index: index)), at: time(upTo: 50))
      let endTime = time(upTo: 900) + .milliseconds(50)
      heap.plan(.taskEnds(node: node, life: nodes[node].life, shard: id, index: index), at: endTime)
    }
  }

  /// Moves a stored shard's result stream to a new request, and resends the results after the first `count`.
  private mutating func attach(_ id: UUIDv7, _ exchange: FailoverNode.Exchange, after count: Int, on node: Int) {
    guard let stored = nodes[node].shards[id] else {
      // If the history is complete enough, the 404 carries proof that this node process never accepted the shard.
      let proof = nodes[node].history.proof(ofMissing: id)
      let response = ShardRequestOutcome.refused(
        status: 404, reason: "gone", retryAfter: nil, historySpan: nil, neverAcceptedBy: proof)
      return emit(.ended(response), on: exchange, from: node)
    }
    emit(.ended(.broken(reason: "another request took its place", isRefused: false)), on: stored.reader, from: node)
    nodes[node].shards[id]?.reader = exchange
    emit(.accepted(after: nil), on: exchange, from: node)
    emit(.held([]), on: exchange, from: node)
    if count < stored.results.count { emit(.results(Array(stored.results[count...])), on: exchange, from: node) }
    if stored.results.count == stored.indexes.count { emit(.ended(.complete), on: exchange, from: node) }
  }

  mutating func endTask(_ index: Int, of id: UUIDv7, on node: Int) {
    let result = AttemptResult(index: index, outcome: .ok(Array("1".utf8)[...]), durationMilliseconds: 500)
    nodes[node].shards[id]?.results.append(result)
    guard let stored = nodes[node].shards[id] else { return }
    emit(.results([result]), on: stored.reader, from: node)
    if stored.results.count == stored.indexes.count { emit(.ended(.complete), on: stored.reader, from: node) }
  }

  /// Restarts a node at the same address. The new process has no record of any coordinator.
  mutating func restart(node: Int) {
    trace.line(now, "-- \(nodes[node].name) restarts")
    for (_, stored) in nodes[node].shards.sorted(by: { $0.key < $1.key }) {
      emit(.ended(.broken(reason: "reset", isRefused: false)), on: stored.reader, from: node)
    }
    nodes[node] = FailoverNode(name: nodes[node].name, capacity: nodes[node].capacity, life: nodes[node].life + 1)
    nodes[node].history = ShardHistory(id: UInt64(nodes[node].life), maxShardCount: 8)
  }
}
