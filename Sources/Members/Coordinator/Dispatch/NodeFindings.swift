import Batch
import Gossip
import Messages

/// The node problems that polls reveal, for batches, results and the dashboard. An embedded coordinator
/// polls no node, and so has no findings.
///
/// Guarded by: the loop's thread.
struct NodeFindings {
  weak var board: LoadPoller?

  /// The nodes that run but do not respond over HTTP, so that they get no tasks.
  var unreachable: [(name: String, cause: String)] { board?.unreachableNodes ?? [] }

  /// A node measures `late_ms` by its own clock, so a wrong clock makes late results look punctual.
  func addingClockWarnings(to news: ShardNews, from node: String) -> ShardNews {
    guard case .results(var ends) = news, ends.contains(where: { $0.lateMilliseconds != nil }),
      let discrepancy = board?.clockOffset(of: node)?.discrepancy
    else { return news }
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
