import Clockwork
import Gate
import Messages

/// Simulates the lease protocol over the faulty network. Several nodes may have tasks for one key (such as a host), but
/// must share its rate and concurrency limits. A lease lets one node at a time use those limits. A coordinator's broker
/// grants leases by long-polling each node, whose gate (limiter) enforces the limits.
///
/// A life is a number that identifies one process of a coordinator or node, from its start to its exit. A seat is a
/// coordinator's index in the simulation. `fault` is a bug planted on purpose to test an invariant checker.
extension BatchWorld {
  enum LeaseEvent {
    case wake(life: Int)
    /// The poll reaches the node. `nodeLife` identifies the node process that accepted the connection.
    case arrives(VirtualPoll, nodeLife: Int, sentAt: Instant)
    /// The response or failure reaches the coordinator.
    case ends(VirtualPoll, LeasePoll.Outcome)
    case timesOut(VirtualPoll)

    /// The life of the coordinator that the event belongs to.
    var life: Int {
      switch self {
      case .wake(let life): life
      case .arrives(let poll, _, _), .ends(let poll, _), .timesOut(let poll): poll.life
      }
    }
  }

  /// The interval at which TCP retransmits a poll or its response across a network partition.
  private static let retransmissionInterval = Duration.milliseconds(400)
  /// How long a poll is retransmitted. This exceeds the poll timeout, so nodes also receive polls that have already
  /// timed out.
  private static let maxTransitTime = Duration.seconds(25)
  private static let brokenPoll = LeasePoll.Outcome.failure("reset", isRefused: false)

  mutating func handle(_ event: LeaseEvent) {
    guard !haveBatchesEnded else { return }
    switch event {
    case .wake(let life): if isCurrentLife(life) { feedBroker(.wake) }
    case .arrives(let poll, let nodeLife, let sentAt):
      guard nodes[poll.node].isPartitioned else { return arrive(poll, nodeLife: nodeLife) }
      if now - sentAt < Self.maxTransitTime { eventQueue.plan(.lease(event), at: now + Self.retransmissionInterval) }
    case .ends(let poll, let outcome):
      guard nodes[poll.node].isPartitioned, isInFlight(poll) else { return deliver(outcome, of: poll) }
      eventQueue.plan(.lease(event), at: now + Self.retransmissionInterval)
    case .timesOut(let poll): deliver(.failure("timeout", isRefused: false), of: poll)
    }
  }

  // MARK: The coordinator

  /// Passes an input to the current coordinator's broker, and performs its effects.
  mutating func feedBroker(_ input: BrokerMachine.Input) {
    guard let coordinator else { return }
    if !coordinator.broker.table.isGranting {
      let names = coordinator.liveNodes.map(VirtualWorker.name)
      coordinator.broker.expectedNodes = fault == .adoptsOneNode ? [] : names.isEmpty ? nil : names
    }
    let time = coordinator.clock.reading(at: now)
    var effects: [BrokerMachine.Effect] = []
    coordinator.broker.handle(input, at: time, into: &effects)
    for effect in effects {
      switch effect {
      case .send(let request):
        send(VirtualPoll(life: coordinator.life, node: number(of: request.node), request: request))
      case .cancel(let poll): coordinator.leasePolls.remove(poll)
      case .wake(let due):
        eventQueue.plan(.lease(.wake(life: coordinator.life)), at: max(now, coordinator.clock.worldTime(of: due)))
      case .synced(let node): checkers.arrivals.adopted(number(of: node), by: currentSeat, at: now)
      case .expired(let node):
        trace.line(now, "the leases of \(node) expire")
        checkers.arrivals.expired(number(of: node), at: currentSeat)
      // The manual allows for the old leases of a node only if it is not a member, or has been silent for 5 s.
      case .granting(let adopted):
        let owner = identity(ofLife: coordinator.life)
        for worker in nodes where !adopted.contains(worker.name) && worker.gates[owner] != nil {
          guard time - coordinator.beganAt >= .seconds(5) || !coordinator.liveNodes.contains(worker.number) else {
            continue
          }
          trace.line(now, "leases are granted without a report from \(worker.name)")
          checkers.arrivals.missedAdoption(worker.number, by: currentSeat)
        }
      case .replaced, .failing: break
      }
    }
  }

  private func number(of node: String) -> Int { VirtualNode.number(of: node) ?? 0 }

  private func isInFlight(_ poll: VirtualPoll) -> Bool {
    isCurrentLife(poll.life) && coordinator?.leasePolls.contains(poll.request.number) == true
  }

  private mutating func deliver(_ outcome: LeasePoll.Outcome, of poll: VirtualPoll) {
    guard isInFlight(poll) else { return }
    coordinator?.leasePolls.remove(poll.request.number)
    feedBroker(.pollEnded(poll.request, outcome))
  }

  /// Sends a poll to its node. A machine that is down never responds, whereas a dead process refuses the connection.
  private mutating func send(_ poll: VirtualPoll) {
    coordinator?.leasePolls.insert(poll.request.number)
    eventQueue.plan(.lease(.timesOut(poll)), at: now + GateLimits.pollDeadline)
    guard !nodes[poll.node].isHostGone else { return }
    guard nodes[poll.node].isUp else { return end(poll, .failure("refused", isRefused: true)) }
    // `.unreached` is the random fault of a request that cannot connect.
    guard !happens(.unreached) else { return end(poll, Self.brokenPoll) }
    eventQueue.plan(.lease(.arrives(poll, nodeLife: nodes[poll.node].life, sentAt: now)), at: now + delay())
  }

  /// Sends the poll's outcome back to the coordinator.
  private mutating func end(_ poll: VirtualPoll, _ outcome: LeasePoll.Outcome) {
    eventQueue.plan(.lease(.ends(poll, outcome)), at: now + delay())
  }

  // MARK: The node

  /// Passes a poll that has reached its node to the node's event loop, which then calls `handlePoll`.
  private mutating func arrive(_ poll: VirtualPoll, nodeLife: Int) {
    guard !nodes[poll.node].isHostGone else { return }
    // The poll fails if the node has restarted since.
    guard nodes[poll.node].life == nodeLife else { return end(poll, Self.brokenPoll) }
    handle(.polled(poll), on: poll.node)
  }

  /// Passes a poll to the node's gate, unless a newer process of the same coordinator has already contacted the node.
  mutating func handlePoll(_ poll: VirtualPoll) {
    let owner = identity(ofLife: poll.life)
    // `epochs` holds the newest life that the node has seen for each coordinator.
    guard poll.life >= nodes[poll.node].epochs[owner] ?? 0 else { return end(poll, Self.brokenPoll) }
    nodes[poll.node].epochs[owner] = poll.life
    var poll = poll
    if fault == .forgetsHandovers { poll.request.message.orders = poll.request.message.orders.map(\.withoutHandover) }
    withGate(of: owner, on: poll.node) { $0.feedSession(.poll(poll, poll.request.message), at: $1) }
  }

  /// Calls `body` with the gate that a node has for one coordinator, then performs the gate's outputs.
  ///
  /// - Parameter owner: the coordinator's identity, by which nodes recognize it across restarts.
  mutating func withGate<Result>(
    of owner: Int, on node: Int, _ body: (inout VirtualGate, Instant) -> Result
  ) -> Result {
    let now = now
    let result = body(&nodes[node].gates[owner, default: VirtualGate()], now)
    for output in nodes[node].gates[owner]?.takeOutputs() ?? [] {
      switch output {
      case .granted(let run): plan(.granted(run: run, at: now), on: node, at: now + lag(of: node))
      case .wake(let due): plan(.gateWakes(owner: owner), on: node, at: max(now, due) + lag(of: node))
      case .sessionWake(let due): plan(.sessionWakes(owner: owner), on: node, at: due)
      case .respond(let poll, let message):
        // `.breaks` is the random fault of a connection that breaks during the response.
        end(poll, happens(.breaks) ? Self.brokenPoll : .response(message))
      }
    }
    return result
  }

  /// Fails the open polls of a node whose process has exited, as a connection reset would.
  mutating func breakPolls(to node: Int) {
    for owner in nodes[node].gates.keys.sorted() {
      if let poll = nodes[node].gates[owner]?.heldPoll { end(poll, Self.brokenPoll) }
    }
  }
}

/// A poll on the simulated network.
struct VirtualPoll {
  /// The life of the coordinator that has sent it.
  let life: Int
  let node: Int
  var request: LeasePoll
}

extension LeaseOrder {
  /// The order without the usage of earlier lease holders, for the planted fault `forgetsHandovers`.
  fileprivate var withoutHandover: LeaseOrder {
    switch self {
    case .grant(let key, _, _): .grant(key, elsewhere: SlotUsage(), debt: [])
    case .elsewhere(let key, _): .elsewhere(key, SlotUsage())
    case .recall: self
    }
  }
}
