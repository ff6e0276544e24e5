import Batch
import Gossip
import Messages

/// Exposes the node problems that load polling has detected, for use in batch status, results and the dashboard. A
/// coordinator that is embedded in a single process with its node does not poll, and so has no findings.
///
/// Guarded by: the loop's thread.
struct NodeFindings {
  weak var poller: LoadPoller?

  /// The nodes that are alive but do not respond over HTTP, and therefore get no tasks.
  var unreachable: [(name: String, cause: String)] { poller?.unreachableNodes ?? [] }

  /// Names a node that gets no tasks because it has another protocol number, and the fix.
  var protocolMismatch: String? { poller?.incompatibleNode.map { "node \($0.name) gets no tasks because \($0.cause)" } }

  /// Adds a warning to results that carry `late_ms` (how late the task started) if the node's clock is skewed. A node
  /// measures `late_ms` with its own clock, so skew can make late results look punctual.
  func addingClockWarnings(to event: ShardEvent, from node: String) -> ShardEvent {
    guard case .results(var ends) = event, ends.contains(where: { $0.lateMilliseconds != nil }),
      let discrepancy = poller?.clockOffset(of: node)?.discrepancy
    else { return event }
    let message =
      "the clock of node \(node) is \(discrepancy) the coordinator's, and late_ms does not include that; "
      + "synchronize both machines with NTP"
    for index in ends.indices where ends[index].lateMilliseconds != nil {
      var warnings = ends[index].warnings ?? TaskWarnings()
      warnings.add(.clockOffset, message)
      ends[index].warnings = warnings
    }
    return .results(ends)
  }
}
