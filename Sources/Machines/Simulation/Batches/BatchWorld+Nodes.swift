import Batch
import Clockwork
import Gate
import HTTP

/// Simulates how a coordinator tracks its nodes: gossip reports whether they are alive, and polling reports their load.
///
/// Gossip passes through `AccusationReview`, which holds back a suspect or dead verdict while the node responds to
/// polls. A `life` is the number of one coordinator process. The broker is the part of a coordinator that leases rate
/// limits to nodes. `fault` is a bug planted on purpose to test an invariant checker.
extension BatchWorld {
  /// Polling slows down after the last batch, during the uneventful minute before the idleness check begins.
  private var pollInterval: Duration { haveBatchesEnded && !checkers.idleness.isWatching ? .seconds(10) : .seconds(1) }
  /// A live node that misses this many consecutive polls gets no new work until it responds again.
  private static let maxMissedPolls = 2

  mutating func handleMembershipChange(_ change: MembershipChange, of node: Int) {
    let name = nodes[node].name
    trace.line(now, "\(name) has \(change)")
    switch change {
    case .joined:
      coordinator?.liveNodes.insert(node)
      review(.gossip(name, .alive))
      if coordinator?.polled.insert(node).inserted == true { poll(node) }
    case .suspected: review(.gossip(name, .suspect))
    case .died: review(.gossip(name, .dead))
    case .left:
      review(.removed(name))
      coordinator?.polled.remove(node)
      coordinator?.liveNodes.remove(node)
      feedBroker(.nodeGone(name))
      if let knownNode = coordinator?.knownNodes.removeValue(forKey: node) {
        feedDispatcher(.nodeLeft(knownNode.report))
      }
    }
  }

  /// Passes an input to `AccusationReview` and performs its effects. A challenge asks a node to refute the gossip.
  mutating func review(_ input: AccusationReview.Input) {
    guard let coordinator else { return }
    var effects: [AccusationReview.Effect] = []
    coordinator.review.handle(input, at: now, into: &effects)
    for effect in effects {
      switch effect {
      case .apply(let name, let state): if let node = VirtualNode.number(of: name) { apply(state, to: node) }
      case .challenge(let name, let overStream):
        guard let node = VirtualNode.number(of: name), fault != .obeysAccusations else { continue }
        eventQueue.plan(.challenge(node, life: coordinator.life, overStream: overStream), at: now)
      case .wake(let time): if !haveBatchesEnded { eventQueue.plan(.review(life: coordinator.life), at: time) }
      }
    }
  }

  private mutating func apply(_ state: AccusationReview.State, to node: Int) {
    switch state {
    case .alive:
      coordinator?.liveNodes.insert(node)
      setAvailability(.open, of: node)
    case .suspect: setAvailability(.suspect, of: node)
    case .dead:
      coordinator?.liveNodes.remove(node)
      coordinator?.knownNodes[node] = nil
      feedBroker(.nodeGone(nodes[node].name))
      feedDispatcher(fault == .trustsGossip ? .nodeGone(nodes[node].name) : .nodeUnreachable(nodes[node].name))
    }
  }

  /// Updates whether the node may get work, and notifies the scheduler. `.open` means that the node is fully available.
  private mutating func setAvailability(_ availability: NodeReport.Availability, of node: Int) {
    guard var report = coordinator?.knownNodes[node]?.report, report.availability != availability else { return }
    report.availability = availability
    coordinator?.knownNodes[node]?.report = report
    feedDispatcher(.node(report))
  }

  mutating func poll(_ node: Int) {
    guard let life = coordinator?.life, coordinator?.keepsPolling(node, at: now) == true else { return }
    eventQueue.plan(.poll(node, life: life), at: now + pollInterval)
    if fault == .wakesSpuriously { feedDispatcher(.wake) }
    guard nodes[node].isReachable else {
      let missedPolls = (coordinator?.knownNodes[node]?.missedPolls ?? 0) + 1
      coordinator?.knownNodes[node]?.missedPolls = missedPolls
      if missedPolls == Self.maxMissedPolls, coordinator?.knownNodes[node]?.report.availability == .open {
        setAvailability(.slow, of: node)
      }
      return
    }
    let isSlow = nodes[node].slowness > 1 && generator.happens(0.5)
    let report = nodes[node].report(isSlow ? .slow : .open, to: currentSeat, fault)
    eventQueue.plan(.report(node, life: life, report), at: now + delay())
  }

  /// Handles a node's response to a poll.
  mutating func handleReport(_ report: NodeReport, of node: Int) {
    guard coordinator?.polled.contains(node) == true else { return }
    if fault != .obeysAccusations { review(.responded(report.name, process: report.process)) }
    let state = coordinator?.review.state(of: report.name)
    guard state != .dead else { return }
    feedBroker(.nodeSeen(report.name, at: Authority(host: report.name, port: 0)))
    var report = report
    if state == .suspect { report.availability = .suspect }
    coordinator?.knownNodes[node] = VirtualCoordinator.KnownNode(report: report)
    // The scheduler takes a report with a process ID as proof that the process is alive. `setAvailability` resends the
    // stored report without contacting the node, so the stored report must have no process ID.
    coordinator?.knownNodes[node]?.report.process = nil
    feedDispatcher(.node(report))
    checkStarvation()
  }
}
