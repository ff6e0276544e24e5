import Clockwork
import Messages

/// How far ahead of their start the tasks of a limited key are sent.
enum Lookahead {
  /// The node has no gate, so a task starts on arrival and the limit must hold at dispatch.
  case none
  /// The node's gate enforces the limit. The pace at dispatch only bounds how many tasks wait there.
  case gate(pace: Double, queue: Double)

  /// Enough for one exchange per second.
  static let repeatable = Lookahead.gate(pace: 2, queue: 2)
  /// Starts of repeatable tasks are reported only twice a second, so the queue looks longer than it is.
  static let crowded = Lookahead.gate(pace: 0.1, queue: 0.6)
  /// These end `unknown` if their node dies.
  static let unrepeatable = Lookahead.gate(pace: 0.25, queue: 0.25)
}

/// The limits of one key at dispatch. Each holds by itself, and together they stay within the highest.
///
/// Rates use the generic cell rate algorithm (ITU-T I.371).
struct KeyLimiter: Sendable {
  /// The tasks that have the same limit.
  private struct Share: Sendable {
    let limit: TaskLimit
    var occupancy = Occupancy()
    /// The scheduled start of the last task that was sent, which may be in the future.
    var lastStart: Instant?
    /// The same among tasks for nodes without a gate. Those start on arrival, so no refund can undo it.
    var ungatedStart: Instant?
    /// Reported starts, decaying within about a second; roughly the starts per second.
    var recentStarts = 0.0
    var startedAt = Instant.zero

    var due: Instant { KeyLimiter.due(after: lastStart, rate: limit.ratePerSecond) }

    func startRate(at now: Instant) -> Double { recentStarts / (1 + (now - startedAt).inSeconds) }
  }

  private var shares: [Share] = []
  /// The same over all limits.
  private(set) var lastStart: Instant?
  /// Until when `lastStart` matters although no share says so.
  private var inheritedUntil = Instant.zero

  /// When all rates allow a start again.
  var settled: Instant { shares.reduce(inheritedUntil) { max($0, $1.due) } }

  mutating func inherit(_ debt: RateDebt) {
    (lastStart, inheritedUntil) = (max(lastStart ?? debt.lastStart, debt.lastStart), max(inheritedUntil, debt.settled))
    for index in shares.indices where shares[index].lastStart == nil { shares[index].lastStart = lastStart }
  }

  // MARK: Credit

  /// Tasks are released in groups, unless the last `waiting` ones fit or a concurrency slot is free.
  ///
  /// - Returns: how many tasks may be sent; if none, also when time alone changes that.
  func credit(_ limit: TaskLimit, waiting: Int, _ lookahead: Lookahead, at now: Instant) -> (Int, retryAt: Instant?) {
    let share = shares.first { $0.limit == limit } ?? Share(limit: limit, lastStart: lastStart)
    var (credit, horizon, group) = (Int.max, 0.0, 1)
    switch lookahead {
    case .none:
      credit = freeSlots(of: share)
      if let rate = limit.ratePerSecond {
        horizon = max(0, (rate * SchedulerLimits.limitBurst.inSeconds).rounded(.down) - 1) / rate
      }
    case .gate(let pace, let queue):
      credit = Self.queueCredit(of: share, seconds: queue, waiting: waiting, at: now)
      (horizon, group) = (pace, max(1, min(waiting, credit, Int((limit.ratePerSecond ?? 0) * pace / 2))))
    }
    guard credit > 0 else { return (0, nil) }
    guard let rate = limit.ratePerSecond else { return (credit, nil) }
    let highest = highestRate(besides: rate, at: now)
    var retryAt: Instant?
    for (due, rate) in [(share.due, rate), (Self.due(after: lastStart, rate: highest), highest)] {
      let starts = (horizon - (max(due, now) - now).inSeconds) * rate + 1 + 1e-6
      credit = min(credit, Int(max(0, min(starts, 1e9))))
      guard starts < Double(group) else { continue }
      let opens = due + Self.seconds(Double(group - 1) / rate - horizon)
      retryAt = max(retryAt ?? opens, opens, now + .nanoseconds(1))
    }
    return retryAt == nil ? (credit, nil) : (0, retryAt)
  }

  /// Whether the gate has tasks for that long under each limit, even at its full rate.
  func hasQueue(for time: Duration) -> Bool {
    !shares.isEmpty
      && shares.allSatisfy { Double($0.occupancy.gated) >= ($0.limit.ratePerSecond ?? .infinity) * time.inSeconds }
  }

  private func freeSlots(of share: Share) -> Int {
    guard let own = share.limit.concurrency else { return .max }
    var (highest, outstanding) = (own, 0)
    for other in shares where other.occupancy.outstanding > 0 {
      highest = max(highest, other.limit.concurrency ?? .max)
      outstanding += other.occupancy.outstanding
    }
    return min(own - share.occupancy.outstanding, highest - outstanding)
  }

  /// The queue at the gate follows the reported starts, because a slow host, an adaptive limit or a flow's later
  /// requests can keep them far below the nominal limit.
  private static func queueCredit(of share: Share, seconds: Double, waiting: Int, at now: Instant) -> Int {
    let limit = share.limit
    let floor =
      if limit.isAuto {
        max(2, SchedulerLimits.adaptiveQueuePerSecond * seconds)
      } else if let slots = limit.concurrency {
        // With a low rate, a queue of one task per slot would be refilled task by task.
        seconds >= 1 ? max(Double(slots), min((limit.ratePerSecond ?? 0) * seconds + 2, 8)) : 0
      } else {
        (limit.ratePerSecond ?? 0) * seconds + 2
      }
    let size = Int(min(max(floor, share.startRate(at: now) * seconds), Double(SchedulerLimits.longestGateQueue)))
    let credit = size - share.occupancy.unstarted
    let freeSlots = limit.isAuto ? 0 : (limit.concurrency ?? 0) - share.occupancy.outstanding
    return freeSlots > 0 || credit >= min(waiting, max(1, size / 2)) ? max(credit, freeSlots) : 0
  }

  // MARK: Accounting

  /// A new limit begins one interval after the key's last start. Tracking it fixes that moment, which the starts under
  /// other limits would otherwise postpone forever.
  mutating func track(_ limit: TaskLimit, at now: Instant) { _ = index(of: limit, at: now) }

  mutating func apply(_ transition: Transition, _ limit: TaskLimit, at now: Instant) {
    let index = index(of: limit, at: now)
    shares[index].occupancy.apply(transition)
    guard transition.isStart else { return }
    shares[index].recentStarts = shares[index].startRate(at: now) + Double(transition.tasks)
    shares[index].startedAt = now
  }

  mutating func charge(_ tasks: Int, _ limit: TaskLimit, hasGate: Bool, at now: Instant) {
    guard let rate = limit.ratePerSecond else { return lastStart = max(lastStart ?? now, now) }
    let (index, highest) = (index(of: limit, at: now), highestRate(besides: rate, at: now))
    shares[index].lastStart = max(shares[index].due, now) + Self.seconds(Double(tasks - 1) / rate)
    lastStart = max(Self.due(after: lastStart, rate: highest), now) + Self.seconds(Double(tasks - 1) / highest)
    if !hasGate { shares[index].ungatedStart = shares[index].lastStart }
  }

  /// For tasks that an earlier coordinator paid for, and that may have started just now.
  mutating func assumeStart(_ limit: TaskLimit, hasGate: Bool, at now: Instant) {
    let index = index(of: limit, at: now)
    shares[index].lastStart = max(shares[index].lastStart ?? now, now)
    lastStart = max(lastStart ?? now, now)
    if !hasGate { shares[index].ungatedStart = shares[index].lastStart }
  }

  /// For a task that came back from a gate without having started.
  mutating func refund(_ limit: TaskLimit, at now: Instant) {
    guard let rate = limit.ratePerSecond, let index = shares.firstIndex(where: { $0.limit == limit }) else { return }
    shares[index].lastStart = refunded(shares[index].lastStart, rate: rate)
    lastStart = refunded(lastStart, rate: highestRate(besides: rate, at: now))
  }

  private func refunded(_ start: Instant?, rate: Double) -> Instant? {
    guard let start else { return nil }
    let earlier = start + Self.seconds(-1 / rate)
    guard let floor = shares.compactMap(\.ungatedStart).max() else { return earlier }
    // The floor may come from another limit, and a refund never delays anything.
    return min(start, max(earlier, floor))
  }

  private mutating func index(of limit: TaskLimit, at now: Instant) -> Int {
    if let index = shares.firstIndex(where: { $0.limit == limit }) { return index }
    if shares.count >= SchedulerLimits.limitsPerKey {
      inheritedUntil = settled
      shares.removeAll { $0.occupancy.outstanding == 0 }
    }
    shares.append(Share(limit: limit, lastStart: lastStart))
    return shares.count - 1
  }

  /// Of the rates that are in use, or that made the last start.
  private func highestRate(besides rate: Double, at now: Instant) -> Double {
    shares.reduce(rate) { highest, share in
      guard let other = share.limit.ratePerSecond, other > highest else { return highest }
      return share.lastStart == lastStart || share.due + SchedulerLimits.rateInUse > now ? other : highest
    }
  }

  private static func due(after lastStart: Instant?, rate: Double?) -> Instant {
    guard let lastStart, let rate else { return .zero }
    return lastStart + seconds(1 / rate)
  }

  private static func seconds(_ seconds: Double) -> Duration {
    .nanoseconds(Int64((max(-1e9, min(seconds, 1e9)) * 1e9).rounded()))
  }
}

/// All that has to be remembered of a key that is unused but still within an interval of its rate.
struct RateDebt: Sendable {
  let lastStart: Instant
  let settled: Instant
}
