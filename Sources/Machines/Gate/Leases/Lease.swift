import Clockwork
import Messages

/// The coordinator's state of one lease: the right to use the rate and concurrency limit of a key (a host or a custom
/// name), which one node holds at a time.
///
/// A session is a node's channel to the coordinator. A recall asks the holder to give the lease back.
///
/// When the lease moves, the next holder must not start a request too soon after the last one of the previous holder.
/// The lease therefore carries debt: a list of `PaceMark`s, each of which says how long ago a task or request last
/// started at a rate. The debt is settled when the interval of that rate has passed.
struct Lease: Sendable {
  typealias Session = LeaseTable.Session

  private var holder: Session?
  /// When the holder was asked to give the lease back. Nil if it has not been asked.
  private var recalledAt: Instant?
  /// The sessions that wait for the lease, in order of arrival.
  private var queue: [Session] = []
  /// Concurrency slots that earlier holders still use.
  private var formerHolderUsage: [(session: Session, usage: SlotUsage)] = []
  /// The total of `formerHolderUsage` that was last sent to the holder. Nil for an adopted holder (see `adopt`).
  private var announcedUsage: SlotUsage?
  private var debt: [PaceMark] = []
  /// The time to which the ages in `debt` refer.
  private var releasedAt = Instant.zero
  /// The longest time between two starts that any node's rate limit requires. If the holder is lost, the debt lasts
  /// this long.
  private var interval = Duration.zero
  /// When the debt is settled.
  private var settledAt = Instant.zero

  init() {}

  /// Restores a lease from its `Compacted` form.
  init(_ compacted: Compacted) {
    debt = PaceMark.Point.allCases.map { PaceMark(point: $0, rate: nil, age: .zero) }
    releasedAt = compacted.lastStart
    settledAt = compacted.settledAt
  }

  /// A compact form of an unused lease, which takes a thirtieth of the memory. It assumes that the last start counted
  /// against every rate, which can only make the next holder wait longer.
  struct Compacted: Sendable {
    let lastStart: Instant
    let settledAt: Instant
  }

  var compacted: Compacted {
    Compacted(lastStart: releasedAt + (.zero - (debt.map(\.age).min() ?? .zero)), settledAt: settledAt)
  }

  /// When the lease can be forgotten; nil while a node holds it, waits for it or still uses its slots.
  var expiry: Instant? { holder == nil && queue.isEmpty && formerHolderUsage.isEmpty ? settledAt : nil }

  func involves(_ session: Session) -> Bool {
    holder == session || queue.contains(session) || formerHolderUsage.contains { $0.session == session }
  }

  /// The sessions that other nodes wait for: a holder that has been recalled, and earlier ones that still use slots.
  var blockingSessions: [(session: Session, recalledAt: Instant?)] {
    guard let holder else { return [] }
    return (queue.isEmpty ? [] : [(holder, recalledAt)]) + formerHolderUsage.map { ($0.session, nil) }
  }

  /// Queues a session that wants the lease. `interval` is the time between two starts under its rate limit.
  mutating func enqueue(by session: Session, interval: Duration) {
    self.interval = max(self.interval, interval)
    if holder != session, !queue.contains(session) { queue.append(session) }
  }

  /// Accepts a node's report that it already holds the lease, from an earlier session or coordinator.
  ///
  /// - Returns: false if another node holds the lease.
  mutating func adopt(by session: Session, interval: Duration) -> Bool {
    guard holder == nil || holder?.node == session.node else { return false }
    holder = session
    recalledAt = nil
    announcedUsage = nil
    self.interval = max(self.interval, interval)
    return true
  }

  /// Takes the lease back from its holder, together with the debt that the holder reports.
  mutating func release(by session: Session, debt: [PaceMark], at now: Instant) {
    guard holder == session else { return }
    holder = nil
    // New debt replaces the earlier debt. A holder that started nothing reports none, so the earlier debt still
    // applies.
    if !debt.isEmpty {
      self.debt = []
      settledAt = now
    }
    add(debt, at: now)
  }

  /// Adds to the debt that the next holder must wait for.
  mutating func add(_ debt: [PaceMark], at now: Instant) {
    self.debt = agedDebt(at: now) + debt
    releasedAt = now
    for mark in debt {
      guard let rate = mark.rate else { continue }
      settledAt = max(settledAt, now + (Duration(secondsClamped: 1 / rate) + GateLimits.settlingTime - mark.age))
    }
  }

  /// Records how many slots a session that no longer holds the lease still uses.
  mutating func setUsage(_ usage: SlotUsage, of session: Session) {
    formerHolderUsage.removeAll { $0.session == session }
    if !usage.isZero, holder != session { formerHolderUsage.append((session, usage)) }
  }

  /// Removes a session that has ended. A lost holder may have started a request at the last moment, so it leaves the
  /// maximum debt.
  mutating func remove(_ session: Session, at now: Instant) {
    queue.removeAll { $0 == session }
    setUsage(SlotUsage(), of: session)
    guard holder == session else { return }
    // A mark without a rate counts against every rate.
    release(by: session, debt: PaceMark.Point.allCases.map { PaceMark(point: $0, rate: nil, age: .zero) }, at: now)
    settledAt = now + interval
  }

  /// Sends nodes the orders (grant, recall or slot usage) that the current state requires.
  mutating func advance(_ key: TaskKey, at now: Instant, into effects: inout [LeaseTable.Effect]) {
    if holder == nil, !queue.isEmpty {
      let next = queue.removeFirst()
      setUsage(SlotUsage(), of: next)
      holder = next
      recalledAt = nil
      announcedUsage = remoteUsage
      effects.append(.order(next, .grant(key, elsewhere: remoteUsage, debt: agedDebt(at: now))))
    }
    guard let holder else { return }
    if announcedUsage != remoteUsage {
      announcedUsage = remoteUsage
      effects.append(.order(holder, .elsewhere(key, remoteUsage)))
    }
    if !queue.isEmpty, recalledAt == nil {
      recalledAt = now
      effects.append(.order(holder, .recall(key)))
    }
  }

  /// Returns the debt with its ages advanced to `now`.
  private func agedDebt(at now: Instant) -> [PaceMark] {
    debt.map { PaceMark(point: $0.point, rate: $0.rate, age: $0.age + (now - releasedAt)) }
  }

  /// The slots in use on nodes other than the holder.
  private var remoteUsage: SlotUsage {
    formerHolderUsage.reduce(SlotUsage()) {
      SlotUsage(tasks: $0.tasks + $1.usage.tasks, requests: $0.requests + $1.usage.requests)
    }
  }
}
