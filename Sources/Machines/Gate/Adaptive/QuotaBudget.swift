import Clockwork

/// Tracks the quotas that a host announces in its rate-limit headers, and delays requests until the reset of a quota
/// that is used up.
///
/// A quota's balance is what remains of it. A token quota charges each request a varying amount instead of 1. Requests
/// are identified by their sequence numbers, in the order of sending.
struct QuotaBudget: Sendable {
  /// The state of one quota.
  private struct Account {
    let id: UInt64
    var remaining: Double
    /// The newest request that `remaining` includes.
    var sequence: Int
    /// Requests up to this one were in flight when `remaining` was received, and may have reached the host earlier.
    var concurrentThrough: Int
    var observedAt: Instant
    var resetAt: Instant
    /// The first request after the reset, whose response says what is available.
    var probe: Int?
    /// Exponentially decaying sums. Their quotient is the cost of a request, which no header states for a token quota.
    var spent = 0.0
    var requests = 0.0

    /// Estimates how many more requests the quota allows, after those that its balance may not include yet.
    func affordableRequests(_ traffic: Traffic) -> Double {
      // A request costs 1 unless clearly more was spent. Reordered responses can explain a small excess.
      let cost = requests > 0 && spent > requests + 4 ? spent / requests : 1
      let unaccounted = Double(max(traffic.sent - sequence, traffic.inFlight) + traffic.elsewhere)
      // A token quota gets a safety margin, because costs vary, and continuous refills hide a part of them.
      return cost < 1.5 ? remaining - unaccounted : remaining / cost - 1.5 * unaccounted - 2
    }
  }

  /// The wait if a host announces no reset, and between probes that have no response yet.
  private static let probeDelay = Duration.seconds(1)
  /// The longest delay for the last request that a quota allows.
  private static let longestRefillCheck = Duration.seconds(5)

  private var accounts: [Account] = []

  var isEmpty: Bool { accounts.isEmpty }

  /// Call when this node takes over the host from another node. That node may have spent the remaining quota, so one
  /// request must learn the balance before the others follow.
  mutating func distrustBalances(_ traffic: Traffic, at now: Instant) {
    for index in accounts.indices where accounts[index].affordableRequests(traffic) >= 1 {
      accounts[index].remaining = 0
      accounts[index].resetAt = now
      accounts[index].concurrentThrough = traffic.sent
    }
  }

  func notBefore(_ traffic: Traffic) -> Instant {
    accounts.reduce(.zero) { latest, account in
      let affordable = account.affordableRequests(traffic)
      if affordable >= 2 { return latest }
      if affordable < 1 { return max(latest, account.resetAt) }
      // The last request is delayed. Its response shows whether the quota refills before the reset, as a token
      // bucket does.
      return max(latest, account.observedAt + min((account.resetAt - account.observedAt) / 2, Self.longestRefillCheck))
    }
  }

  /// Marks the first request after a quota's reset as its probe. If the quota is used up, the next request waits for
  /// the probe's response, or for `probeDelay`.
  mutating func didSend(_ traffic: Traffic, at now: Instant) {
    for index in accounts.indices where accounts[index].resetAt <= now {
      accounts[index].probe = accounts[index].probe ?? traffic.sent
      accounts[index].resetAt = now + Self.probeDelay
    }
  }

  mutating func update(_ quotas: [Quota], sequence: Int, _ traffic: Traffic, at now: Instant) {
    for quota in quotas {
      let report = Account(
        id: quota.id, remaining: quota.remaining, sequence: sequence, concurrentThrough: traffic.sent, observedAt: now,
        resetAt: now + (quota.reset ?? Self.probeDelay))
      if let index = accounts.firstIndex(where: { $0.id == quota.id }) {
        Self.update(&accounts[index], with: report)
      } else if accounts.count < Quota.maximumCount {
        accounts.append(report)
      }
    }
    // Drops a quota that was missing from the response to its probe, because the host no longer announces it.
    if !accounts.isEmpty { accounts.removeAll { $0.probe.map { $0 <= sequence } ?? false } }
  }

  /// Merges the balance from a response into the account. Concurrent requests may reach the host in any order, so among
  /// their responses the lowest balance counts as the latest.
  private static func update(_ account: inout Account, with report: Account) {
    let isConcurrent = report.sequence <= account.concurrentThrough
    // Ignores a late response from the quota's previous period.
    if report.sequence <= account.sequence, report.resetAt + probeDelay < account.resetAt { return }
    let spent = account.remaining - report.remaining
    let requests = max(0, report.sequence - account.sequence)
    // Learns the cost of a request, unless the quota was refilled in between.
    if spent > 0 || isConcurrent {
      let decay = requests > 0 ? 0.95 : 1
      account.spent = decay * account.spent + max(0, spent)
      account.requests = decay * account.requests + Double(requests)
    }
    if requests > 0 {
      account.sequence = report.sequence
      account.probe = nil
    }
    guard spent > 0 || !isConcurrent else { return }
    account.remaining = report.remaining
    account.concurrentThrough = report.concurrentThrough
    account.observedAt = report.observedAt
    account.resetAt = report.resetAt
  }
}
