internal import Clockwork
internal import Loop
internal import Messages

/// The load that a node reports in `GET /status`, and once a second in the response stream of every shard.
package struct NodeLoad: Sendable {
  package var capacity: Int
  package var running: Int
  package var queued: Int
  /// The number of tasks that have succeeded since the node started.
  package var done: Int
  package var failed: Int
  package var ratePerSecond: Double
  /// The lag of each event loop, in the order of the loops.
  package var lags: [Duration]
  package var isDraining: Bool
  /// The number of coordinators that have tasks on this node.
  package var coordinators = 0

  package var lag: Duration { lags.max() ?? .zero }
  package var isSlow: Bool { lag > Limits.slowLag }

  /// The load in the format that is sent to other cluster members.
  var memberLoad: MemberLoad {
    MemberLoad(
      capacity: capacity, running: running, queued: queued, coordinators: coordinators, done: done, failed: failed,
      ratePerSecond: ratePerSecond, loopLagMilliseconds: lag.inMilliseconds, isSlow: isSlow, isDraining: isDraining)
  }
}

/// Load reporting and periodic maintenance of the pool, which holds all tasks of a node.
extension TaskPool {
  package func load(lags: [Duration]) -> NodeLoad {
    NodeLoad(
      capacity: capacity, running: registry.running, queued: registry.queued, done: meter.done, failed: meter.failed,
      ratePerSecond: meter.ratePerSecond, lags: lags, isDraining: isDraining)
  }

  /// Updates the throughput and evicts old results. `NodeService` calls this once a second.
  package func tick() {
    let now = MonotonicClock.now
    meter.tick(now)
    evictOldResults(now)
  }
}
