import Messages
import Swim

/// A one-word summary of a node's health, for overviews of large clusters. It combines the gossip state with the node's
/// slow and draining flags.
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
