import Clockwork
import HTTP
import Messages

/// What the coordinator knows about the nodes, apart from the load that the scheduler tracks.
///
/// Guarded by: the loop's thread.
final class NodeRegistry {
  /// The HTTP address of each node that this coordinator may use, by node name.
  var authorities: [String: Authority] = [:]
  /// Returns the names of the cluster's current nodes, or nil while no node is known. Nil differs from an empty list:
  /// nothing can be sent, and undiscovered nodes may still hold the shards of an earlier coordinator.
  var expectedNodes: () -> [String]? = { [] }
  /// The node problems that polling has detected.
  var findings = NodeFindings()
  var lostTasks = LostTasks()
  /// This process as the nodes know it through gossip; nil if it does not gossip.
  var ownProcess: MemberProcessID?
  /// When nodes joined, left or died, for the dashboard's charts.
  private(set) var marks = Marks()

  func mark(_ kind: Mark.Kind, node: String, at now: Instant) { marks.add(Mark(at: now, kind: kind, node: node)) }
}
