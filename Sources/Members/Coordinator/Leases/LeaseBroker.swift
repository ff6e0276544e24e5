import Clockwork
import Gate
import Gossip
import HTTP
import Loop
import Messages
import Net

/// Enforces rate and concurrency limits across the cluster by granting leases to nodes. A lease is the exclusive right
/// to start requests for one key (a host or a custom string). `LeaseTable` is the state machine that decides. This
/// class performs its effects, and keeps a channel to every node that enforces limits.
///
/// After it starts, a coordinator grants nothing until the nodes have reported the leases that they already hold, or
/// `adoptionWait` has passed. This phase is called adoption.
///
/// Guarded by: the loop's thread.
final class LeaseBroker {
  /// The connection to one node.
  private struct Link {
    let name: String
    let authority: Authority
    let channel: LeaseChannel
    /// The node's current session: the period of contact to which `LeaseTable` ties the node's leases. It is replaced
    /// when it expires or the node forgets it.
    var session: LeaseTable.Session?
    /// Whether the node is still a cluster member. A node that has left may still be running, so its link stays until
    /// its leases are known to be unused.
    var isMember = true
  }

  /// How long a coordinator that has started waits for a node to report the leases that it holds.
  private static let adoptionWait = Duration.seconds(5)

  /// Returns true while another coordinator may have been elected through the database to replace this one. The
  /// channels then poll less often (see `LeaseChannel.evadesProbes`).
  var mayBeReplaced: () -> Bool = { false }

  private let loop: EventLoop
  private let client: HTTPClient
  private let requestBuilder: MemberRequestBuilder
  private let log: Log
  /// Returns this coordinator's identity for requests to nodes, or nil once the coordinator is gone.
  private let sender: () -> ShardSender?
  /// Returns the names of the nodes that adoption waits for, or nil while no node of the cluster is known.
  private let expectedNodes: () -> [String]?
  /// Called when a node rejects this coordinator, because it has accepted another coordinator process.
  private let onRejected: (_ node: String, ClaimHolder) -> Void
  private var table = LeaseTable()
  /// The links by link number. `LeaseTable` identifies a node by this number.
  private var links: [Int: Link] = [:]
  /// The number of the latest link for each node name.
  private var linkNumbers: [String: Int] = [:]
  private var lastLinkNumber = 0
  /// The nodes whose leases are known so far, during adoption.
  private var adopted: Set<String> = []
  /// Ends adoption after `adoptionWait`.
  private var adoptionTimer: LoopTimer?
  /// Fires at the next deadline that `table` has requested.
  private var timer: LoopTimer?
  private var isClosed = false

  init(
    on loop: EventLoop, client: HTTPClient, requestBuilder: MemberRequestBuilder, log: Log,
    sender: @escaping () -> ShardSender?,
    expectedNodes: @escaping () -> [String]?, onRejected: @escaping (String, ClaimHolder) -> Void
  ) {
    self.loop = loop
    self.client = client
    self.requestBuilder = requestBuilder
    self.log = log
    self.sender = sender
    self.expectedNodes = expectedNodes
    self.onRejected = onRejected
  }

  /// Registers a node that is a cluster member, and connects to it if it supports leases.
  ///
  /// - Parameter version: the version of the message format that the node supports.
  func nodeSeen(_ name: String, at authority: Authority, version: Int) {
    guard !isClosed else { return }
    if let number = linkNumbers[name], links[number]?.authority == authority {
      links[number]?.isMember = version >= MessageVersion.leases
    } else {
      nodeGone(name)
      if version >= MessageVersion.leases { connect(name, at: authority) }
    }
    // A node that is too old to support leases holds none, so adoption need not wait for it.
    if version < MessageVersion.leases { markAdopted(name) }
  }

  /// Records that a node has left the cluster. Its link stays until its leases are known to be unused.
  func nodeGone(_ name: String) { if let number = linkNumbers[name] { links[number]?.isMember = false } }

  func isLeased(key name: String) -> Bool { table.contains(TaskKey(name.utf8)) }

  /// A sample of the leases that unresponsive nodes hold while other nodes need them.
  var silentLeases: [SilentLease] {
    table.keysOfQuietNodes(at: loop.now, upTo: CoordinatorLimits.maxLeasesExamined).compactMap(silentLease)
  }

  /// Describes the key's lease if an unresponsive node holds it, so that clients can be shown why tasks wait.
  func silentLease(of key: TaskKey) -> SilentLease? {
    guard let holder = table.silentHolder(of: key, at: loop.now), let link = links[holder.node] else { return nil }
    return SilentLease(
      key: key, node: link.name, silence: loop.now - holder.lastContactAt, timeRemaining: holder.expiry - loop.now)
  }

  /// Whether the node is a cluster member that supports leases, and so enforces the cluster-wide limits.
  func enforcesLimits(_ node: String) -> Bool { linkNumbers[node].flatMap { links[$0]?.isMember } ?? false }

  /// Sends a batch's changed priority and rate limits to nodes.
  ///
  /// - Parameter node: the name of one node, or nil for all nodes.
  func send(_ override: BatchOverride, to node: String? = nil) {
    for link in links.values where link.name == node ?? link.name { link.channel.send(override) }
  }

  func close() {
    isClosed = true
    timer?.cancel()
    adoptionTimer?.cancel()
    for link in exchange(&links, with: [:]).values { link.channel.close() }
  }

  /// Creates a link to the node and starts its first session. The first link also starts the adoption timer.
  private func connect(_ name: String, at authority: Authority) {
    lastLinkNumber += 1
    let number = lastLinkNumber
    let channel = LeaseChannel(
      client: client, on: loop,
      makeRequest: { [sender, requestBuilder] in
        sender().map {
          requestBuilder.request(
            "/leases?\(Query(items: $0.queryItems).encoded)", of: name, at: authority, method: "POST")
        }
      }, onEvent: { [weak self] in self?.handle($0, of: number) })
    // While a successor may exist, poll late, so that the successor does not mistake this process for a second active
    // coordinator.
    channel.evadesProbes = { [weak self] in self?.mayBeReplaced() ?? false }
    links[number] = Link(name: name, authority: authority, channel: channel)
    linkNumbers[name] = number
    reopen(number)
    guard adoptionTimer == nil else { return }
    adoptionTimer = loop.schedule(after: Self.adoptionWait) { [weak self] in self?.startGranting() }
  }

  /// Starts a new session on the link with this number. If the node has left the cluster, removes the link instead.
  private func reopen(_ number: Int) {
    guard let link = links[number] else { return }
    guard link.isMember else {
      link.channel.close()
      links[number] = nil
      if linkNumbers[link.name] == number { linkNumbers[link.name] = nil }
      return
    }
    update { links[number]?.session = $0.open(node: number, at: $1, into: &$2) }
    link.channel.open()
  }

  private func handle(_ event: LeaseChannel.Event, of number: Int) {
    guard let link = links[number], let session = link.session else { return }
    switch event {
    case .reports(let reports):
      update { $0.receive(reports, from: session, at: $1, into: &$2) }
      // `synced` marks the end of the node's initial list of leases.
      if !table.isGranting, reports.contains(.synced) { markAdopted(link.name) }
    case .reset:
      // The node does not know the session. If the node has left the cluster, another process has taken over its
      // address, so its leases are free.
      if !link.isMember { update { $0.nodeEnded(number, at: $1, into: &$2) } }
      reopen(number)
    case .refused:
      // The connection was refused, so the node's process has ended and its leases are free.
      update { $0.nodeEnded(number, at: $1, into: &$2) }
      markAdopted(link.name)
      reopen(number)
    case .replaced(let holder): onRejected(link.name, holder)
    case .failing(let cause):
      guard link.isMember else { return }
      log.warning(
        "leases_not_renewed",
        ["node": link.name, "cause": cause, "effect": "its tasks with a limit stop within a minute"])
    }
  }

  /// Records that the node's leases are known, and ends adoption once that is true of all expected nodes.
  private func markAdopted(_ name: String) {
    guard !table.isGranting else { return }
    adopted.insert(name)
    if expectedNodes()?.allSatisfy(adopted.contains) == true { startGranting() }
  }

  private func startGranting() {
    adopted = []
    update { $0.startGranting(at: $1, into: &$2) }
  }

  /// Applies `body` to the lease table with the current time, and performs the resulting effects.
  private func update(_ body: (inout LeaseTable, Instant, inout [LeaseTable.Effect]) -> Void) {
    var effects: [LeaseTable.Effect] = []
    body(&table, MonotonicClock.now, &effects)
    var expired: [Int] = []
    for effect in effects {
      switch effect {
      case .order(let session, let order):
        if let link = links[session.node], link.session == session { link.channel.send(order) }
      case .expired(let session): if links[session.node]?.session == session { expired.append(session.node) }
      case .wake(let due):
        timer?.cancel()
        timer = loop.schedule(at: due) { [weak self] in self?.update { $0.wake(at: $1, into: &$2) } }
      }
    }
    for number in expired { reopen(number) }
  }
}
