import Messages
import Swim

/// A one-word summary of a cluster member's health, for overviews of large clusters. It combines the gossip state with
/// the slow and draining flags that the member reports about itself.
///
/// - `alive`: running, with neither flag set.
/// - `slow`: alive, but its event loops lag.
/// - `draining`: alive, but finishing its work before shutdown.
/// - `suspect`: it failed a gossip probe, and may still refute the suspicion.
/// - `dead`: gossip declared it failed.
/// - `left`: it left the cluster gracefully.
package enum NodeCondition: Int, Sendable {
  case alive, slow, draining, suspect, dead, left
}

extension NodesReport {
  package func condition(of member: ClusterMember) -> NodeCondition {
    switch member.state {
    case .alive where member.meta.isDraining || load(of: member)?.isDraining == true: .draining
    case .alive: isSlow(member) ? .slow : .alive
    case .suspect: .suspect
    case .dead: .dead
    case .left: .left
    }
  }
}
