import Clockwork
import Swim

/// Decides which process keeps a cluster member name that two live processes use: this process or the other one, called
/// its rival. `Membership` passes it the member lists that peers send, and performs the `Effect`s that it returns.
///
/// - If the two started within a minute of each other, the earlier start time wins. With equal start times, the address
///   that sorts first as a string wins. Both processes reach the same verdict, whichever of them the cluster learned of
///   first.
/// - If they started further apart, or the rival's start time is unknown, the process in the cluster's member list
///   wins. An earlier start is no claim to the name then: the older process may have been considered dead for a long
///   time, and the newer one may have replaced it.
///
/// Every push/pull (an exchange of full member lists) is checked, not only the join. The join can miss a conflict for
/// two reasons: startup waits only briefly for a response, and if both processes start at the same moment, the cluster
/// lists neither of them yet.
struct NameConflict {
  enum Verdict: Equatable {
    case weLose
    case weWin
    /// The start times do not decide, so the member that the cluster lists keeps the name.
    case listedWins
  }

  enum Effect: Equatable {
    /// Log that the member at this address holds the name.
    case logTaken(by: Swim.Address)
    /// Log that the conflict is over.
    case logResolved
    /// Start a push/pull with the losing rival at this address, so that it learns of the conflict. Gossip alone may
    /// never reveal this process to the rival, because the cluster may still list the rival under the name.
    case notifyLoser(Swim.Address)
    /// Stop this process, which lost the name before `exitDeadline`. Emitted at most once.
    case exit
  }

  /// The start times decide a conflict only if they differ by no more than this.
  private static let maxStartDifferenceMicroseconds: Int64 = 60_000_000

  private let name: String
  private let address: Swim.Address
  /// This process's wall-clock start time, as gossiped in its metadata.
  private let startMicroseconds: Int64
  /// If this process loses the name before this deadline, it exits. If it loses later, it keeps running and reports
  /// `problem`.
  private let exitDeadline: Instant
  private var lastLost = Instant.zero
  private var lastLogged: Instant?
  private var lastNotified: Instant?

  /// An explanation for operators of why the cluster does not list this process. It is set when this process loses a
  /// conflict, and reset to nil when the conflict is over.
  private(set) var problem: String?
  /// Whether `Effect.exit` was emitted.
  private(set) var mustExit = false

  init(name: String, address: Swim.Address, startMicroseconds: Int64, now: Instant) {
    self.name = name
    self.address = address
    self.startMicroseconds = startMicroseconds
    exitDeadline = now + GossipLimits.nameConflictExitWindow
  }

  /// Checks the response to a push/pull that this member started. The response is the peer's member list, so a rival in
  /// it counts as listed by the cluster.
  mutating func handleResponse(_ states: [PushPull.State], at now: Instant) -> [Effect] {
    guard let rival = rival(in: states) else { return resolveIfRivalGone(at: now) }
    switch verdict(on: rival) {
    case .weLose, .listedWins: return lose(to: rival, at: now)
    case .weWin: return notify(rival, at: now)
    }
  }

  /// Checks a push/pull that a peer started. A rival in `states` may be that peer itself, so the cluster does not
  /// necessarily list the rival. If the start times do not decide, nothing is done: the peer learns of the conflict
  /// from this member's response.
  mutating func handleRequest(_ states: [PushPull.State], at now: Instant) -> [Effect] {
    guard let rival = rival(in: states) else { return [] }
    switch verdict(on: rival) {
    case .weLose: return lose(to: rival, at: now)
    case .weWin: return notify(rival, at: now)
    case .listedWins: return []
    }
  }

  /// Returns the rival's address if the join response `states` must make startup fail. Any rival does so, except one
  /// that started after this process, by at most a minute. Returns nil if startup may continue.
  func holderPreventingStart(in states: [PushPull.State]) -> Swim.Address? {
    guard let rival = rival(in: states) else { return nil }
    let startedLater = verdict(on: rival) == .weWin && MemberMeta(bytes: rival.meta).started != startMicroseconds
    return startedLater ? nil : rival.address
  }

  /// Returns the alive or suspect member that has this name at another address.
  func rival(in states: [PushPull.State]) -> PushPull.State? {
    states.first { $0.name == name && ($0.state == .alive || $0.state == .suspect) && $0.address != address }
  }

  func verdict(on rival: PushPull.State) -> Verdict {
    guard let rivalStart = MemberMeta(bytes: rival.meta).started,
      abs(rivalStart - startMicroseconds) <= Self.maxStartDifferenceMicroseconds
    else { return .listedWins }
    return (startMicroseconds, address.sortKey) > (rivalStart, rival.address.sortKey) ? .weLose : .weWin
  }

  private mutating func lose(to rival: PushPull.State, at now: Instant) -> [Effect] {
    problem = "the name '\(name)' is taken by a live member at \(rival.address), so the cluster does not list this one"
    lastLost = now
    var effects: [Effect] = []
    if lastLogged.map({ now - $0 >= GossipLimits.warningInterval }) ?? true {
      lastLogged = now
      effects.append(.logTaken(by: rival.address))
    }
    if now < exitDeadline, !mustExit {
      mustExit = true
      effects.append(.exit)
    }
    return effects
  }

  private mutating func notify(_ rival: PushPull.State, at now: Instant) -> [Effect] {
    if let lastNotified, now - lastNotified < GossipLimits.nameConflictNoticeInterval { return [] }
    lastNotified = now
    return [.notifyLoser(rival.address)]
  }

  /// Ends a lost conflict once `GossipLimits.warningInterval` has passed since this process last lost to the rival. The
  /// wait is needed because a single response without the rival proves nothing: the responding peer may never have
  /// learned of the rival.
  private mutating func resolveIfRivalGone(at now: Instant) -> [Effect] {
    guard problem != nil, now - lastLost >= GossipLimits.warningInterval else { return [] }
    problem = nil
    lastLogged = nil
    return [.logResolved]
  }
}

extension Swim.Address {
  /// The key that breaks ties between equal start times. Any order will do, as long as every member uses the same one.
  fileprivate var sortKey: String { "\(self)" }
}
