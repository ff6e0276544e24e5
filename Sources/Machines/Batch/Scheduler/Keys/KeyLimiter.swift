import Clockwork
import Messages

/// How far ahead of their start time rate-limited tasks are sent to a node. They wait there at the gate, the component
/// that holds tasks until their rate and concurrency limits allow them to start.
enum Lookahead {
  /// For a task that is useful only if it starts on arrival, so that the limit must allow it at dispatch.
  case none
  /// The node's gate enforces the limit, so dispatch only bounds how many tasks wait there. `pace` is how many seconds
  /// tasks may be sent ahead of the rate schedule. `queue` is the target length of the gate's queue, in seconds.
  case gate(pace: Double, queue: Double)

  /// For tasks that are safe to run twice. The lookahead is long enough that one shard per second keeps the gate's
  /// queue from running empty.
  static let repeatable = Lookahead.gate(pace: 2, queue: 2)
  /// For repeatable tasks on a heavily loaded node. `queue` exceeds `pace` because starts of repeatable tasks are
  /// reported only twice a second, so the queue looks longer than it is.
  static let crowded = Lookahead.gate(pace: 0.1, queue: 0.6)
  /// For tasks that must not run twice. The lookahead is short because these tasks end with the status `unknown` if
  /// their node dies.
  static let unrepeatable = Lookahead.gate(pace: 0.25, queue: 0.25)
}

/// Enforces, at dispatch, the rate and concurrency limits of one key (a host or custom name by which tasks are
/// limited). Tasks with the same key may declare different limits. Each limit applies to the tasks that declare it, and
/// all tasks together stay within the highest limit.
///
/// Rates use the generic cell rate algorithm (ITU-T I.371). The limiter keeps a schedule in which starts are `1 / rate`
/// seconds apart. Sending tasks charges them to the limit, which moves the schedule forward. Credit is the number of
/// tasks that may be sent now. In `Occupancy`, tasks are `outstanding` while they are on a node, `unstarted` until the
/// node reports their start, and `gated` while they wait at its gate.
struct KeyLimiter: Sendable {
  /// The state of the tasks that declare the same limit.
  private struct LimitState: Sendable {
    let limit: TaskLimit
    var occupancy = Occupancy()
    /// The scheduled start of the last task that was sent, which may be in the future.
    var lastStart: Instant?
    /// A count of reported starts that decays within about a second, and so approximates the starts per second.
    var recentStarts = 0.0
    /// When `recentStarts` was last updated.
    var recentStartsUpdatedAt = Instant.zero

    /// The earliest time at which the rate allows the next start.
    var due: Instant { KeyLimiter.due(after: lastStart, rate: limit.ratePerSecond) }

    func startRate(at now: Instant) -> Double { recentStarts / (1 + (now - recentStartsUpdatedAt).inSeconds) }
  }

  private var limitStates: [LimitState] = []
  /// The scheduled start of the last task that was sent, across all limits.
  private(set) var lastStart: Instant?
  /// When the rate interval after `lastStart` ends for the limits that are not in `limitStates`. A limit is missing
  /// there if its entry was evicted, or if this limiter replaces that of an idle key (see `inherit`).
  private var inheritedUntil = Instant.zero

  /// The time from which every rate allows another start.
  var settledAt: Instant { limitStates.reduce(inheritedUntil) { max($0, $1.due) } }

  /// Continues the rate schedule of an earlier limiter of this key. When a key becomes idle, its limiter is dropped and
  /// only a `RateDebt` (its last start) is kept, so that the key's next task does not start too early.
  mutating func inherit(_ debt: RateDebt) {
    lastStart = max(lastStart ?? debt.lastStart, debt.lastStart)
    inheritedUntil = max(inheritedUntil, debt.settledAt)
    for index in limitStates.indices where limitStates[index].lastStart == nil {
      limitStates[index].lastStart = lastStart
    }
  }

  // MARK: Credit

  /// Computes how many tasks may be sent now under a limit. To avoid tiny shards, tasks are released in groups, unless
  /// all `waiting` tasks fit or a concurrency slot is free.
  ///
  /// - Returns: the number of tasks. If it is 0 only because of the rate, `retryAt` is when to try again.
  func credit(_ limit: TaskLimit, waiting: Int, _ lookahead: Lookahead, at now: Instant) -> (Int, retryAt: Instant?) {
    let state = limitStates.first { $0.limit == limit } ?? LimitState(limit: limit, lastStart: lastStart)
    var credit = Int.max
    // How many seconds ahead of the rate schedule tasks may be sent.
    var horizon = 0.0
    // The smallest number of tasks that is worth sending.
    var minGroupSize = 1
    switch lookahead {
    case .none:
      credit = freeSlots(of: state)
      if let rate = limit.ratePerSecond {
        // Allow a small burst. The first task of the burst needs no horizon, which is why 1 is subtracted.
        horizon = max(0, (rate * SchedulerLimits.limitBurst.inSeconds).rounded(.down) - 1) / rate
      }
    case .gate(let pace, let queue):
      credit = Self.queueCredit(of: state, seconds: queue, waiting: waiting, at: now)
      horizon = pace
      minGroupSize = max(1, min(waiting, credit, Int((limit.ratePerSecond ?? 0) * pace / 2)))
    }
    guard credit > 0 else { return (0, nil) }
    guard let rate = limit.ratePerSecond else { return (credit, nil) }
    let highest = highestRate(besides: rate, at: now)
    var retryAt: Instant?
    // Two schedules must allow the tasks: that of this limit, and that of the whole key at its highest rate.
    for (due, rate) in [(state.due, rate), (Self.due(after: lastStart, rate: highest), highest)] {
      // The number of starts that fall within the horizon. The 1e-6 absorbs rounding errors.
      let starts = (horizon - (max(due, now) - now).inSeconds) * rate + 1 + 1e-6
      credit = min(credit, Int(max(0, min(starts, 1e9))))
      guard starts < Double(minGroupSize) else { continue }
      // The time at which the last start of a full group comes within the horizon.
      let groupFitsAt = due + Self.seconds(Double(minGroupSize - 1) / rate - horizon)
      retryAt = max(retryAt ?? groupFitsAt, groupFitsAt, now + .nanoseconds(1))
    }
    return retryAt == nil ? (credit, nil) : (0, retryAt)
  }

  /// Whether, under each limit, the gate has enough queued tasks to last for `time` at the full rate.
  func hasQueue(for time: Duration) -> Bool {
    !limitStates.isEmpty
      && limitStates.allSatisfy { Double($0.occupancy.gated) >= ($0.limit.ratePerSecond ?? .infinity) * time.inSeconds }
  }

  /// Returns how many more tasks the concurrency limits allow: the state's own limit, and the highest limit in use,
  /// which applies to all of the key's tasks together.
  private func freeSlots(of state: LimitState) -> Int {
    guard let own = state.limit.concurrency else { return .max }
    var highest = own
    var outstanding = 0
    for other in limitStates where other.occupancy.outstanding > 0 {
      highest = max(highest, other.limit.concurrency ?? .max)
      outstanding += other.occupancy.outstanding
    }
    return min(own - state.occupancy.outstanding, highest - outstanding)
  }

  /// Returns how many more tasks fit in the gate's queue. The queue is sized by the reported start rate, which can be
  /// far below the nominal limit because of a slow host, an adaptive limit, or the later requests of a multi-request
  /// task (a flow).
  private static func queueCredit(of state: LimitState, seconds: Double, waiting: Int, at now: Instant) -> Int {
    let limit = state.limit
    // The queue's size while few starts have been reported. `isAuto` means that the limit adapts to the host's
    // responses, so its rate and concurrency are only upper bounds.
    let minSize =
      if limit.isAuto {
        max(2, SchedulerLimits.adaptiveQueuePerSecond * seconds)
      } else if let slots = limit.concurrency {
        // Queue one task per concurrency slot. With few slots, that queue would be refilled task by task, so also cover
        // `seconds` at the full rate, up to 8 tasks. A lookahead of less than a second gets no minimum.
        seconds >= 1 ? max(Double(slots), min((limit.ratePerSecond ?? 0) * seconds + 2, 8)) : 0
      } else {
        (limit.ratePerSecond ?? 0) * seconds + 2
      }
    let size = Int(min(max(minSize, state.startRate(at: now) * seconds), Double(SchedulerLimits.maxGateQueueLength)))
    let credit = size - state.occupancy.unstarted
    let freeSlots = limit.isAuto ? 0 : (limit.concurrency ?? 0) - state.occupancy.outstanding
    // Unless a slot is free, wait until half of the queue is free or all waiting tasks fit.
    return freeSlots > 0 || credit >= min(waiting, max(1, size / 2)) ? max(credit, freeSlots) : 0
  }

  // MARK: Accounting

  /// Registers a limit. The first task under a new limit may start one interval after the key's last start.
  /// Registering fixes that time. Otherwise each task that starts under another limit would postpone it again.
  mutating func track(_ limit: TaskLimit, at now: Instant) { _ = index(of: limit, at: now) }

  /// Updates the limit's counts for tasks that enter a node, change their stage on it, or leave it.
  mutating func apply(_ transition: Transition, _ limit: TaskLimit, at now: Instant) {
    let index = index(of: limit, at: now)
    limitStates[index].occupancy.apply(transition)
    guard transition.isStart else { return }
    limitStates[index].recentStarts = limitStates[index].startRate(at: now) + Double(transition.tasks)
    limitStates[index].recentStartsUpdatedAt = now
  }

  /// Advances the rate schedule for tasks that are being sent.
  mutating func charge(_ tasks: Int, _ limit: TaskLimit, at now: Instant) {
    guard let rate = limit.ratePerSecond else { return lastStart = max(lastStart ?? now, now) }
    let index = index(of: limit, at: now)
    let highest = highestRate(besides: rate, at: now)
    limitStates[index].lastStart = max(limitStates[index].due, now) + Self.seconds(Double(tasks - 1) / rate)
    lastStart = max(Self.due(after: lastStart, rate: highest), now) + Self.seconds(Double(tasks - 1) / highest)
  }

  /// Records a start at `now`, for tasks that an earlier coordinator charged to the limit and that may have just
  /// started.
  mutating func assumeStart(_ limit: TaskLimit, at now: Instant) {
    let index = index(of: limit, at: now)
    limitStates[index].lastStart = max(limitStates[index].lastStart ?? now, now)
    lastStart = max(lastStart ?? now, now)
  }

  /// Undoes the charge for a task that a gate returned without starting it.
  mutating func refund(_ limit: TaskLimit, at now: Instant) {
    guard let rate = limit.ratePerSecond, let index = limitStates.firstIndex(where: { $0.limit == limit }) else {
      return
    }
    limitStates[index].lastStart = limitStates[index].lastStart.map { $0 + Self.seconds(-1 / rate) }
    let highest = highestRate(besides: rate, at: now)
    lastStart = lastStart.map { $0 + Self.seconds(-1 / highest) }
  }

  /// Returns the limit's index in `limitStates`, and adds the limit if it is new.
  private mutating func index(of limit: TaskLimit, at now: Instant) -> Int {
    if let index = limitStates.firstIndex(where: { $0.limit == limit }) { return index }
    if limitStates.count >= SchedulerLimits.maxLimitsPerKey {
      inheritedUntil = settledAt
      limitStates.removeAll { $0.occupancy.outstanding == 0 }
    }
    limitStates.append(LimitState(limit: limit, lastStart: lastStart))
    return limitStates.count - 1
  }

  /// Returns the maximum of `rate`, the rates that are in use, and the rate under which the last task was sent.
  private func highestRate(besides rate: Double, at now: Instant) -> Double {
    limitStates.reduce(rate) { highest, state in
      guard let other = state.limit.ratePerSecond, other > highest else { return highest }
      // A rate is in use until shortly after it would have allowed its next start.
      return state.lastStart == lastStart || state.due + SchedulerLimits.rateRetention > now ? other : highest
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

/// The rate limit state that is kept for an idle key until its rate allows the next start.
struct RateDebt: Sendable {
  let lastStart: Instant
  /// The time from which this state can be discarded.
  let settledAt: Instant
}
