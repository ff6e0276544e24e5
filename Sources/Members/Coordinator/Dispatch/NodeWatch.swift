import Batch
import Clockwork
import Gossip
import HTTP
import Loop
import Messages

/// Reports each node's load (from HTTP polls) and liveness (from gossip) to the dispatcher.
///
/// The two sources can disagree: gossip may call a node suspect or dead (an accusation) while the node still responds
/// to polls, for example because a firewall blocks UDP. Acting on that at once would abandon a working node.
/// `AccusationReview` therefore defers the accusation, and challenges the node: it sends the accusation to the node, so
/// that the node can refute it.
///
/// Guarded by: the loop's thread.
final class NodeWatch: @unchecked Sendable {
  /// What the latest poll revealed about a node. `authority` is the host and port of its HTTP server.
  private struct KnownNode {
    var report: NodeReport
    let authority: Authority
    let tags: ReportedTags
  }

  /// After this many consecutive failed polls, a live node gets no new tasks until it responds again.
  private static let maxFailedPolls = 2
  private static let exitProbeInterval = Duration.seconds(1)

  private let membership: Membership
  private let dispatcher: Dispatcher
  private let nodes: NodeRegistry
  private let loop: EventLoop
  private let log: Log
  /// The nodes that have responded to a poll and have not left or died since.
  private var polledNodes: [String: KnownNode] = [:]
  /// The nodes whose latest response had another protocol number. They count as absent.
  private var incompatibleNodes: Set<String> = []
  /// A cache of the names of `liveNodes`; nil when invalidated.
  private var cachedNames: [String]?
  /// The state machine that decides when an accusation takes effect.
  private var review: AccusationReview
  private var pendingEffects = FIFO<AccusationReview.Effect>()
  /// Fires at the time at which `review` asked to be woken.
  private var timer: LoopTimer?
  private var probing: Task<Void, any Error>?
  private var isClosed = false

  init(
    membership: Membership, poller: LoadPoller, dispatcher: Dispatcher, nodes: NodeRegistry, loop: EventLoop, log: Log
  ) {
    self.membership = membership
    self.dispatcher = dispatcher
    self.nodes = nodes
    self.loop = loop
    self.log = log
    review = AccusationReview(probeInterval: membership.probeInterval)
    poller.onLoad = { [weak self] in self?.handleLoad($1, of: $0) }
    poller.onPollFailure = { [weak self] in self?.handlePollFailure(of: $0, times: $1, $2) }
    poller.shouldPollDeadNode = { [weak self] in self?.review.awaitsRefutation(by: $0, at: loop.now) ?? false
    }
    poller.hasTasks = { [weak dispatcher] name in dispatcher?.query { $0.scheduler.hasShards(on: name) } ?? false }
    membership.observe { [weak self] in self?.handleMemberChange($0, $1) }
    adoptAccusations()
    probing = loop.spawn { [weak self] in
      while await self?.probeSilentNodes() != nil { try await loop.sleep(for: Self.exitProbeInterval) }
    }
  }

  /// Looks for evidence that the nodes are gone whose inherited shards wait for an extension.
  private func probeSilentNodes() async {
    let probes = dispatcher.query { $0.nodesToProbe }.map { name in
      loop.spawn { [self] in
        if await ExitProbe(membership).hasExited(memberNamed: name), !isClosed { dispatcher.feed(.nodeExited(name)) }
      }
    }
    for probe in probes { await probe.value }
  }

  /// Reviews the accusations that predate this object. A standby coordinator challenges no nodes, so those accusations
  /// are still unresolved when it takes over.
  private func adoptAccusations() {
    let now = WallClock.now
    for member in membership.members {
      let age = Duration.milliseconds(now.milliseconds - member.since.milliseconds)
      if member.isSuspect { handleMemberChange(.suspected, member) }
      if member.isDead, age < AccusationReview.refutationLimit { handleMemberChange(.died, member) }
    }
  }

  func close() {
    isClosed = true
    probing?.cancel()
    timer?.cancel()
  }

  /// The nodes that are alive or suspect, and those that gossip has declared dead but whose accusation is deferred.
  var liveNodes: [ClusterMember] {
    membership.members.filter {
      $0.meta.role == .node && ($0.isAliveOrSuspect || polledNodes[$0.name] != nil)
        && !incompatibleNodes.contains($0.name)
    }
  }

  /// The names of `liveNodes`. They are cached, because a starting coordinator requests them for every dispatcher input
  /// until all nodes have responded.
  var liveNames: [String] {
    let names = cachedNames ?? liveNodes.map(\.name)
    cachedNames = names
    return names
  }

  /// Explains why gossip fails for a node that responds over HTTP, and how to fix it.
  func gossipProblem(of member: ClusterMember) -> String? {
    switch review.symptom(of: member.name, at: loop.now) {
    case .accusedByPeers:
      "members keep suspecting it although it responds to the coordinator, so it still gets tasks. If a firewall "
        + "blocks their probes, allow UDP and TCP from all members to \(member.gossip)"
    case .ignoresChallenges:
      "it has responded over HTTP but not to gossip, and such a node is declared dead. Allow UDP and TCP from "
        + "the coordinators to \(member.gossip), and check its --advertise and its gossip key"
    case nil: nil
    }
  }

  // MARK: Polls

  /// Handles a successful poll, and reports the node's load to the dispatcher unless `review` considers the node dead.
  private func handleLoad(_ load: MemberLoad, of member: ClusterMember) {
    guard let authority = member.meta.http else { return }
    guard load.isCompatible else { return exclude(member, load) }
    if incompatibleNodes.remove(member.name) != nil { cachedNames = nil }
    let process = load.process.map { UInt64(truncatingIfNeeded: $0) }
    // To detect a restart, prefer `shardHistory` (the ID of the node's record of accepted shards), because `process`
    // also changes after the node's event loop was blocked.
    feed(.responded(member.name, process: load.shardHistory ?? process))
    guard review.state(of: member.name) != .dead else { return }
    let previous = polledNodes[member.name]
    // The address of a dead node whose return the dispatcher is waiting for.
    var awaitedAuthority: Authority? {
      dispatcher.query { $0.awaitsReturn(of: member.name) } ? nodes.authorities[member.name] : nil
    }
    // A node at a new address is treated as a new node.
    if let formerAuthority = previous?.authority ?? awaitedAuthority, formerAuthority != authority {
      dispatcher.nodeGone(member.name)
    }
    let tags = previous?.tags.updated(member.meta.tags, load) ?? ReportedTags(member.meta.tags, load)
    var report = dispatcher.report(of: member.name, load, availability(of: member, load), tags: tags)
    polledNodes[member.name] = KnownNode(report: report, authority: authority, tags: tags)
    // `liveNodes` includes a node that gossip considers dead only once it is in `polledNodes`, so the list has just
    // changed.
    if previous == nil, !member.isAliveOrSuspect { cachedNames = nil }
    report.process = process
    dispatcher.nodeSeen(report, at: authority)
  }

  /// Treats a node with another protocol number as absent. If it has replaced a process that had tasks, those are lost.
  private func exclude(_ member: ClusterMember, _ load: MemberLoad) {
    guard incompatibleNodes.insert(member.name).inserted else { return }
    let cause = load.mismatch(release: member.meta.version, as: "coordinator")
    log.error("node_incompatible", ["node": member.name, "cause": cause, "effect": "it gets no tasks"])
    forget(member.name)
    dispatcher.nodeGone(member.name)
  }

  /// Determines whether the node can take tasks. `load` is the poll response, or nil to use only gossip's metadata.
  private func availability(of member: ClusterMember, _ load: MemberLoad?) -> NodeReport.Availability {
    if review.state(of: member.name) != .alive { return .suspect }
    if member.meta.isDraining || load?.isDraining == true { return .draining }
    // Prefer the poll's `isSlow` to the value from gossip. `.open` means that the node accepts tasks normally.
    return load?.isSlow ?? member.meta.isSlow ? .slow : .open
  }

  private func handlePollFailure(of member: ClusterMember, times: Int, _ reason: String) {
    // Log once per outage. Without this warning, a node that never responded would silently get no tasks.
    if times == LoadPoller.failureThreshold {
      log.warning("node_silent", ["node": member.name, "cause": reason, "effect": "it gets no new tasks"])
    }
    guard times >= Self.maxFailedPolls, polledNodes[member.name]?.report.availability == .open else { return }
    set(.slow, of: member.name)
  }

  // MARK: Gossip

  private func handleMemberChange(_ change: MemberChange, _ member: ClusterMember) {
    cachedNames = nil
    switch change {
    case .left:
      incompatibleNodes.remove(member.name)
      feed(.removed(member.name))
      if let node = forget(member.name) { dispatcher.nodeLeft(node.report, at: node.authority) }
    case .forgotten:
      incompatibleNodes.remove(member.name)
      // A full membership table evicts members early, possibly while their accusation is still deferred.
      feed(.removed(member.name))
      apply(.dead, to: member.name)
      nodes.lostTasks.removeAll { membership.member(named: $0) != nil }
    case .suspected, .died:
      guard member.meta.role == .node else { return }
      feed(.gossip(member.name, change == .died ? .dead : .suspect))
    case .joined, .updated, .refuted:
      applyMetadata(of: member)
      feed(.gossip(member.name, .alive))
    }
  }

  /// Applies the metadata that a node announces through gossip immediately, without waiting for the next poll.
  private func applyMetadata(of member: ClusterMember) {
    guard let node = polledNodes[member.name] else { return }
    if member.meta.http != node.authority {
      forget(member.name)
      dispatcher.nodeGone(member.name)
    } else if member.meta.isDraining {
      set(.draining, of: member.name)
    } else if member.meta.isSlow {
      set(.slow, of: member.name)
    }
  }

  /// Passes an input to `review` and performs its effects. A challenge runs gossip's timers, which may call this method
  /// reentrantly, so a queue keeps the effects in order.
  private func feed(_ input: AccusationReview.Input) {
    guard !isClosed else { return }
    var effects: [AccusationReview.Effect] = []
    review.handle(input, at: loop.now, into: &effects)
    for effect in effects { pendingEffects.append(effect) }
    while let effect = pendingEffects.popFirst() {
      switch effect {
      case .apply(let name, let state): apply(state, to: name)
      case .challenge(let name, let overStream): membership.challenge(name, overStream: overStream)
      case .wake(let moment):
        timer?.cancel()
        timer = loop.schedule(at: moment) { [weak self] in self?.feed(.wake) }
      }
    }
  }

  /// Reports to the dispatcher the liveness that `review` has decided on for a node.
  private func apply(_ state: AccusationReview.State, to name: String) {
    guard let node = polledNodes[name] else { return }
    switch state {
    case .alive:
      guard node.report.availability == .suspect, let member = membership.member(named: name) else { return }
      set(availability(of: member, nil), of: name)
    case .suspect: set(.suspect, of: name)
    case .dead:
      forget(name)
      dispatcher.nodeUnreachable(name)
    }
  }

  @discardableResult
  private func forget(_ name: String) -> KnownNode? {
    cachedNames = nil
    return polledNodes.removeValue(forKey: name)
  }

  private func set(_ availability: NodeReport.Availability, of name: String) {
    guard var node = polledNodes[name], node.report.availability != availability else { return }
    node.report.availability = availability
    polledNodes[name] = node
    dispatcher.nodeSeen(node.report, at: node.authority)
  }
}
