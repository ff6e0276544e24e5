/// Timeouts and limits of the host gate, which enforces rate and concurrency limits on a node for each key (a host or a
/// custom name).
///
/// The coordinator grants each key's lease (the right to use its limit) to one node at a time, over a long poll. A
/// start is the moment at which a task begins to run or a request is sent. Debt is the wait that recent starts still
/// impose under a rate limit.
package enum GateLimits {
  /// How long a node delays its response to a lease poll when it has nothing to report.
  package static let pollTimeout = Duration.seconds(5)
  /// How long the coordinator waits for that response.
  package static let pollDeadline = pollTimeout * 2
  /// How long a lease is valid. It outlives a lost channel by 60 s, and its last renewal may be one poll older than the
  /// loss.
  package static let leaseDuration = Duration.seconds(60) + pollTimeout
  /// When the coordinator regrants the leases of a silent node. The extra second covers clock drift.
  package static let expiry = leaseDuration + .seconds(1)
  /// A node whose response is overdue by this long is reported as silent.
  static let silenceThreshold = Duration.seconds(2)
  /// The maximum number of lease reports (from a node) or lease orders (from the coordinator) in one message.
  static let itemsPerMessage = 2_000

  /// How long a node uses a lease that another node is waiting for.
  static let timeSlice = Duration.milliseconds(500)
  /// How much longer it keeps the lease for admitted requests that are still connecting.
  static let connectGrace = Duration.milliseconds(250)
  /// A node asks for a lease between one and two times this long before its rate limit allows the next start.
  static let leadTime = Duration.milliseconds(125)
  /// How long a node waits before it asks again for a lease whose task slots are all in use on other nodes.
  static let retryDelay = Duration.milliseconds(100)

  /// A task that waits this long for a connection or a worker process is reported as still queued.
  package static let heldReportDelay = Duration.milliseconds(100)
  /// The delay before task starts are reported to a coordinator that waits for them before it sends more tasks.
  static let startReportDelay = Duration.milliseconds(10)
  /// How often a shard checks whether the set of its tasks that have not started has changed.
  static let heldReportInterval = Duration.milliseconds(500)

  /// If more URLs than this are waiting or fail in a row, the host gets no health check (a request for a URL that has
  /// worked). One working page must not cause a large job's tasks to fail.
  static let maxBrokenURLs = 30
  /// A host also gets no health check during a `Retry-After` longer than this, because the check delays the end of an
  /// attempt.
  static let healthCheckPause = Duration.seconds(10)

  /// How long after a rate limit allows the next start its debt counts as gone. This exceeds the time by which `Pace`
  /// may backdate a start.
  static let settlingTime = Duration.milliseconds(250)
  /// How long an unused key keeps its lease.
  static let idleTimeout = Duration.seconds(2)
  /// With more keys than this, unused ones are released promptly, with their debt.
  static let softMaxKeys = 20_000
  /// Timers handled in one call.
  static let timersPerWake = 2_000
}
