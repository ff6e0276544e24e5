import Batch
import Clockwork
import Gate
import Messages

/// Simulates the HTTP requests that carry shards to nodes, and the responses that stream results back.
///
/// A request is identified by a `number`. It either posts a new shard or attaches to one that the node retains. A
/// shard's `reader` is the request that currently streams its results.
///
/// A `life` is the number of one node or coordinator process, and a seat holds one coordinator across restarts. `fault`
/// is a bug planted on purpose to test an invariant checker.
extension BatchWorld {
  /// The coordinator aborts a request after this long without data. A healthy node sends a heartbeat every second.
  static let idleTimeout = Duration.seconds(15)
  private static let connectTimeout = Duration.seconds(10)

  /// Sends a request from the current coordinator to the shard's node. `wireID` is the ID by which the node knows the
  /// shard.
  mutating func sendRequest(_ kind: VirtualRequest.Kind, for shard: Shard, _ wireID: UUIDv7) {
    guard let life = coordinator?.life, let node = nodes.firstIndex(where: { $0.name == shard.node }) else { return }
    lastRequestNumber += 1
    let number = lastRequestNumber
    coordinator?.requests[shard.id] = number
    requests[number] = VirtualRequest(
      kind, life: life, shard: shard.id, wireID: wireID, node: node, nodeLife: nodes[node].life)
    // A partitioned or powered-off machine does not respond, so connecting times out. If only the process is down, the
    // connection is refused. `.unreached` is a random connection failure.
    let isSilent = nodes[node].isPartitioned || nodes[node].isHostGone
    let isDown = !nodes[node].isUp
    guard isSilent || isDown || happens(.unreached) else {
      // One delay for connecting, and one for sending the request.
      return eventQueue.plan(.arrives(number), at: now + delay() + delay())
    }
    // The connection fails, so the request is no longer in transit.
    requests[number]?.hasArrived = true
    let isRefused = !isSilent && isDown && fault != .forgivesDeaths
    eventQueue.plan(
      .fails(number, .unsent(reason: "no connection", isRefused: isRefused)),
      at: now + (isSilent ? Self.connectTimeout : delay()))
  }

  // MARK: At the node

  /// Handles a request that reaches its node. If the node is partitioned, the request waits until the partition heals.
  mutating func arrive(_ number: Int) {
    guard let request = requests[number] else { return }
    let node = request.node
    guard !nodes[node].isPartitioned else {
      requests[number]?.isStalled = true
      return scheduleIdleTimeout(number)
    }
    requests[number]?.hasArrived = true
    defer { if !request.isOpen { requests[number] = nil } }
    guard nodes[node].isUp, nodes[node].life == request.nodeLife else {
      // The connection was established and then reset, so the coordinator cannot know whether the request was read.
      return eventQueue.plan(.fails(number, .broken(reason: "reset", isRefused: false)), at: now + delay())
    }
    // Reject the request if the node has already seen a later process of the same coordinator.
    let owner = identity(ofLife: request.life)
    guard request.life >= nodes[node].epochs[owner] ?? 0 else { return refuse(number, 409) }
    nodes[node].epochs[owner] = request.life
    switch request.kind {
    case .post(let shard): handlePost(shard, number, request)
    case .attach(let count): resume(number, request, after: count)
    }
  }

  /// Responds with an error status.
  ///
  /// - Parameters:
  ///   - historySpan: for a 404, how far back the node's records of accepted shards reach.
  ///   - proof: for a 404, the ID of the node's history (its list of the shards that this process has accepted). Set
  ///     only if the history proves that the shard never arrived, so that the coordinator can safely send the tasks
  ///     again.
  private mutating func refuse(
    _ number: Int, _ status: Int, retryAfter: Duration? = nil, historySpan: Duration? = nil, proof: UInt64? = nil
  ) {
    let outcome = ShardRequestOutcome.refused(
      status: status, reason: "it answered \(status)", retryAfter: retryAfter, historySpan: historySpan,
      neverAcceptedBy: proof)
    sendToCoordinator(.ended(outcome), on: number)
  }

  /// Accepts a new shard and queues its tasks, or rejects the shard with an error status.
  private mutating func handlePost(_ shard: Shard, _ number: Int, _ request: VirtualRequest) {
    let node = request.node
    let isFull = nodes[node].load + shard.entries.count > nodes[node].maxLoad
    guard !nodes[node].isRefusing, !nodes[node].isDraining, !isFull, !happens(.refuses) else {
      return refuse(number, 503, retryAfter: .seconds(1))
    }
    // The node has already reported this shard as unknown, so the shard must not start.
    guard !nodes[node].denied.contains(request.wireID) else { return refuse(number, 409) }
    // The shard is meant for one node process, which `history` identifies, so a restarted node rejects it.
    if let history = shard.history, history != nodes[node].history.id { return refuse(number, 409) }
    let tasks = batchNumbers[shard.batch].map { batches[$0].tasks } ?? []
    var retained = VirtualShard(
      shard, seat: seat(ofLife: request.life), owner: identity(ofLife: request.life), life: request.life,
      isRepeatable: shard.entries.allSatisfy { tasks[Int($0.index)].isRepeatable }, at: now)
    retained.setReader(request.isOpen ? number : nil)
    nodes[node].shards[request.wireID] = retained
    nodes[node].history.record(request.wireID)
    nodes[node].acceptedShards.insert(request.wireID)
    sendToCoordinator(.accepted(after: nil), on: number)
    startTasks(shard, request.wireID, on: node)
    // The start reporter notifies the coordinator of which tasks have not started yet.
    withStartReporter(of: request.wireID, on: node) { $0.begin(isPickedUp: true, at: $1) }
    // Without a reader, the node keeps running the tasks only for a limited time, the grace period.
    if !request.isOpen { startGracePeriod(of: request.wireID, on: node) }
    let faultTime = now + generator.jitter(upTo: .milliseconds(500))
    // Random faults: the connection breaks, or the response is corrupted.
    if happens(.breaks) { eventQueue.plan(.fails(number, .broken(reason: "reset", isRefused: false)), at: faultTime) }
    if happens(.garbles) { eventQueue.plan(.garbles(number), at: faultTime) }
  }

  /// Attaches a request to a retained shard, and streams the shard's results, skipping the first `count`.
  private mutating func resume(_ number: Int, _ request: VirtualRequest, after count: Int) {
    let node = request.node
    let id = request.wireID
    guard let retained = nodes[node].shards[id], retained.owner == identity(ofLife: request.life) else {
      // The shard's POST may still be in transit, and must be rejected if it arrives after this response.
      nodes[node].denied.insert(id)
      if fault == .forgivesDeaths { return refuse(number, 400) }
      let proof = fault == .provesNothing ? nil : nodes[node].history.proof(ofMissing: id)
      return refuse(number, 404, historySpan: now - nodes[node].remembersSince, proof: proof)
    }
    guard count <= retained.results.count else { return refuse(number, 400) }
    if let former = retained.reader {
      fail(former, .broken(reason: "another request took its place", isRefused: false))
    }
    nodes[node].shards[id]?.attach(to: request, at: now)
    nodes[node].shards[id]?.setReader(request.isOpen ? number : nil)
    sendToCoordinator(.accepted(after: count), on: number)
    sendToCoordinator(.alive, on: number)
    for result in retained.results[count...] { sendToCoordinator(.results([result]), on: number) }
    if retained.unfinished.isEmpty { sendToCoordinator(.ended(.complete), on: number) }
    withStartReporter(of: id, on: node) { $0.begin(isPickedUp: true, at: $1) }
    if request.isOpen { planGraceDeadline(of: id, on: node) } else { startGracePeriod(of: id, on: node) }
  }

  /// Stores an attempt's result and streams it to the coordinator. Ends the response after the shard's last result.
  mutating func sendResult(_ result: AttemptResult, of shard: UUIDv7, on node: Int) {
    guard var retained = nodes[node].shards[shard] else { return }
    // The random fault `.doubles` delivers a result twice.
    let times = happens(.doubles) ? 2 : 1
    retained.unfinished.remove(result.index)
    retained.startReporter.taskEnded(result.index)
    retained.results += Array(repeating: result, count: times)
    nodes[node].shards[shard] = retained
    guard let reader = retained.reader else { return sendLateResult(result, retained) }
    for _ in 0..<times { sendToCoordinator(.results([result]), on: reader) }
    if retained.unfinished.isEmpty { sendToCoordinator(.ended(.complete), on: reader) }
  }

  /// Sometimes delivers a result for a shard that has already ended. In production such a result is never received, but
  /// the machine must tolerate it.
  private mutating func sendLateResult(_ result: AttemptResult, _ retained: VirtualShard) {
    guard happens(.late), seats[retained.seat].coordinator?.machine.isInFlight(retained.localID) == false else {
      return
    }
    eventQueue.plan(
      .dispatchInput(life: retained.life, .shardEvent(retained.localID, .results([result]))), at: now + delay())
  }

  /// Sends a message on a request's response stream. Messages arrive in order, after a network delay.
  mutating func sendToCoordinator(_ message: ShardEvent, on number: Int) {
    guard let request = requests[number] else { return }
    let time = max(request.latestArrival, now + delay())
    requests[number]?.latestArrival = time
    requests[number]?.messages.append(message)
    eventQueue.plan(.messageArrives(number, index: request.messages.count), at: time)
  }

  // MARK: At the coordinator

  /// Delivers the response stream's message with the given index, if it is the next one due.
  mutating func deliverMessage(_ messageIndex: Int, on number: Int) {
    // Messages that are in flight during a partition are delivered when the partition heals.
    guard let request = requests[number], request.isOpen, messageIndex == request.receivedCount,
      !nodes[request.node].isPartitioned
    else {
      return
    }
    requests[number]?.receivedCount += 1
    receive(request.messages[messageIndex], on: number)
  }

  /// Passes a response message or failure to the dispatch machine, if the coordinator still waits for the request.
  mutating func receive(_ message: ShardEvent, on number: Int) {
    guard let request = requests[number], request.isOpen, isCurrentLife(request.life) else { return }
    if case .results(let ends) = message {
      // Mix the order of arrival into the digest that identifies the run.
      for end in ends { trace.fold(UInt64(number) << 32 | UInt64(end.index)) }
    }
    if case .ended(let outcome) = message {
      close(number)
      if fault == .dropsRequestFailures {
        guard case .complete = outcome else { return }
      }
    }
    feedDispatcher(.shardEvent(request.shard, message))
  }

  /// Ends a request because its connection has failed.
  mutating func fail(_ number: Int, _ outcome: ShardRequestOutcome) {
    guard let request = requests[number], request.isOpen else { return }
    if case .broken = outcome, nodes[request.node].isPartitioned {
      // The coordinator cannot notice the reset until the node is reachable again.
      return eventQueue.plan(.fails(number, outcome), at: now + .seconds(1))
    }
    let previousSeat = currentSeat
    selectSeat(self.seat(ofLife: request.life))
    receive(.ended(outcome), on: number)
    selectSeat(previousSeat)
  }

  private mutating func scheduleIdleTimeout(_ number: Int) {
    guard let request = requests[number] else { return }
    eventQueue.plan(.idleTimeout(number, cutRound: nodes[request.node].cutRound), at: now + Self.idleTimeout)
  }

  /// Times a request out if its node is still partitioned. `partitionGeneration` is the node's `cutRound` (its count of
  /// partition starts and ends) at the time when the timer was set.
  mutating func timeOut(_ number: Int, _ partitionGeneration: Int) {
    guard let request = requests[number], nodes[request.node].cutRound == partitionGeneration else { return }
    receive(.ended(.broken(reason: "silence", isRefused: false)), on: number)
  }

  /// Closes a request because the coordinator has finished with it or has stopped. The node notices that the shard has
  /// no reader, and starts the timer that expires it.
  mutating func close(_ number: Int) {
    guard let request = requests[number], request.isOpen else { return }
    requests[number]?.isOpen = false
    if isCurrentLife(request.life), coordinator?.requests[request.shard] == number {
      coordinator?.requests[request.shard] = nil
    }
    if request.hasArrived { requests[number] = nil }
    let node = request.node
    guard nodes[node].life == request.nodeLife, nodes[node].shards[request.wireID]?.reader == number else { return }
    nodes[node].shards[request.wireID]?.setReader(nil)
    startGracePeriod(of: request.wireID, on: node)
  }

  // MARK: Partitions

  /// Starts the idle timeout of each request to a node that has just been partitioned.
  mutating func stall(requestsTo node: Int) {
    for number in requests.keys.sorted() where requests[number]?.node == node { scheduleIdleTimeout(number) }
  }

  /// Resumes the requests and responses that were in flight, once the node is reachable again.
  mutating func unstall(requestsTo node: Int) {
    for number in requests.keys.sorted() {
      guard let request = requests[number], request.node == node else { continue }
      if request.isStalled {
        requests[number]?.isStalled = false
        // A request that the coordinator has abandoned may still be in a socket buffer, and arrive anyway.
        if request.isOpen || generator.happens(0.5) { eventQueue.plan(.arrives(number), at: now + delay()) }
      }
      var time = now
      for messageIndex in request.receivedCount..<max(request.receivedCount, request.messages.count)
      where request.isOpen {
        time = max(time, now + delay())
        eventQueue.plan(.messageArrives(number, index: messageIndex), at: time)
      }
      requests[number]?.latestArrival = max(request.latestArrival, time)
      if nodes[node].shards[request.wireID]?.reader == number { sendToCoordinator(.alive, on: number) }
    }
  }

  /// Resets all open requests to a node whose process has ended. Coordinators notice after `detectionDelay`, or after
  /// the network delay if that is nil.
  mutating func breakAll(requestsTo node: Int, after detectionDelay: Duration? = nil) {
    for number in requests.keys.sorted() where requests[number]?.node == node && requests[number]?.isOpen == true {
      eventQueue.plan(.fails(number, .broken(reason: "reset", isRefused: false)), at: now + (detectionDelay ?? delay()))
    }
  }
}
