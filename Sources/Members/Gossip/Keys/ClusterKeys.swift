import Loop
import Swim

/// Lists and changes the gossip keys of the whole cluster, from any member. A change has two phases: list every
/// member's keys, then, if the change is safe for all members, send it to each of them. Each member has a keyring of
/// shared encryption keys: all of them decrypt gossip, and the first (the primary key) encrypts it. `KeysEndpoint` uses
/// this class to serve `/keys`.
///
/// Guarded by: the loop's thread; each entry point asserts this, or is async and runs on the loop.
package final class ClusterKeys: @unchecked Sendable {
  let membership: Membership

  package init(membership: Membership) { self.membership = membership }

  /// Queries the members for the keys in their keyrings.
  func report() async -> KeyReport {
    let members = targets
    // Dead members are queried too: a member may be declared dead although it is running, because it is partitioned or
    // lacks the key to decrypt gossip.
    let dead = Set(
      members.filter { $0.state == .dead }.sorted { $0.since > $1.since }.prefix(GossipLimits.maxDeadMemberKeyRequests)
        .map(\.name))
    let recipients = members.filter { $0.supportsKeyRequests && ($0.state != .dead || dead.contains($0.name)) }
    return KeyReport(members: await send(recipients.map { ($0, .list) }, of: members))
  }

  /// Applies a keyring change on every member that reports its keys.
  ///
  /// The request goes to the first of those members in name order, and to the others only after that request has
  /// completed. This serializes concurrent changes: the first member rejects the later of two changes, and the rejected
  /// change is not sent to any other member.
  ///
  /// - Parameter isForced: whether to proceed even if some live or dead members did not report their keys. The change
  ///   may cut those members off from gossip.
  /// - Throws: `UnsafeKeyChange`, before anything is changed, if the change could cut off a member.
  func apply(_ change: KeyChange, isForced: Bool) async throws(UnsafeKeyChange) -> KeyReport {
    let before = await report()
    try check(change, before, isForced)
    let members = targets
    var requests: [(ClusterMember, KeyRequest)] = []
    for member in members where member.supportsKeyRequests {
      // The challenge is a single-use token against replay, which the member issued in the list phase.
      guard case .success(let keys, let challenge) = before.response(of: member.name) else { continue }
      requests.append((member, .change(change, challenge: challenge, expected: keys)))
    }
    let after = KeyReport(members: await sendChange(requests, to: members))
    // Members that failed in the list phase are reported with the reason from that phase.
    return after.mergingFailures(from: before)
  }

  /// Throws if `change` could cut off a member from gossip. `install` is always safe.
  ///
  /// With `use`, a member that lacks the new primary key could no longer decrypt the others' messages. With `remove`,
  /// the others could no longer decrypt the messages of a member whose primary key is the removed key. Both changes
  /// also throw if any live or dead member's keys are unknown, unless `isForced` is true.
  private func check(_ change: KeyChange, _ report: KeyReport, _ isForced: Bool) throws(UnsafeKeyChange) {
    let fingerprint = change.fingerprint
    switch change {
    case .install: return
    case .use:
      let lacking = report.members.filter { $0.keys.map { !$0.contains(fingerprint) } ?? false }.map(\.name)
      guard lacking.isEmpty else { throw .notInstalledOn(lacking) }
    case .remove:
      let using = report.members.filter { $0.keys?.first == fingerprint }.map(\.name)
      guard using.isEmpty else { throw .inUse(using) }
    }
    let unresponsive = report.members.filter { $0.isLiveWithUnknownKeys }.map(\.name)
    guard unresponsive.isEmpty || isForced else { throw .unknownKeys(unresponsive) }
    let deadMembers = report.members.filter { $0.wouldMissChange }.map(\.name)
    guard deadMembers.isEmpty || isForced else { throw .missedBy(deadMembers) }
  }

  /// Sends the first request and waits for its response. Then sends the remaining requests, unless that response
  /// reports a conflicting change.
  private func sendChange(_ requests: [(ClusterMember, KeyRequest)], to members: [ClusterMember]) async -> [KeyReport
    .Row]
  {
    guard let (first, request) = requests.first else { return await send([], of: members) }
    let response = await send(first, request)
    guard response == .conflict else {
      return await send(Array(requests.dropFirst()), of: members, received: [first.name: response])
    }
    let others = requests.map {
      ($0.0.name, KeyResponse.refused("was not asked: another change came first at \(first.name)"))
    }
    let responses = Dictionary(others) { $1 }.merging([first.name: response]) { $1 }
    return members.map { KeyReport.Row($0, responses[$0.name]) }
  }

  private var targets: [ClusterMember] { membership.members.filter { $0.state != .left } }

  /// Sends the requests, at most `GossipLimits.maxConcurrentKeyRequests` at a time.
  ///
  /// - Parameter received: the responses that the caller already has, by member name, to include in the result.
  /// - Returns: a row for each of `members`, in the same order.
  private func send(
    _ requests: [(ClusterMember, KeyRequest)], of members: [ClusterMember], received: [String: KeyResponse] = [:]
  ) async -> [KeyReport.Row] {
    let round = Round(requests, received)
    let senders = (0..<min(GossipLimits.maxConcurrentKeyRequests, requests.count)).map { _ in
      membership.loop.spawn { [self] in
        while let (member, request) = round.next() { round.responses[member.name] = await send(member, request) }
      }
    }
    for sender in senders { await sender.value }
    return members.map { KeyReport.Row($0, round.responses[$0.name]) }
  }

  private func send(_ member: ClusterMember, _ request: KeyRequest) async -> KeyResponse {
    guard member.isSelf else {
      let timeout = member.state == .dead ? GossipLimits.deadMemberKeyRequestTimeout : GossipLimits.keyRequestTimeout
      return await membership.sendKeyRequest(request, to: member.gossip, within: timeout)
    }
    return await withUnsafeContinuation { (continuation: UnsafeContinuation<KeyResponse, Never>) in
      membership.keyringService.handle(request) { continuation.resume(returning: $0) }
    }
  }

  /// The state shared by the concurrent tasks of one `send`: the unsent requests, and the responses received so far.
  ///
  /// Guarded by: the loop's thread.
  private final class Round: @unchecked Sendable {
    private var requests: ArraySlice<(ClusterMember, KeyRequest)>
    var responses: [String: KeyResponse]

    init(_ requests: [(ClusterMember, KeyRequest)], _ responses: [String: KeyResponse]) {
      self.requests = requests[...]
      self.responses = responses
    }

    func next() -> (ClusterMember, KeyRequest)? { requests.popFirst() }
  }
}

extension ClusterMember {
  /// Whether this member can handle key requests: it is the local member, or an Ignareo member that has not left. Other
  /// memberlist implementations, which gossip no role, do not support these requests.
  fileprivate var supportsKeyRequests: Bool { isSelf || state != .left && meta.role != nil }
}

extension Membership {
  fileprivate func sendKeyRequest(
    _ request: KeyRequest, to address: SocketAddress, within timeout: Duration
  ) async -> KeyResponse {
    await KeyCall.send(request, to: address, within: timeout, through: transport, on: loop)
  }
}

/// The error for a key change that was rejected because it could cut off the named members. Nothing was changed.
enum UnsafeKeyChange: Error, Equatable {
  /// These members lack the key that would become the primary key.
  case notInstalledOn([String])
  /// These members still use the key to be removed as their primary key.
  case inUse([String])
  /// These live members did not report their keys.
  case unknownKeys([String])
  /// These members are dead and did not respond, so they would miss the change.
  case missedBy([String])

  var text: String {
    switch self {
    case .notInstalledOn(let names):
      "\(Self.list(names)) could not decrypt gossip without this key: install it on every member first"
    case .inUse(let names):
      "\(Self.list(names)) would be cut off: they encrypt with this key; use another key first"
    case .unknownKeys(let names):
      "the keys of \(Self.list(names)) are unknown: update them manually, then retry with --force"
    case .missedBy(let names):
      "\(Self.list(names)) is dead or cut off, would miss this change, and cannot rejoin without the cluster's keys: "
        + "wait for it, or update its key file or abandon it and then retry with --force"
    }
  }

  private static func list(_ names: [String]) -> String {
    names.prefix(10).joined(separator: ", ") + (names.count > 10 ? " and \(names.count - 10) more" : "")
  }
}
