import Clockwork
import Gate
import Messages

/// The coordinator's side of the simulated lease protocol. A lease is one node's exclusive right to use the rate and
/// concurrency limits of a key (such as a host). This type runs the production `LeaseTable`, and imitates `LeaseBroker`
/// and `LeaseChannel`, which long-poll each node to send orders and receive reports.
///
/// A new coordinator process begins with adoption: it collects the leases that nodes already hold before it grants any.
/// All times are on the coordinator's own clock.
struct VirtualBroker {
  enum Timer {
    /// Wakes the `LeaseTable`.
    case table
    /// Sends the next poll to the node.
    case poll(node: Int)
    /// Ends the adoption, even if some nodes have not reported their leases.
    case adoption
  }

  enum Output {
    case send(LeasePoll)
    case set(Timer, Instant)
    /// The node has reported all its leases.
    case synced(node: Int)
    /// The node did not respond for a full lease duration, so its concurrency slots count as free.
    case expired(node: Int)
    /// Adoption has ended and the coordinator starts granting leases. It knows the existing leases of the `adopted`
    /// nodes only.
    case granting(adopted: Set<Int>)
  }

  /// The state of the lease session with one node.
  private struct Link {
    /// The `LeaseTable`'s handle for the session.
    var session: LeaseTable.Session
    /// The session's ID in messages.
    var sessionID: Int
    /// Whether the node is still in the cluster and supports leases. If not, an ended session is not reopened.
    var isMember = true
    /// Numbers the orders and reports, and keeps each order until the node has acknowledged it.
    var stream = LeaseStream<LeaseOrder>()
    /// The highest `nodeTimestamp` received. Polls echo it to renew the node's leases.
    var nodeTimestamp = 0
    /// The IDs of the polls in flight.
    var polls: Set<Int> = []
    /// Consecutive failed polls.
    var failures = 0
    /// Consecutive refused connections.
    var refusals = 0
    /// Whether a `Timer.poll` is pending.
    var hasTimer = false
  }

  /// How long adoption waits for the nodes to report their leases.
  private static let adoptionWait = Duration.seconds(5)
  /// After this many consecutive refused connections, the node's process is assumed to have exited.
  private static let maxRefusals = 3

  /// Identifies this coordinator process. Each start of a coordinator gets a new number.
  private let life: Int
  private var table = LeaseTable()
  private var links: [Int: Link] = [:]
  /// Nodes that adoption need not wait for: they have reported their leases, do not support leases, or have exited.
  private var adopted: Set<Int> = []
  private var hasAdoptionTimer = false
  /// The last number that was assigned to a session or poll.
  private var lastID = 0
  private var outputs: [Output] = []

  init(life: Int) { self.life = life }

  mutating func takeOutputs() -> [Output] { exchange(&outputs, with: []) }

  func isAwaiting(_ poll: LeasePoll) -> Bool { links[poll.node]?.polls.contains(poll.id) == true }

  // MARK: Members

  /// Handles a node's status report. Opens a lease session if the node supports leases (`enforcesLimits`) and has none.
  mutating func nodeSeen(_ node: Int, enforcesLimits: Bool, at now: Instant) {
    links[node]?.isMember = enforcesLimits
    guard enforcesLimits else {
      adopted.insert(node)
      return
    }
    guard links[node] == nil else { return }
    open(node, at: now)
    if !exchange(&hasAdoptionTimer, with: true) { outputs.append(.set(.adoption, now + Self.adoptionWait)) }
  }

  mutating func nodeGone(_ node: Int) { links[node]?.isMember = false }

  /// Ends the adoption once all the members have reported their leases.
  mutating func endAdoptionIfComplete(_ members: Set<Int>, at now: Instant) {
    if !table.isGranting, !members.isEmpty, members.isSubset(of: adopted) { startGranting(at: now) }
  }

  mutating func fire(_ timer: Timer, at now: Instant) {
    switch timer {
    case .table: update(at: now) { $0.wake(at: now, into: &$1) }
    case .poll(let node): poll(node)
    case .adoption: if !table.isGranting { startGranting(at: now) }
    }
  }

  private mutating func startGranting(at now: Instant) {
    outputs.append(.granting(adopted: adopted))
    update(at: now) { $0.startGranting(at: now, into: &$1) }
  }

  // MARK: Sessions

  /// Starts a new lease session with the node. The failure counts of the previous session carry over.
  private mutating func open(_ node: Int, at now: Instant) {
    lastID += 1
    let session = update(at: now) { $0.open(node: node, at: now, into: &$1) }
    // Including `life` keeps the ID distinct from those of earlier coordinator processes.
    var link = Link(session: session, sessionID: life << 32 | lastID)
    if let old = links[node] {
      link.failures = old.failures
      link.refusals = old.refusals
    }
    links[node] = link
    pollSoon(node, at: now)
  }

  /// Replaces an ended session, or forgets the node if it is no longer a member.
  private mutating func reopen(_ node: Int, at now: Instant) {
    if links[node]?.isMember == true { open(node, at: now) } else { links[node] = nil }
  }

  /// Schedules the next poll unless one is scheduled, with a backoff after failures.
  private mutating func pollSoon(_ node: Int, at now: Instant) {
    guard let link = links[node], !link.hasTimer else { return }
    links[node]?.hasTimer = true
    // In milliseconds: 50 after the first failure, doubling up to 1,000.
    let backoff = link.failures == 0 ? 0 : min(1_000, 50 << min(link.failures - 1, 8))
    outputs.append(.set(.poll(node: node), now + .milliseconds(backoff)))
  }

  /// Sends the node a poll that carries its pending orders and acknowledges its reports.
  private mutating func poll(_ node: Int) {
    guard var link = links[node] else { return }
    defer { links[node] = link }
    link.hasTimer = false
    // One poll stays pending at the node. A second one is allowed only to deliver orders, or to retry after a failure.
    guard link.polls.count < (link.stream.hasUnsentItems || link.failures > 0 ? 2 : 1) else { return }
    var message = LeaseMessage(session: link.sessionID)
    message.received = link.stream.received
    message.offset = link.stream.offset
    message.nodeTimestamp = link.nodeTimestamp
    message.orders = link.stream.nextItems()
    lastID += 1
    link.polls.insert(lastID)
    outputs.append(.send(LeasePoll(life: life, id: lastID, node: node, message: message)))
  }

  /// Handles the response to a poll, or its failure, and schedules the next poll.
  mutating func end(_ poll: LeasePoll, _ outcome: LeasePoll.Outcome, at now: Instant) {
    let node = poll.node
    guard var link = links[node], link.polls.remove(poll.id) != nil else { return }
    defer { pollSoon(node, at: now) }
    switch outcome {
    case .response(let response) where response.session == link.sessionID:
      link.failures = 0
      link.refusals = 0
      link.nodeTimestamp = max(link.nodeTimestamp, response.nodeTimestamp)
      let reports = link.stream.accept(response.reports, from: response.offset, acknowledging: response.received)
      links[node] = link
      update(at: now) { [link] in $0.receive(reports, from: link.session, at: now, into: &$1) }
      // `.synced` marks the end of the node's list of existing leases.
      guard reports.contains(.synced) else { return }
      adopted.insert(node)
      outputs.append(.synced(node: node))
    case .response:
      // The node does not know the session, for example because it has restarted.
      links[node]?.failures += 1
      if !link.isMember { update(at: now) { $0.nodeEnded(node, at: now, into: &$1) } }
      reopen(node, at: now)
    case .failure(let isRefused):
      link.failures = link.failures + 1
      link.refusals = isRefused ? link.refusals + 1 : 0
      links[node] = link
      guard link.refusals >= Self.maxRefusals else { return }
      update(at: now) { $0.nodeEnded(node, at: now, into: &$1) }
      adopted.insert(node)
      reopen(node, at: now)
    }
  }

  /// Calls `body` with the table, then performs the table's effects.
  private mutating func update<Result>(
    at now: Instant, _ body: (inout LeaseTable, inout [LeaseTable.Effect]) -> Result
  ) -> Result {
    var effects: [LeaseTable.Effect] = []
    let result = body(&table, &effects)
    var expired: [Int] = []
    for effect in effects {
      switch effect {
      case .order(let session, let order):
        guard links[session.node]?.session == session else { continue }
        links[session.node]?.stream.append(order)
        pollSoon(session.node, at: now)
      case .expired(let session): if links[session.node]?.session == session { expired.append(session.node) }
      case .wake(let due): outputs.append(.set(.table, due))
      }
    }
    for node in expired {
      outputs.append(.expired(node: node))
      reopen(node, at: now)
    }
    return result
  }
}
