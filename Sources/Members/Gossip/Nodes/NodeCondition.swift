import Messages
import Swim

/// How a node is, in one word: what of it matters most to who looks at a thousand of them.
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
