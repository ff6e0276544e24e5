import Clockwork
import HTTP
import Loop
import Swim

/// Logs cluster membership changes and misconfigurations for operators, at a bounded rate.
///
/// Guarded by: the loop's thread.
final class MembershipLog: @unchecked Sendable {
  private let loop: EventLoop
  private let log: Log
  /// This member's advertised gossip address.
  private let address: SocketAddress
  private var rateLimit = MemberLogRateLimit()
  private var lastKeyWarning: Instant?

  init(address: SocketAddress, on loop: EventLoop, log: Log) {
    self.loop = loop
    self.log = log
    self.address = address
  }

  /// Logs an event of `Swim`, the gossip protocol's state machine. Events that have a `kind`, such as a member joining
  /// or dying, are rate-limited here. The state machine itself limits how often it emits the other warnings. `join`
  /// supplies the details for a warning that this process cannot join the cluster.
  func record(_ event: MemberEvent, join: ClusterJoin) {
    if let kind = event.kind, !admitLine(kind) { return }
    switch event {
    case .joined(let member): logMember("member_joined", member)
    case .updated(let member): log.debug("member_updated", ["name": member.name])
    case .suspected(let member):
      log.warning("member_suspected", ["name": member.name, "by": member.suspectedBy.joined(separator: ",")])
    case .refuted(let member): logMember("member_refuted", member)
    case .died(let member, let accuser):
      log.warning(
        "member_died",
        [
          "name": member.name, "address": "\(member.address)", "by": accuser,
          "suspected_by": member.suspectedBy.joined(separator: ","),
        ])
    case .left(let member): logMember("member_left", member)
    case .reaped(let member): log.debug("member_forgotten", ["name": member.name])
    case .joinSucceeded(let address): log.info("joined", ["through": "\(address)"])
    case .nameConflict(let name, let holder, let claimant):
      log.warning(
        "name_conflict",
        [
          "name": name, "held_by": "\(holder)", "claimed_by": "\(claimant)",
          "way_out": "give each member its own --name",
        ])
    case .unreachableByDatagram(let member):
      log.warning(
        "udp_unreachable",
        [
          "name": member.name, "address": "\(member.address)",
          "way_out":
            "open UDP on that port, not only TCP; or its replies are lost: it sends them to \(address), which must be "
            + "an address of this member (--advertise) that it reaches, of the same family as its own",
        ])
    case .versionMismatch(let address, let reason):
      log.warning(
        "versions_disagree",
        [
          "with": address.map { "\($0)" } ?? "a member", "cause": reason,
          "way_out": "only memberlist programs without a delegate protocol can join; serf and consul agents "
            + "cannot: separate them with another port or --gossip-label",
        ])
    case .joinFailing(let addresses, let reason, let seconds):
      guard join.hasExplicitSeeds else {
        // Without `--join`, the addresses are those of the peers saved before a restart. It is normal for all of them
        // to have stopped, for example after `ignareo up` has exited, so this is not a warning. A peer that restarts
        // will find this member.
        log.info("known_members_unreachable", ["members": Self.listing(addresses), "cause": reason])
        return
      }
      log.warning(
        "join_unreachable",
        [
          "join": Self.listing(addresses), "cause": reason, "seconds": "\(seconds)",
          "way_out": (join.lastFailure ?? StreamFailure(.unreachable, reason)).remedy,
        ])
    }
  }

  func recordRestart(of member: Member) {
    guard admitLine("restarted") else { return }
    logMember("member_restarted", member)
  }

  /// Warns that a peer could not decrypt a request encrypted with the primary key (the gossip key that this member
  /// normally encrypts with), but accepted `key`.
  func warnOfMissingKey(at peer: Swim.Address, accepting key: GossipKey) {
    if let lastKeyWarning, loop.now - lastKeyWarning < GossipLimits.warningInterval { return }
    lastKeyWarning = loop.now
    log.warning(
      "gossip_key_missing",
      [
        "address": "\(peer)", "understands": key.fingerprint.text,
        "way_out": "`ignareo keys install` the key that the others encrypt with once more: this member lacks it",
      ])
  }

  /// Warns if this member advertises a loopback address for its HTTP API but not for gossip. Members on other hosts
  /// could then gossip with it but not reach its API.
  func warnIfUnreachable(http: Authority) {
    guard SocketAddress(ip: http.host, port: max(1, http.port))?.isLoopback == true, !address.isLoopback else { return }
    log.warning(
      "http_not_reachable",
      [
        "advertised_http": "\(http)", "advertised_gossip": "\(address)",
        "way_out": "the advertised HTTP address is local to this machine; set --http to a reachable one, such as "
          + "\(address.ip):\(http.port)",
      ])
  }

  private static func listing(_ addresses: [Swim.Address]) -> String {
    let named = addresses.prefix(GossipLimits.maxAddressesLogged).map { "\($0)" }
    let omitted = addresses.count - named.count
    return (named + (omitted > 0 ? ["and \(omitted) more"] : [])).joined(separator: ",")
  }

  /// Counts an event of `kind` against the rate limit and returns whether it may be logged. The first suppressed event
  /// schedules a summary. The limit exists because writing a log line blocks the event loop.
  private func admitLine(_ kind: String) -> Bool {
    switch rateLimit.admit(kind, at: loop.now) {
    case .log: return true
    case .suppressed(isFirst: false): return false
    case .suppressed(isFirst: true):
      loop.schedule(after: GossipLimits.memberLogInterval) { [weak self] in self?.logSuppressedCounts() }
      return false
    }
  }

  private func logSuppressedCounts() {
    let suppressed = rateLimit.takeSuppressedCounts()
    let counts = suppressed.sorted { $0.key < $1.key }.map { "\($0.key)=\($0.value)" }
    log.warning(
      "member_events", ["unlisted": counts.joined(separator: ","), "way_out": "GET /nodes lists all members"])
  }

  private func logMember(_ event: StaticString, _ member: Member) {
    log.info(
      event, ["name": member.name, "address": "\(member.address)", "role": MemberMeta(bytes: member.meta).roleName])
  }
}
