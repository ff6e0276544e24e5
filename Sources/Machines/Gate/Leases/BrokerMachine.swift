package import Clockwork
package import HTTP
package import Messages

/// The coordinator's side of the lease protocol. A lease is the exclusive right to start requests for one key (a host
/// or a custom string). `LeaseTable` decides which node gets it, and this machine keeps a `LeaseChannel` to each node.
///
/// After it starts, a coordinator grants nothing until the nodes have reported the leases that they already hold, or
/// `adoptionWait` has passed. This phase is called adoption.
package struct BrokerMachine: Sendable {
  package enum Input: Sendable {
    /// A node that is a cluster member has reported its load.
    case nodeSeen(String, at: Authority)
    case nodeGone(String)
    /// A batch's priority or rate limits must reach this node, or all nodes if `node` is nil.
    case override(BatchOverride, node: String?)
    case pollEnded(LeasePoll, LeasePoll.Outcome)
    case wake
  }

  package enum Effect: Sendable {
    /// Send the poll, and pass its outcome to `pollEnded` within `GateLimits.pollDeadline`.
    case send(LeasePoll)
    case cancel(poll: Int)
    /// Pass `wake` at this time, but only after the inputs that are ready, so that their orders share a poll. Replaces
    /// the previous wakeup.
    case wake(Instant)
    /// The node has accepted another coordinator process, and rejects this one.
    case replaced(node: String, by: ClaimHolder)
    /// Polls to a member keep failing.
    case failing(node: String, cause: String)
    /// The node has reported all its leases in a new session.
    case synced(node: String)
    /// The node was silent until its leases expired.
    case expired(node: String)
    /// Adoption has ended. The leases of other nodes than `adopted` are unknown.
    case granting(adopted: Set<String>)
  }

  /// The connection to one address. A node has a single session with its coordinator, so two links to the same process
  /// would end each other's sessions.
  private struct Link {
    /// The newest of `members`, or the last one that has left.
    var name = ""
    let authority: Authority
    var channel = LeaseChannel()
    /// The period of contact to which `table` ties the node's leases. It is replaced when it expires or the node
    /// forgets it.
    var session: LeaseTable.Session?
    /// The cluster members at the address: two while a dead one's is in use again. A node that has left may still be
    /// running, so a link without members stays until its leases are known to be unused.
    var members: [String] = [] { didSet { name = members.last ?? name } }
  }

  private enum Timer: Sendable {
    case poll(link: Int)
    case adoption
  }

  /// How long a coordinator that has started waits for a node to report the leases that it holds.
  private static let adoptionWait = Duration.seconds(5)

  /// The nodes that adoption waits for, or nil while none is known. The caller keeps this up to date until
  /// `table.isGranting`.
  package var expectedNodes: [String]?
  /// Whether another coordinator may have been elected as this one's successor. The caller keeps this up to date.
  ///
  /// A successor asks each node whether this coordinator is still active. The node replies yes if a poll arrives within
  /// `ClaimRequest.probeTimeout`. Polling less often keeps the successor from concluding that two coordinators are
  /// active, and still renews the node's leases.
  package var evadesProbes = false
  package private(set) var table = LeaseTable()
  /// The links by link number. `table` identifies a node by this number.
  private var links: [Int: Link] = [:]
  private var linksByAddress: [Authority: Int] = [:]
  private var linksByMember: [String: Int] = [:]
  private var lastLinkNumber = 0
  private var lastPollNumber: Int
  /// The nodes whose leases are known so far, during adoption.
  private var adopted: Set<String> = []
  private var timers = Timers<Timer>()
  private var tableWakeup: Instant?

  /// - Parameter seed: determines the session IDs, so it must differ from that of earlier coordinator processes.
  package init(seed: UInt64) {
    var generator = SplitMix64(seed: seed)
    // Poll numbers serve as session IDs, which must be exact even as floating-point JSON numbers.
    lastPollNumber = .random(in: 0..<1 << 52, using: &generator)
  }

  /// The name of the node that `table` knows by this number.
  package func name(of node: Int) -> String? { links[node]?.name }

  package mutating func handle(_ input: Input, at now: Instant, into effects: inout [Effect]) {
    switch input {
    case .nodeSeen(let name, let authority): connect(name, to: authority, at: now, into: &effects)
    case .nodeGone(let name): markGone(name)
    case .override(let override, let node):
      for number in node.map({ [linksByMember[$0]].compactMap(\.self) }) ?? links.keys.sorted() {
        links[number]?.channel.send(override)
        schedulePoll(number, at: now)
      }
    case .pollEnded(let poll, let outcome): end(poll, outcome, at: now, into: &effects)
    case .wake: wake(at: now, into: &effects)
    }
    if let due = timers.takeWakeupRequest(or: tableWakeup) { effects.append(.wake(due)) }
  }

  private mutating func wake(at now: Instant, into effects: inout [Effect]) {
    if let due = tableWakeup, due <= now {
      tableWakeup = nil
      updateTable(at: now, into: &effects) { $0.wake(at: now, into: &$1) }
    }
    while let timer = timers.popExpired(at: now) {
      switch timer {
      case .poll(let number): startPoll(number, at: now, into: &effects)
      case .adoption: startGranting(at: now, into: &effects)
      }
    }
  }

  // MARK: Links

  /// Adds a member to the link for its address. The first link also starts the adoption timer.
  private mutating func connect(_ name: String, to authority: Authority, at now: Instant, into effects: inout [Effect])
  {
    if lastLinkNumber == 0 { timers.add(now + Self.adoptionWait, .adoption) }
    let number = linksByAddress[authority] ?? addLink(to: authority)
    guard linksByMember[name] != number else { return }
    markGone(name)
    let isNewNode = links[number]?.name != name
    linksByMember[name] = number
    links[number]?.members.append(name)
    guard isNewNode else { return }
    links[number]?.channel.forgetFailures()
    reopen(number, at: now, into: &effects)
  }

  private mutating func addLink(to authority: Authority) -> Int {
    lastLinkNumber += 1
    links[lastLinkNumber] = Link(authority: authority)
    linksByAddress[authority] = lastLinkNumber
    return lastLinkNumber
  }

  private mutating func markGone(_ name: String) {
    if let number = linksByMember.removeValue(forKey: name) { links[number]?.members.removeAll { $0 == name } }
  }

  /// Starts a new session on the link. If it has no members, frees its leases and removes it instead.
  private mutating func reopen(_ number: Int, at now: Instant, into effects: inout [Effect]) {
    guard var link = links.removeValue(forKey: number) else { return }
    effects += link.channel.polls.map { .cancel(poll: $0) }
    guard !link.members.isEmpty else {
      linksByAddress[link.authority] = nil
      return updateTable(at: now, into: &effects) { $0.nodeEnded(number, at: now, into: &$1) }
    }
    updateTable(at: now, into: &effects) { link.session = $0.open(node: number, at: now, into: &$1) }
    link.channel.open()
    links[number] = link
    schedulePoll(number, at: now)
  }

  // MARK: Polls

  private mutating func schedulePoll(_ number: Int, at now: Instant) {
    guard let due = links[number]?.channel.schedulePoll(evadingProbes: evadesProbes, at: now) else { return }
    timers.add(due, .poll(link: number))
  }

  private mutating func startPoll(_ number: Int, at now: Instant, into effects: inout [Effect]) {
    lastPollNumber += 1
    guard let message = links[number]?.channel.startPoll(lastPollNumber, at: now), let link = links[number] else {
      return
    }
    let poll = LeasePoll(
      number: lastPollNumber, link: number, node: link.name, authority: link.authority, message: message)
    effects.append(.send(poll))
  }

  private mutating func end(
    _ poll: LeasePoll, _ outcome: LeasePoll.Outcome, at now: Instant, into effects: inout [Effect]
  ) {
    let number = poll.link
    guard links[number]?.channel.polls.contains(poll.number) == true, let session = links[number]?.session else {
      return
    }
    let isMember = links[number]?.members.isEmpty == false
    switch links[number]?.channel.end(poll, outcome, evadingProbes: evadesProbes, at: now) {
    case .reports(let reports):
      updateTable(at: now, into: &effects) { $0.receive(reports, from: session, at: now, into: &$1) }
      // `synced` marks the end of the node's initial list of leases.
      guard reports.contains(.synced) else { break }
      effects.append(.synced(node: poll.node))
      markAdopted(poll.node, at: now, into: &effects)
    // A member lists its leases in the new session. Those of a node that has left are free only if its process is gone.
    case .reset(let isOtherProcess): if isMember || isOtherProcess { reopen(number, at: now, into: &effects) }
    case .refused:
      updateTable(at: now, into: &effects) { $0.nodeEnded(number, at: now, into: &$1) }
      markAdopted(poll.node, at: now, into: &effects)
      reopen(number, at: now, into: &effects)
    case .failing(let cause): if isMember { effects.append(.failing(node: poll.node, cause: cause)) }
    case nil: break
    }
    if case .replaced(let holder) = outcome { effects.append(.replaced(node: poll.node, by: holder)) }
    schedulePoll(number, at: now)
  }

  // MARK: Adoption

  /// Records that the node's leases are known, and ends adoption once that is true of all expected nodes.
  private mutating func markAdopted(_ name: String, at now: Instant, into effects: inout [Effect]) {
    guard !table.isGranting else { return }
    adopted.insert(name)
    if expectedNodes?.allSatisfy(adopted.contains) == true { startGranting(at: now, into: &effects) }
  }

  private mutating func startGranting(at now: Instant, into effects: inout [Effect]) {
    guard !table.isGranting else { return }
    effects.append(.granting(adopted: exchange(&adopted, with: [])))
    updateTable(at: now, into: &effects) { $0.startGranting(at: now, into: &$1) }
  }

  /// Applies `change` to the table, and passes the resulting orders to the channels.
  private mutating func updateTable(
    at now: Instant, into effects: inout [Effect], _ change: (inout LeaseTable, inout [LeaseTable.Effect]) -> Void
  ) {
    var tableEffects: [LeaseTable.Effect] = []
    change(&table, &tableEffects)
    var expired: [Int] = []
    for effect in tableEffects {
      switch effect {
      case .order(let session, let order):
        guard links[session.node]?.session == session else { continue }
        links[session.node]?.channel.send(order)
        schedulePoll(session.node, at: now)
      case .expired(let session):
        guard let link = links[session.node], link.session == session else { continue }
        effects.append(.expired(node: link.name))
        expired.append(session.node)
      case .wake(let due): tableWakeup = due
      }
    }
    for number in expired { reopen(number, at: now, into: &effects) }
  }
}
