/// The times and bounds of the host gate and its leases.
package enum GateLimits {
  /// How long a node delays its response to a lease poll when it has nothing to report.
  package static let poll = Duration.seconds(5)
  /// A lease outlives a lost channel by 60 s; its last renewal may be one poll older than the loss.
  package static let term = Duration.seconds(60) + poll
  /// When the coordinator regrants the leases of a silent node. The extra second covers clock drift.
  package static let expiry = term + .seconds(1)
  /// A node that owes a response for so long is reported as silent.
  static let silence = Duration.seconds(2)
  /// Reports or orders in one message.
  static let itemsPerMessage = 2_000

  /// How long a node uses a lease that another node is waiting for.
  static let slice = Duration.milliseconds(500)
  /// How much longer it keeps the lease for admitted requests that are still connecting.
  static let connectGrace = Duration.milliseconds(250)
  /// A node asks for a lease between one and two of these before its rate limit allows the next start.
  static let lead = Duration.milliseconds(125)
  /// How long a node stays away from a lease whose task slots are all in use on other nodes.
  static let retry = Duration.milliseconds(100)

  /// If more URLs wait or fail in a row, a host gets no health check: one working page must not fail a large job.
  static let brokenURLs = 30
  /// Nor does it during a longer `Retry-After`, because the check delays the end of an attempt.
  static let healthCheckPause = Duration.seconds(10)

  /// A rate that could have been charged this long ago has no debt left. It exceeds every tolerance.
  static let settling = Duration.milliseconds(250)
  /// How long an unused key keeps its lease.
  static let idle = Duration.seconds(2)
  /// With more keys than this, unused ones are released promptly, with their debt.
  static let comfortableKeys = 20_000
  /// Timers handled in one call.
  static let timersPerWake = 2_000
}
