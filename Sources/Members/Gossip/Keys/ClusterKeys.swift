import Loop
import Swim

/// Lists and changes the gossip keys of the whole cluster, from any member. A change has two phases: list every
/// member's keys, then, if the change is safe for all members, send it to each of them.
///
/// Guarded by: the loop's thread; each entry point asserts this, or is async and runs on the loop.
package final class ClusterKeys: @unchecked Sendable {
  let membership: Membership

  package init(membership: Membership) { self.membership = membership }

  /// Queries the members for the keys in their keyrings.
  func report() async -> KeyReport {
    let members = targets
    // Dead members are queried too: one may only be partitioned, or may have lacked the key to decrypt gossip.
    let dead = Set(
      members.filter { $0.state == .dead }.sorted { $0.since > $1.since }.prefix(GossipLimits.keyCallsToTheDead)
        .map(\.name))
    let asked = members.filter { $0.isAsked && ($0.state != .dead || dead.contains($0.name)) }
    return KeyReport(members: await ask(asked.map { ($0, .tell) }, of: members))
  }

  /// Applies a keyring change on every member.
  ///
  /// The first member in name order gets the request first, and the others only after it has responded. This serializes
  /// concurrent changes: the later one is rejected by that member and is sent to no other.
  ///
  /// - Parameter isForced: whether to proceed although some members' keys are unknown, which may cut them off.
  /// - Throws: `UnsafeKeyChange`, before anything is changed, if the change would cut off a member.
  func make(_ change: KeyChange, isForced: Bool) async throws(UnsafeKeyChange) -> KeyReport {
    let before = await report()
    try check(change, before, isForced)
    let members = targets
    var orders: [(ClusterMember, KeyOrder)] = []
    for member in members where member.isAsked {
      guard case .holds(let keys, let challenge) = before.answer(of: member.name) else { continue }
      orders.append((member, .change(change, challenge: challenge, expected: keys)))
    }
    let after = KeyReport(members: await give(orders, to: members))
    // Members that failed in the list phase are reported with the reason from that phase.
    return after.filling(from: before)
  }

  /// Throws if `change` could cut off a member. A member that lacks the new primary key can no longer decrypt the
  /// others' messages, and one whose primary key the others remove can no longer be decrypted by them.
  private func check(_ change: KeyChange, _ report: KeyReport, _ isForced: Bool) throws(UnsafeKeyChange) {
    let fingerprint = change.fingerprint
    switch change {
    case .install: return
    case .use:
      let lacking = report.members.filter { $0.keys.map { !$0.contains(fingerprint) } ?? false }.map(\.name)
      guard lacking.isEmpty else { throw .notEverywhere(lacking) }
    case .remove:
      let using = report.members.filter { $0.keys?.first == fingerprint }.map(\.name)
      guard using.isEmpty else { throw .inUse(using) }
    }
    let silent = report.members.filter { $0.mayBeLost }.map(\.name)
    guard silent.isEmpty || isForced else { throw .unknownKeys(silent) }
    let gone = report.members.filter { $0.misses }.map(\.name)
    guard gone.isEmpty || isForced else { throw .missed(gone) }
  }

  /// Sends the first request alone, then the rest, unless the first member reports a conflicting change.
  private func give(_ orders: [(ClusterMember, KeyOrder)], to members: [ClusterMember]) async -> [KeyReport.Row] {
    guard let (first, order) = orders.first else { return await ask([], of: members) }
    let answer = await ask(first, order)
    guard answer == .overtaken else {
      return await ask(Array(orders.dropFirst()), of: members, answered: [first.name: answer])
    }
    let others = orders.map {
      ($0.0.name, KeyAnswer.refused("was not asked: another change came first at \(first.name)"))
    }
    let answers = Dictionary(others) { $1 }.merging([first.name: answer]) { $1 }
    return members.map { KeyReport.Row($0, answers[$0.name]) }
  }

  private var targets: [ClusterMember] { membership.members.filter { $0.state != .left } }

  /// Sends the requests, at most `GossipLimits.keyCalls` at a time.
  ///
  /// - Returns: a row for each of `members`, in the same order.
  private func ask(
    _ orders: [(ClusterMember, KeyOrder)], of members: [ClusterMember], answered: [String: KeyAnswer] = [:]
  ) async -> [KeyReport.Row] {
    let round = Round(orders, answered)
    let askers = (0..<min(GossipLimits.keyCalls, orders.count)).map { _ in
      membership.loop.spawn { [self] in
        while let (member, order) = round.next() { round.answers[member.name] = await ask(member, order) }
      }
    }
    for asker in askers { await asker.value }
    return members.map { KeyReport.Row($0, round.answers[$0.name]) }
  }

  private func ask(_ member: ClusterMember, _ order: KeyOrder) async -> KeyAnswer {
    guard member.isSelf else {
      let timeout = member.state == .dead ? GossipLimits.keyCallToTheDead : GossipLimits.keyCall
      return await membership.askKeys(order, of: member.gossip, within: timeout)
    }
    return await withUnsafeContinuation { (continuation: UnsafeContinuation<KeyAnswer, Never>) in
      membership.keyDesk.take(order) { continuation.resume(returning: $0) }
    }
  }

  /// The unsent requests of one round, and the responses received so far. Guarded by: the loop's thread.
  private final class Round: @unchecked Sendable {
    private var orders: ArraySlice<(ClusterMember, KeyOrder)>
    var answers: [String: KeyAnswer]

    init(_ orders: [(ClusterMember, KeyOrder)], _ answers: [String: KeyAnswer]) {
      (self.orders, self.answers) = (orders[...], answers)
    }

    func next() -> (ClusterMember, KeyOrder)? { orders.popFirst() }
  }
}

extension ClusterMember {
  /// Whether key requests are sent to this member. Other memberlist implementations do not support them.
  fileprivate var isAsked: Bool { isSelf || state != .left && meta.role != nil }
}

extension Membership {
  fileprivate func askKeys(
    _ order: KeyOrder, of address: SocketAddress, within timeout: Duration
  ) async -> KeyAnswer {
    await KeyCall.ask(order, of: address, within: timeout, through: transport, on: loop)
  }
}

/// The error for a key change that was rejected because it could cut off the named members. Nothing was changed.
enum UnsafeKeyChange: Error, Equatable {
  case notEverywhere([String])
  case inUse([String])
  case unknownKeys([String])
  case missed([String])

  var text: String {
    switch self {
    case .notEverywhere(let names):
      "\(Self.list(names)) could not decrypt gossip without this key: install it on every member first"
    case .inUse(let names):
      "\(Self.list(names)) would be cut off: they encrypt with this key; use another key first"
    case .unknownKeys(let names):
      "the keys of \(Self.list(names)) are unknown: update them manually, then retry with --force"
    case .missed(let names):
      "\(Self.list(names)) is dead or cut off, would miss this change, and cannot rejoin without the cluster's keys: "
        + "wait for it, or update its key file or abandon it and then retry with --force"
    }
  }

  private static func list(_ names: [String]) -> String {
    names.prefix(10).joined(separator: ", ") + (names.count > 10 ? " and \(names.count - 10) more" : "")
  }
}
