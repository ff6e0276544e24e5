import Clockwork

/// Spends the quotas that a host announces, and waits for the reset of one that is used up.
struct QuotaBudget: Sendable {
  private struct Account {
    let id: UInt64
    var remaining: Double
    /// The newest request that `remaining` includes.
    var sequence: Int
    var observedAt: Instant
    var resetAt: Instant
    /// The first request after the reset, whose response says what is available.
    var probe: Int?
    /// Decaying sums. Their quotient is the cost of a request, which for tokens no header states.
    var spent = 0.0
    var requests = 0.0

    func affordableRequests(_ traffic: Traffic) -> Double {
      let cost = requests > 0 ? max(1, spent / requests) : 1
      let unaccounted = Double(max(traffic.sent - sequence, traffic.inFlight))
      // Costs vary, and a quota that refills continuously hides a part of them.
      return cost < 1.5 ? remaining - unaccounted : remaining / cost - 1.5 * unaccounted - 2
    }
  }

  /// The wait if a host announces no reset, and between probes that have no response yet.
  private static let probeDelay = Duration.seconds(1)
  private static let longestRefillCheck = Duration.seconds(5)

  private var accounts: [Account] = []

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

  mutating func didSend(_ traffic: Traffic, at now: Instant) {
    for index in accounts.indices where accounts[index].resetAt <= now {
      accounts[index].probe = accounts[index].probe ?? traffic.sent
      accounts[index].resetAt = now + Self.probeDelay
    }
  }

  mutating func update(_ quotas: [Quota], sequence: Int, at now: Instant) {
    for quota in quotas {
      let resetAt = now + (quota.reset ?? Self.probeDelay)
      if let index = accounts.firstIndex(where: { $0.id == quota.id }) {
        Self.update(&accounts[index], remaining: quota.remaining, resetAt: resetAt, sequence: sequence, at: now)
      } else if accounts.count < Quota.maximumCount {
        accounts.append(
          Account(id: quota.id, remaining: quota.remaining, sequence: sequence, observedAt: now, resetAt: resetAt))
      }
    }
    // The host no longer announces these.
    if !accounts.isEmpty { accounts.removeAll { $0.probe.map { $0 <= sequence } ?? false } }
  }

  private static func update(
    _ account: inout Account, remaining: Double, resetAt: Instant, sequence: Int, at now: Instant
  ) {
    guard sequence > account.sequence else {
      // Requests overtake each other. An older one can only lower the balance, and only within the same period.
      if resetAt + probeDelay >= account.resetAt { account.remaining = min(account.remaining, remaining) }
      return
    }
    if remaining < account.remaining {
      account.spent = 0.95 * account.spent + account.remaining - remaining
      account.requests = 0.95 * account.requests + Double(sequence - account.sequence)
    }
    (account.remaining, account.sequence, account.probe) = (remaining, sequence, nil)
    (account.observedAt, account.resetAt) = (now, resetAt)
  }
}
