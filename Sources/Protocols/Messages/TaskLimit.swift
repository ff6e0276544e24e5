import Clockwork

/// The rate and concurrency limits for all tasks with one key, across the cluster.
package struct TaskLimit: Hashable, Sendable {
  /// How long a host may be down under an adaptive limit that sets no `outageTimeout`.
  package static let defaultOutageTimeout = Duration.seconds(600)

  // Zero means "not set". Optionals would more than double the size of a value that is stored once per host.
  private var rate = 0.0
  private var slots = 0
  private var outageMilliseconds: UInt32 = 0
  /// Whether the limit adapts to the host. The rate and the concurrency are then its ceiling.
  package var isAuto: Bool

  package init(
    ratePerSecond: Double? = nil, concurrency: Int? = nil, isAuto: Bool = false, outageTimeout: Duration? = nil
  ) {
    self.isAuto = isAuto
    self.ratePerSecond = ratePerSecond
    self.concurrency = concurrency
    self.outageTimeout = outageTimeout
  }

  /// Starts per second; nil is unlimited.
  package var ratePerSecond: Double? {
    get { rate == 0 ? nil : rate }
    set { rate = newValue ?? 0 }
  }

  /// Attempts in flight; nil is unlimited.
  package var concurrency: Int? {
    get { slots == 0 ? nil : slots }
    set { slots = newValue ?? 0 }
  }

  /// How long tasks wait for a host that is down before their attempts count. In whole milliseconds, at least one.
  package var outageTimeout: Duration? {
    get { outageMilliseconds == 0 ? nil : .milliseconds(outageMilliseconds) }
    set { outageMilliseconds = newValue.map { UInt32(min(max($0.inMilliseconds.rounded(), 1), 4e9)) } ?? 0 }
  }
}
