import Clockwork
import Messages

/// The coordinator's side of one key's lease.
struct Lease: Sendable {
  typealias Session = LeaseTable.Session

  private var holder: Session?
  private var recalledAt: Instant?
  /// First come, first served.
  private var queue: [Session] = []
  /// Slots that earlier holders still use.
  private var residues: [(session: Session, usage: SlotUsage)] = []
  /// What the holder knows of them; nil for a holder that was adopted.
  private var announced: SlotUsage?
  private var debt: [PaceMark] = []
  private var releasedAt = Instant.zero
  /// The longest interval between starts that any node has named.
  private var interval = Duration.zero
  private var settled = Instant.zero

  init() {}

  /// Restores a lease that was compacted.
  init(_ rest: Remainder) {
    debt = PaceMark.Point.allCases.map { PaceMark(point: $0, rate: nil, age: .zero) }
    (releasedAt, settled) = (rest.lastStart, rest.settled)
  }

  /// An unused lease in a thirtieth of the memory. It treats every rate as charged by the last start, which can only
  /// make the next holder wait longer.
  struct Remainder: Sendable {
    let lastStart: Instant
    let settled: Instant
  }

  var remainder: Remainder {
    Remainder(lastStart: releasedAt + (.zero - (debt.map(\.age).min() ?? .zero)), settled: settled)
  }

  /// When the lease can be forgotten; nil while a node has anything to do with it.
  var expiry: Instant? { holder == nil && queue.isEmpty && residues.isEmpty ? settled : nil }

  func involves(_ session: Session) -> Bool {
    holder == session || queue.contains(session) || residues.contains { $0.session == session }
  }

  /// The sessions that other nodes wait for: a holder that has been recalled, and earlier ones that still use slots.
  var obstacles: [(session: Session, recalledAt: Instant?)] {
    guard let holder else { return [] }
    return (queue.isEmpty ? [] : [(holder, recalledAt)]) + residues.map { ($0.session, nil) }
  }

  mutating func want(by session: Session, interval: Duration) {
    self.interval = max(self.interval, interval)
    if holder != session, !queue.contains(session) { queue.append(session) }
  }

  /// - Returns: false if another node holds the lease.
  mutating func adopt(by session: Session, interval: Duration) -> Bool {
    guard holder == nil || holder?.node == session.node else { return false }
    (holder, recalledAt, announced) = (session, nil, nil)
    self.interval = max(self.interval, interval)
    return true
  }

  mutating func release(by session: Session, debt: [PaceMark], at now: Instant) {
    guard holder == session else { return }
    holder = nil
    // A holder that started nothing reports no debt, and the earlier one still applies.
    if !debt.isEmpty { (self.debt, settled) = ([], now) }
    add(debt, at: now)
  }

  /// Adds to what the next holder has to wait for.
  mutating func add(_ debt: [PaceMark], at now: Instant) {
    (self.debt, releasedAt) = (agedDebt(at: now) + debt, now)
    for mark in debt {
      guard let rate = mark.rate else { continue }
      settled = max(settled, now + (Duration(secondsClamped: 1 / rate) + GateLimits.settling - mark.age))
    }
  }

  mutating func setUsage(_ usage: SlotUsage, of session: Session) {
    residues.removeAll { $0.session == session }
    if !usage.isZero, holder != session { residues.append((session, usage)) }
  }

  /// A holder that is lost may have started something at the last moment.
  mutating func remove(_ session: Session, at now: Instant) {
    queue.removeAll { $0 == session }
    setUsage(SlotUsage(), of: session)
    guard holder == session else { return }
    release(by: session, debt: PaceMark.Point.allCases.map { PaceMark(point: $0, rate: nil, age: .zero) }, at: now)
    settled = now + interval
  }

  /// Issues the orders that the current state calls for.
  mutating func advance(_ key: TaskKey, at now: Instant, into effects: inout [LeaseTable.Effect]) {
    if holder == nil, !queue.isEmpty {
      let next = queue.removeFirst()
      setUsage(SlotUsage(), of: next)
      (holder, recalledAt, announced) = (next, nil, elsewhere)
      effects.append(.order(next, .grant(key, elsewhere: elsewhere, debt: agedDebt(at: now))))
    }
    guard let holder else { return }
    if announced != elsewhere {
      announced = elsewhere
      effects.append(.order(holder, .elsewhere(key, elsewhere)))
    }
    if !queue.isEmpty, recalledAt == nil {
      recalledAt = now
      effects.append(.order(holder, .recall(key)))
    }
  }

  private func agedDebt(at now: Instant) -> [PaceMark] {
    debt.map { PaceMark(point: $0.point, rate: $0.rate, age: $0.age + (now - releasedAt)) }
  }

  private var elsewhere: SlotUsage {
    residues.reduce(SlotUsage()) {
      SlotUsage(tasks: $0.tasks + $1.usage.tasks, requests: $0.requests + $1.usage.requests)
    }
  }
}
