import Batch
import Gossip
import HTTP
import Loop
import Messages

/// Tells the dispatcher of the nodes: what gossip says of their lives, and they themselves of their load.
///
/// Guarded by: the loop's thread.
final class NodeWatch: @unchecked Sendable {
  private struct Known {
    var report: NodeReport
    let authority: Authority
  }

  /// A node that is alive and says nothing so often gets no new work until it does.
  private static let silencesAllowed = 2

  private let membership: Membership
  private let dispatcher: Dispatcher
  private var known: [String: Known] = [:]

  init(membership: Membership, board: LoadBoard, dispatcher: Dispatcher) {
    (self.membership, self.dispatcher) = (membership, dispatcher)
    board.onLoad = { [weak self] in self?.take($1, of: $0) }
    board.onSilence = { [weak self] in self?.noteSilence(of: $0, times: $1, $2) }
    dispatcher.unreachableNodes = { [weak board, weak membership] in
      let silences = (board?.silences ?? [:]).filter { membership?.member(named: $0.key)?.isAlive == true }
      return silences.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
    }
    membership.observe { [weak self] in self?.note($0, $1) }
  }

  private func take(_ load: MemberLoad, of member: ClusterMember) {
    guard let authority = member.meta.http else { return }
    let awaited = dispatcher.machine.awaitsReturn(of: member.name) ? dispatcher.authorities[member.name] : nil
    if let former = known[member.name]?.authority ?? awaited, former != authority { dispatcher.nodeGone(member.name) }
    var report = dispatcher.report(
      of: member.name, at: authority, load, Self.availability(of: member, load), tags: member.meta.tags)
    known[member.name] = Known(report: report, authority: authority)
    // Older releases name their process only in gossip, which lags a restart by a moment.
    report.process = (load.process ?? member.meta.started.map { Int($0) }).map { UInt64(truncatingIfNeeded: $0) }
    dispatcher.nodeSeen(report, at: authority)
  }

  private static func availability(of member: ClusterMember, _ load: MemberLoad?) -> NodeReport.Availability {
    if !member.isAlive { return .suspect }
    if member.meta.isDraining || load?.isDraining == true { return .draining }
    return load?.isSlow ?? member.meta.isSlow ? .slow : .open
  }

  /// Gossip's word counts at once, without waiting for the node's own.
  private func note(_ change: MemberChange, _ member: ClusterMember) {
    guard let node = known[member.name] else { return }
    switch change {
    case .left:
      known[member.name] = nil
      dispatcher.nodeLeft(node.report, at: node.authority)
    case .died, .forgotten:
      known[member.name] = nil
      dispatcher.nodeUnreachable(member.name)
    case .suspected: set(.suspect, of: member.name)
    case .joined, .updated, .refuted:
      if member.meta.http != node.authority {
        known[member.name] = nil
        dispatcher.nodeGone(member.name)
      } else if member.meta.isDraining {
        set(.draining, of: member.name)
      } else if member.meta.isSlow {
        set(.slow, of: member.name)
      } else if node.report.availability == .suspect, change != .updated {
        set(.open, of: member.name)
      }
    }
  }

  private func noteSilence(of member: ClusterMember, times: Int, _ reason: String) {
    // Once, until it answers: one that never did would get no tasks without a word.
    if times == LoadBoard.notableSilences {
      dispatcher.log.warning("node_silent", ["node": member.name, "cause": reason, "effect": "it gets no new tasks"])
    }
    guard times >= Self.silencesAllowed, known[member.name]?.report.availability == .open else { return }
    set(.slow, of: member.name)
  }

  private func set(_ availability: NodeReport.Availability, of name: String) {
    guard var node = known[name], node.report.availability != availability else { return }
    node.report.availability = availability
    known[name] = node
    dispatcher.nodeSeen(node.report, at: node.authority)
  }
}
