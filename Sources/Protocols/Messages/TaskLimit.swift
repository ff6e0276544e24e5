import Clockwork

/// The cluster-wide rate and concurrency limits for all tasks that share a key (a host or a custom string).
@usableFromInline package struct TaskLimit: Hashable, Sendable {
  /// The `outageTimeout` of an adaptive limit (`isAuto`) that does not set one.
  package static let defaultOutageTimeout = Duration.seconds(600)

  /// The storage for `ratePerSecond`. Here and in the next two properties, zero means "not set": optionals would more
  /// than double the size of this type, which is stored once per host.
  @usableFromInline var rate: Double
  /// The storage for `concurrency`.
  @usableFromInline var slots: Int
  /// The storage for `outageTimeout`.
  @usableFromInline var outageMilliseconds: UInt32
  /// Whether the limit adapts to the host's responses. If so, the rate and the concurrency are upper bounds.
  @usableFromInline package var isAuto: Bool

  /// Creates an empty limit, which restricts nothing. Inlinable, like `==`, because the scheduler and the node's rate
  /// limiter compare limits for every request.
  @inlinable package init() {
    rate = 0
    slots = 0
    outageMilliseconds = 0
    isAuto = false
  }

  @inlinable package static func == (left: TaskLimit, right: TaskLimit) -> Bool {
    left.rate == right.rate && left.slots == right.slots && left.outageMilliseconds == right.outageMilliseconds
      && left.isAuto == right.isAuto
  }

  package init(
    ratePerSecond: Double? = nil, concurrency: Int? = nil, isAuto: Bool = false, outageTimeout: Duration? = nil
  ) {
    self.init()
    self.isAuto = isAuto
    self.ratePerSecond = ratePerSecond
    self.concurrency = concurrency
    self.outageTimeout = outageTimeout
  }

  /// Returns the most permissive limit that satisfies both this limit and `other`. The result is adaptive if either one
  /// is. If both set `outageTimeout`, this limit's value is used.
  package func intersection(_ other: TaskLimit) -> TaskLimit {
    TaskLimit(
      ratePerSecond: ratePerSecond.map { min($0, other.ratePerSecond ?? $0) } ?? other.ratePerSecond,
      concurrency: concurrency.map { min($0, other.concurrency ?? $0) } ?? other.concurrency,
      isAuto: isAuto || other.isAuto, outageTimeout: outageTimeout ?? other.outageTimeout)
  }

  /// The maximum number of tasks or requests started per second; nil means unlimited.
  @inlinable package var ratePerSecond: Double? {
    get { rate == 0 ? nil : rate }
    set { rate = newValue ?? 0 }
  }

  /// The maximum number of attempts in flight; nil means unlimited.
  @inlinable package var concurrency: Int? {
    get { slots == 0 ? nil : slots }
    set { slots = newValue ?? 0 }
  }

  /// How long tasks wait for a host that is down. After this time, each failure counts toward a task's maximum number
  /// of attempts. The value is rounded to milliseconds, with a minimum of 1 ms.
  package var outageTimeout: Duration? {
    get { outageMilliseconds == 0 ? nil : .milliseconds(outageMilliseconds) }
    set { outageMilliseconds = newValue.map { UInt32(min(max($0.inMilliseconds.rounded(), 1), 4e9)) } ?? 0 }
  }
}
