package import Clockwork
package import Messages

/// The coordinator's table of leases. A lease is the right to use the rate and concurrency limit of a key (a host or a
/// custom name). Nodes send reports, and the table responds with orders, such as a grant or a recall (a request to give
/// the lease back).
///
/// A lease is exclusive, and rotates among the nodes that want it. Splitting a rate among nodes instead would let every
/// node add its own extra request to the same second.
///
/// A lease's debt is the wait that recent requests still impose under the rate limit, and is settled when that wait is
/// over. The debt and the slots that earlier holders still use pass to the next holder, so a handover waits for no
/// running request and exceeds no limit.
package struct LeaseTable: Sendable {
  /// An ordered, lossless exchange of reports and orders with one node.
  package struct Session: Hashable, Sendable {
    package let node: Int
    /// Increases with each new session, so that a node's sessions can be ordered.
    fileprivate let serial: Int
  }

  package enum Effect: Equatable, Sendable {
    /// Send the order to the session's node, preserving the sequence of orders. Discard it if the session has been
    /// replaced.
    case order(Session, LeaseOrder)
    /// The node was silent until its leases expired, so they are free. It needs a new session.
    case expired(Session)
    /// Call `wake` at this time. Replaces the previous wakeup.
    case wake(Instant)
  }

  /// A node that keeps others from using a key, and does not respond.
  package struct SilentHolder: Equatable, Sendable {
    package let node: Int
    package let lastContactAt: Instant

    /// When the node's leases are freed, unless it responds or is found to have exited before then.
    package var expiry: Instant { lastContactAt + GateLimits.expiry }
  }

  private enum Timer: Sendable {
    /// Checks whether the session has been silent for so long that its leases expire.
    case silence(Session)
    /// Drops an unused lease whose debt is settled.
    case settled(TaskKey)
    /// Drops all compacted leases once their debt is settled.
    case compactedLeases
  }

  /// The table's state for one session.
  private struct Peer {
    var lastContactAt: Instant
    /// The keys whose lease the session holds, waits for, or still uses slots of.
    var keys: Set<TaskKey> = []
  }

  private var leases: [TaskKey: Lease] = [:]
  /// Unused leases that still have debt, in compact form. Used once there are too many leases for a timer each.
  private var compactedLeases: [TaskKey: Lease.Compacted] = [:]
  /// The size of `compactedLeases` at which its settled entries are next removed. It is 0 while no `.compactedLeases`
  /// timer is set.
  private var sweepThreshold = 0
  /// When the debt of all `compactedLeases` is settled.
  private var compactedSettledAt = Instant.zero
  private var peers: [Session: Peer] = [:]
  private var timers = Timers<Timer>()
  private var lastSerial = 0
  /// False while nodes may still report leases that an earlier coordinator granted.
  package private(set) var isGranting = false

  package init() {}

  package var keyCount: Int { leases.count + compactedLeases.count }

  /// Whether a node has recently held or wanted the key.
  package func contains(_ key: TaskKey) -> Bool { leases[key] != nil || compactedLeases[key] != nil }

  /// Returns the unresponsive node that keeps others from using the key, or of several such nodes the one whose leases
  /// expire last. A healthy node long-polls the coordinator for orders, so it makes contact whenever its poll times
  /// out, and at once after a recall.
  package func silentHolder(of key: TaskKey, at now: Instant) -> SilentHolder? {
    let holders = leases[key]?.blockingSessions.compactMap { session, recalledAt -> SilentHolder? in
      guard let lastContactAt = peers[session]?.lastContactAt else { return nil }
      // A response is due when the node's poll times out, or at once after a recall.
      let due = min(lastContactAt + GateLimits.pollTimeout, recalledAt.map { max($0, lastContactAt) } ?? .distantFuture)
      return now - due >= GateLimits.silenceThreshold
        ? SilentHolder(node: session.node, lastContactAt: lastContactAt) : nil
    }
    return holders?.max { $0.lastContactAt < $1.lastContactAt }
  }

  /// A sample of the keys for which a node may be a `SilentHolder`.
  package func keysOfQuietNodes(at now: Instant, upTo count: Int) -> [TaskKey] {
    let quiet = peers.values.filter { !$0.keys.isEmpty && now - $0.lastContactAt >= GateLimits.silenceThreshold }
    var keys: [TaskKey] = []
    for peer in quiet.sorted(by: { $0.lastContactAt < $1.lastContactAt }) {
      keys += peer.keys.prefix(count - keys.count)
    }
    return keys
  }

  /// Opens a session. The node's earlier sessions keep their leases until this one has reported all its state
  /// (`.synced`).
  ///
  /// - Parameter node: any number that identifies the node.
  package mutating func open(node: Int, at now: Instant, into effects: inout [Effect]) -> Session {
    lastSerial += 1
    let session = Session(node: node, serial: lastSerial)
    peers[session] = Peer(lastContactAt: now)
    timers.add(now + GateLimits.expiry, .silence(session))
    requestWakeup(into: &effects)
    return session
  }

  /// Ends the adoption phase, in which nodes report the leases that they already hold, and starts granting leases.
  package mutating func startGranting(at now: Instant, into effects: inout [Effect]) {
    guard !isGranting else { return }
    isGranting = true
    for key in leases.keys.sorted(by: { $0.hash < $1.hash }) { leases[key]?.advance(key, at: now, into: &effects) }
  }

  /// Takes a message from a node. Even an empty one renews its leases.
  package mutating func receive(
    _ reports: ArraySlice<LeaseReport>, from session: Session, at now: Instant, into effects: inout [Effect]
  ) {
    guard peers[session] != nil else { return }
    peers[session]?.lastContactAt = now
    for report in reports {
      switch report {
      case .want(let key, let interval):
        update(key, for: session, at: now, into: &effects) { $0.enqueue(by: session, interval: interval) }
      case .usage(let key, let usage):
        update(key, for: session, at: now, into: &effects) { $0.setUsage(usage, of: session) }
      case .release(let key, let usage, let debt):
        update(key, for: session, at: now, into: &effects) { [isGranting] in
          // During adoption, earlier holders report the debt that was lost with the previous coordinator.
          if !isGranting { $0.add(debt, at: now) }
          $0.release(by: session, debt: debt, at: now)
          $0.setUsage(usage, of: session)
        }
      case .hold(let key, let interval):
        var isAdopted = false
        update(key, for: session, at: now, into: &effects) { isAdopted = $0.adopt(by: session, interval: interval) }
        if !isAdopted { effects.append(.order(session, .recall(key))) }
      case .synced:
        for earlier in sessions(of: session.node) where earlier.serial < session.serial {
          close(earlier, at: now, into: &effects)
        }
      }
    }
    requestWakeup(into: &effects)
  }

  /// Frees the leases of a node whose process is known to have ended.
  package mutating func nodeEnded(_ node: Int, at now: Instant, into effects: inout [Effect]) {
    for session in sessions(of: node) { close(session, at: now, into: &effects) }
    requestWakeup(into: &effects)
  }

  package mutating func wake(at now: Instant, into effects: inout [Effect]) {
    for _ in 0..<GateLimits.timersPerWake {
      guard let timer = timers.popExpired(at: now) else { break }
      switch timer {
      case .settled(let key): if let expiry = leases[key]?.expiry, expiry <= now { leases[key] = nil }
      case .compactedLeases:
        if compactedSettledAt > now {
          timers.add(compactedSettledAt, timer)
        } else {
          compactedLeases = [:]
          sweepThreshold = 0
        }
      case .silence(let session):
        guard let lastContactAt = peers[session]?.lastContactAt else { continue }
        if lastContactAt + GateLimits.expiry > now {
          timers.add(lastContactAt + GateLimits.expiry, timer)
        } else {
          close(session, at: now, into: &effects)
          effects.append(.expired(session))
        }
      }
    }
    requestWakeup(into: &effects)
  }

  private func sessions(of node: Int) -> [Session] {
    peers.keys.filter { $0.node == node }.sorted { $0.serial < $1.serial }
  }

  /// Ends a session, and frees its leases and slots.
  private mutating func close(_ session: Session, at now: Instant, into effects: inout [Effect]) {
    guard let peer = peers.removeValue(forKey: session) else { return }
    for key in peer.keys.sorted(by: { $0.hash < $1.hash }) {
      update(key, for: session, at: now, into: &effects) { $0.remove(session, at: now) }
    }
  }

  /// Changes a lease, sends the resulting orders, and drops or compacts the lease if it has become unused.
  private mutating func update(
    _ key: TaskKey, for session: Session, at now: Instant, into effects: inout [Effect], _ change: (inout Lease) -> Void
  ) {
    var lease = leases.removeValue(forKey: key) ?? compactedLeases.removeValue(forKey: key).map(Lease.init) ?? Lease()
    change(&lease)
    if isGranting { lease.advance(key, at: now, into: &effects) }
    if lease.involves(session) { peers[session]?.keys.insert(key) } else { peers[session]?.keys.remove(key) }
    if let expiry = lease.expiry {
      guard expiry > now else { return }
      guard leases.count < GateLimits.softMaxKeys else { return compact(lease, of: key, at: now) }
      timers.add(expiry.roundedUp(toNanoseconds: 250_000_000), .settled(key))
    }
    leases[key] = lease
  }

  /// Stores an unused lease in `compactedLeases` until its debt is settled.
  private mutating func compact(_ lease: Lease, of key: TaskKey, at now: Instant) {
    compactedSettledAt = max(compactedSettledAt, lease.compacted.settledAt)
    if sweepThreshold == 0 { timers.add(compactedSettledAt, .compactedLeases) }
    if compactedLeases.count >= sweepThreshold {
      compactedLeases = compactedLeases.filter { $0.value.settledAt > now }
      sweepThreshold = compactedLeases.count * 2 + GateLimits.softMaxKeys
    }
    compactedLeases[key] = lease.compacted
  }

  private mutating func requestWakeup(into effects: inout [Effect]) {
    if let due = timers.takeWakeupRequest() { effects.append(.wake(due)) }
  }
}
