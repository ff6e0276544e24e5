internal import Clockwork
internal import Loop
internal import Messages

/// What a node says of its load, in `GET /status` and each second on every shard's exchange.
package struct NodeLoad: Sendable {
  package var capacity: Int
  package var running: Int
  package var queued: Int
  package var done: Int
  package var failed: Int
  package var ratePerSecond: Double
  /// Of each loop, the first one's first.
  package var lags: [Duration]
  package var isDraining: Bool
  /// How many have tasks here.
  package var coordinators = 0

  package var lag: Duration { lags.max() ?? .zero }
  package var isSlow: Bool { lag > Limits.slowLag }

  /// As others are told it.
  var told: MemberLoad {
    MemberLoad(
      capacity: capacity, running: running, queued: queued, coordinators: coordinators, done: done, failed: failed,
      ratePerSecond: ratePerSecond, loopLagMilliseconds: lag.inMilliseconds, isSlow: isSlow, isDraining: isDraining)
  }
}

extension TaskPool {
  package func load(lags: [Duration]) -> NodeLoad {
    NodeLoad(
      capacity: capacity, running: table.running, queued: table.queued, done: meter.done, failed: meter.failed,
      ratePerSecond: meter.ratePerSecond, lags: lags, isDraining: isDraining)
  }

  /// Once a second, by the role.
  package func tick() {
    let now = MonotonicClock.now
    meter.tick(now)
    forgetOld(now)
  }
}
