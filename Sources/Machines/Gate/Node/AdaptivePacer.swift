import Clockwork
import Messages

/// Paces a host's requests by its `AdaptiveLimit`, which learns the load that the host can take. It restricts nothing
/// until it has a ceiling (the user's limit). Both steps of a request are paced: its admission, which gives it a
/// concurrency slot, and its start.
struct AdaptivePacer: Sendable {
  /// Has at most one element. The array stores the limit out of line, because it is large and most hosts have none.
  private var limit: [AdaptiveLimit] = []
  private var admissions = Pace()
  private var starts = Pace()
  /// The limit's current values. Computing them on an element of an array would copy the whole limit.
  private(set) var concurrency = Int.max
  private(set) var ratePerSecond: Double?
  private var notBefore = Instant.zero

  var isDown: Bool { !limit.isEmpty && limit[0].isDown }
  var isPacing: Bool { !limit.isEmpty && limit[0].isPacing }
  var quotaAvailableAt: Instant { limit.isEmpty ? .zero : limit[0].quotaAvailableAt }
  var retainUntil: Instant { limit.isEmpty ? .zero : limit[0].retainUntil }
  var nextIncrease: Instant? { limit.isEmpty ? nil : limit[0].nextIncrease }

  func healthCheck(after url: UInt64) -> HealthCheck? { limit.isEmpty ? nil : limit[0].healthCheck(after: url) }

  /// Sets the ceiling to the most permissive of the limits. If any of them has no rate, or no concurrency, neither has
  /// the ceiling.
  mutating func setCeiling(highestOf limits: [TaskLimit]) {
    let rates = limits.compactMap(\.ratePerSecond)
    let slots = limits.compactMap(\.concurrency)
    let ceiling = TaskLimit(
      ratePerSecond: rates.count == limits.count ? rates.max() : nil,
      concurrency: slots.count == limits.count ? slots.max() : nil, isAuto: true,
      outageTimeout: limits.map { $0.outageTimeout ?? TaskLimit.defaultOutageTimeout }.max())
    if limit.isEmpty { limit = [AdaptiveLimit(ceiling: ceiling)] }
    update { $0.ceiling = ceiling }
  }

  /// Every change of the limit goes through here. Nil without a limit.
  @inline(__always)
  private mutating func update<Result>(_ change: (inout AdaptiveLimit) -> Result) -> Result? {
    guard !limit.isEmpty else { return nil }
    defer { (concurrency, ratePerSecond, notBefore) = Self.values(of: &limit[0]) }
    return change(&limit[0])
  }

  @inline(never)
  private static func values(of limit: inout AdaptiveLimit) -> (Int, Double?, Instant) {
    (limit.concurrency, limit.ratePerSecond.map { max($0, 1e-6) }, limit.notBefore)
  }

  /// Passes on whether this node holds the lease (the right to use the host's limit), and the load of the other nodes.
  mutating func updateSharedState(hasLease: Bool, remoteInFlight: Int, at now: Instant) {
    update { $0.updateSharedState(hasLease: hasLease, elsewhere: remoteInFlight, at: now) }
  }

  /// The earliest time for the next start, or for the next admission.
  func due(isStart: Bool) -> Instant {
    max(notBefore, ratePerSecond.map { (isStart ? starts : admissions).due(at: $0) } ?? .zero)
  }

  mutating func admit(waitingSince: Instant, at now: Instant) {
    guard let rate = ratePerSecond else { return admissions.advance(to: now) }
    admissions.charge(rate, earliest: waitingSince, at: now)
  }

  /// Records a start, and sets the ticket with which its outcome is later reported. A request whose earlier start
  /// expired unused keeps its ticket, so that it is not counted twice.
  mutating func start(_ ticket: inout AdaptiveLimit.Ticket?, timeoutSeconds: Float, at now: Instant) {
    if let rate = ratePerSecond { starts.charge(rate, earliest: .zero, at: now) } else { starts.advance(to: now) }
    if ticket == nil { ticket = update { $0.didSend(timeoutSeconds: Double(timeoutSeconds), at: now) } }
  }

  /// Returns whether the outcome is a failure that does not count as an attempt.
  mutating func observe(
    _ outcome: HostOutcome, ticket: AdaptiveLimit.Ticket?, url: UInt64, admittedAt: Instant, at now: Instant
  ) -> Bool {
    update { $0.observe(outcome, ticket: ticket, url: url, admittedAt: admittedAt, at: now) } ?? false
  }
}
