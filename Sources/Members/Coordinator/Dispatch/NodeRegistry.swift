import Clockwork
import HTTP

/// What the coordinator knows about the nodes, apart from the load that the scheduler tracks.
///
/// Guarded by: the loop's thread.
final class NodeRegistry {
  /// The address of each admitted node's HTTP API, by node name.
  var authorities: [String: Authority] = [:]
  /// The names of the nodes that are in the cluster now. Nil while no node is known: nothing could be sent then, and
  /// unknown nodes may still hold the shards of an earlier coordinator.
  var expectedNodes: () -> [String]? = { [] }
  var findings = NodeFindings()
  var lostTasks = LostTasks()
  /// When nodes joined, left or died, for the dashboard's charts.
  private(set) var marks = Marks()

  func mark(_ kind: Mark.Kind, node: String, at now: Instant) { marks.add(Mark(at: now, kind: kind, node: node)) }
}
