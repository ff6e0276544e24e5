import Batch
import Clockwork

/// What the coordinator learns of the nodes: from gossip of their lives, from themselves of their load.
extension BatchWorld {
  /// Less often while a coordinator with nothing to do settles: that takes a minute in which nothing happens.
  private var pollInterval: Duration { endsWatched && !checkers.idleness.isWatching ? .seconds(10) : .seconds(1) }
  /// A node that is alive and says nothing so often gets no new work until it does.
  private static let silencesAllowed = 2

  mutating func hear(_ rumour: Rumour, of node: Int) {
    trace.line(now, "\(workers[node].name) has \(rumour)")
    switch rumour {
    case .joined:
      coordinator?.suspects.remove(node)
      if coordinator?.polled.insert(node).inserted == true { poll(node) }
      set(.open, of: node)
    case .suspected:
      coordinator?.suspects.insert(node)
      set(.suspect, of: node)
    case .died:
      coordinator?.polled.remove(node)
      coordinator?.known[node] = nil
      withBroker { broker, _ in broker.nodeGone(node) }
      feed(fault == .trustsGossip ? .nodeGone(workers[node].name) : .nodeUnreachable(workers[node].name))
    case .left:
      coordinator?.polled.remove(node)
      withBroker { broker, _ in broker.nodeGone(node) }
      if let known = coordinator?.known.removeValue(forKey: node) { feed(.nodeLeft(known.report)) }
    }
  }

  /// Gossip's word counts at once, without waiting for the node's own.
  private mutating func set(_ availability: NodeReport.Availability, of node: Int) {
    guard var report = coordinator?.known[node]?.report, report.availability != availability else { return }
    report.availability = availability
    coordinator?.known[node]?.report = report
    feed(.node(report))
  }

  mutating func poll(_ node: Int) {
    guard let life = coordinator?.life, coordinator?.polled.contains(node) == true else { return }
    heap.plan(.poll(node, life: life), at: now + pollInterval)
    if fault == .restless { feed(.wake) }
    guard workers[node].isReachable else {
      let silences = (coordinator?.known[node]?.silences ?? 0) + 1
      coordinator?.known[node]?.silences = silences
      if silences == Self.silencesAllowed, coordinator?.known[node]?.report.availability == .open {
        set(.slow, of: node)
      }
      return
    }
    let isSlow = workers[node].slowness > 1 && generator.happens(0.5)
    let report = workers[node].report(isSlow ? .slow : .open, to: present, fault)
    heap.plan(.report(node, life: life, report, enforcesLimits: workers[node].enforcesLimits), at: now + delay())
  }

  mutating func take(_ report: NodeReport, of node: Int, enforcesLimits: Bool) {
    guard coordinator?.polled.contains(node) == true else { return }
    if enforcesLimits { coordinator?.released.remove(report.name) } else { coordinator?.released.insert(report.name) }
    withBroker { $0.nodeSeen(node, enforcesLimits: enforcesLimits, at: $1) }
    var report = report
    report.enforcesLimits = enforcesLimits
    if coordinator?.suspects.contains(node) == true { report.availability = .suspect }
    coordinator?.known[node] = VirtualCoordinator.Known(report: report)
    coordinator?.known[node]?.report.process = nil
    feed(.node(report))
    lookForHunger()
  }
}
