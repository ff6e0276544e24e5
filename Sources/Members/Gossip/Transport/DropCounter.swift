import Clockwork
import Loop
import Swim

/// Counts the incoming gossip packets and TCP streams that `GossipTransport` drops, by reason, and logs them with a
/// rate limit: at most one line per second overall, with exponential backoff for each combination of host and reason.
/// Neither a flood nor a sender that persists for days can drown out the rest of the log.
package struct DropCounter {
  /// The total drops by reason, such as `truncated` or `wrong_key`.
  package private(set) var counts: [String: Int] = [:]
  private var lastLogged: Instant?
  /// The drops since the last log line, by reason.
  private var unlogged: [String: Int] = [:]
  private var sources: [Source: LogBackoff] = [:]
  private let log: Log

  /// The key for log backoff: a host and a drop reason. It omits the port, which differs for each stream.
  private struct Source: Hashable {
    let host: [UInt8]
    let reason: String
  }

  private struct LogBackoff {
    var lastLogged: Instant
    var delay: Duration
  }

  init(log: Log) { self.log = log }

  package var total: Int { counts.values.reduce(0, +) }

  /// Counts one drop, and logs it if the rate limit allows.
  ///
  /// - Parameters:
  ///   - detail: a human-readable description. It is evaluated only if the drop is logged, since there may be thousands
  ///     of drops per second.
  ///   - remedy: what the operator should do if the sender is a legitimate member.
  mutating func record(
    _ reason: String, from source: SocketAddress, _ detail: @autoclosure () -> String, remedy: String, at now: Instant
  ) {
    counts[reason, default: 0] += 1
    unlogged[reason, default: 0] += 1
    if let lastLogged, now - lastLogged < GossipLimits.dropLogInterval { return }
    guard advanceBackoffIfDue(Source(host: source.ipBytes, reason: reason), at: now) else { return }
    let dropped = unlogged.sorted { $0.key < $1.key }
    log.warning(
      "gossip_dropped",
      [
        "reason": reason, "from": source.description, "detail": detail(),
        "dropped": String(dropped.reduce(0) { $0 + $1.value }),
        "by_reason": dropped.map { "\($0.key)=\($0.value)" }.joined(separator: ","), "way_out": remedy,
      ])
    lastLogged = now
    unlogged = [:]
  }

  /// Returns whether to log a drop from `source`, and updates the source's backoff. The delay doubles after each logged
  /// line, up to `GossipLimits.maxDropLogInterval`. It resets once nothing has been logged for the source for twice
  /// that interval.
  private mutating func advanceBackoffIfDue(_ source: Source, at now: Instant) -> Bool {
    let initialDelay = GossipLimits.dropLogInterval
    guard var backoff = sources[source], now - backoff.lastLogged < GossipLimits.maxDropLogInterval * 2 else {
      if sources.count >= GossipLimits.maxDropSources {
        sources = sources.filter { now - $0.value.lastLogged < initialDelay }
      }
      if sources.count < GossipLimits.maxDropSources {
        sources[source] = LogBackoff(lastLogged: now, delay: initialDelay)
      }
      return true
    }
    guard now - backoff.lastLogged >= backoff.delay else { return false }
    backoff = LogBackoff(lastLogged: now, delay: min(backoff.delay * 2, GossipLimits.maxDropLogInterval))
    sources[source] = backoff
    return true
  }

  mutating func record(_ error: WireError, from source: SocketAddress, at now: Instant) {
    record(error.code.label, from: source, error.description, remedy: Self.notMemberlistRemedy, at: now)
  }

  /// Counts the invalid member records of one push/pull (an exchange of full member lists) as a single drop.
  mutating func record(_ skipped: SkippedMembers, from source: SocketAddress, at now: Instant) {
    record(
      skipped.firstError.code.label, from: source,
      "\(skipped.count) members of a push-pull skipped: \(skipped.firstError)",
      remedy: Self.invalidMembersRemedy, at: now)
  }

  /// Counts a message that could not be decrypted.
  mutating func record(_ error: CipherError, from source: SocketAddress, at now: Instant) {
    switch error {
    case .noMatchingKey:
      record("wrong_key", from: source, "no gossip key matches", remedy: Self.wrongKeyRemedy, at: now)
    case .badFrame(let code): record(WireError(code, at: 0), from: source, at: now)
    }
  }

  /// Counts a message whose label (the cluster name that it carries), encryption or encoding is invalid.
  mutating func record(_ error: EnvelopeError, from source: SocketAddress, at now: Instant) {
    switch error {
    case .label(let detail): record("label", from: source, detail, remedy: Self.wrongLabelRemedy, at: now)
    case .malformed(let error): record(error, from: source, at: now)
    case .decryptionFailed(let error): record(error, from: source, at: now)
    }
  }

  static let notMemberlistRemedy = "only memberlist programs should send to the gossip port"
  static let invalidMembersRemedy =
    "the sender accepted invalid member records from a peer; this stops when they expire"
  static let wrongKeyRemedy = "every member needs the same --gossip-key-file, or none"
  static let wrongLabelRemedy = "every member of one cluster needs the same --gossip-label, or none"
}

extension WireError.Code {
  /// The short name under which drops with this error are counted.
  fileprivate var label: String {
    switch self {
    case .truncated: "truncated"
    case .empty: "empty"
    case .nameless: "nameless"
    case .unknownType: "unknown_type"
    case .misplacedType: "misplaced_type"
    case .notAMap: "not_a_map"
    case .wrongKind: "wrong_kind"
    case .outOfRange: "out_of_range"
    case .badText: "bad_text"
    case .badLength: "bad_length"
    case .badChecksum: "bad_checksum"
    case .unknownCompression: "unknown_compression"
    case .badCompression: "bad_compression"
    case .emptyExpansion: "empty_expansion"
    case .tooLarge: "too_large"
    case .tooDeep: "too_deep"
    case .emptyPart: "empty_part"
    case .badLabel: "bad_label"
    case .badPadding: "bad_padding"
    case .unknownEncryptionVersion: "unknown_encryption_version"
    }
  }
}
