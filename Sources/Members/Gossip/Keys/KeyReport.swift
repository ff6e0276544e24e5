import Digests
import HTTP
import JSON
import Swim

/// The result of listing or changing the gossip encryption keys cluster-wide, as `/keys` returns it: for each member,
/// the fingerprints (short hashes) of its keys or the reason why they are unknown.
struct KeyReport {
  /// The result for one member.
  struct Row {
    enum Outcome: Equatable {
      /// The request succeeded. `keys` starts with the primary key, which encrypts outgoing messages; `challenge` is
      /// the anti-replay token that the member requires with the next change request.
      case done(keys: [KeyFingerprint], challenge: [UInt8])
      case failed(String)
      /// The member is dead or is not an Ignareo member. The value is a human-readable explanation.
      case skipped(String)
    }

    let name: String
    let state: MemberState
    let isSelf: Bool
    var outcome: Outcome

    /// - Parameter response: nil if no request was sent to the member.
    init(_ member: ClusterMember, _ response: KeyResponse?) {
      name = member.name
      state = member.state
      isSelf = member.isSelf
      switch response {
      case .success(let keys, let challenge): outcome = .done(keys: keys, challenge: challenge)
      case .refused where member.state == .dead: outcome = .skipped(Self.absenceReason(member))
      case .refused(let reason): outcome = .failed(reason)
      case .conflict: outcome = .failed(KeyRefusal.conflict.text)
      case nil where member.isAliveOrSuspect && member.meta.role == nil:
        outcome = .skipped("not an Ignareo member: change its keys with its own program")
      case nil where member.isAliveOrSuspect: outcome = .failed("was not asked: it joined after the change started")
      case nil: outcome = .skipped(Self.absenceReason(member))
      }
    }

    private static func absenceReason(_ member: ClusterMember) -> String {
      "\(member.state): its key file needs the cluster's keys before it starts again"
    }

    var keys: [KeyFingerprint]? { if case .done(let keys, _) = outcome { keys } else { nil } }

    /// Whether the member is alive or suspect but its keys are unknown. A key change might leave such a member unable
    /// to decrypt gossip.
    var isLiveWithUnknownKeys: Bool { keys == nil && (state == .alive || state == .suspect) }
    /// Whether the member would miss a change: it is listed as dead and did not report its keys. If it returns, it will
    /// still have its old keyring.
    var wouldMissChange: Bool { state == .dead && keys == nil }
  }

  private(set) var members: [Row]

  /// Returns the named member's successful response, or nil if the member failed, was skipped or is not in the report.
  func response(of name: String) -> KeyResponse? {
    guard case .done(let keys, let challenge) = members.first(where: { $0.name == name })?.outcome else { return nil }
    return .success(keys: keys, challenge: challenge)
  }

  /// Returns a copy with failure reasons taken from `earlier`. A member's outcome is replaced only if its keys are
  /// unknown in this report and it failed in `earlier`.
  func mergingFailures(from earlier: KeyReport) -> KeyReport {
    var merged = self
    let reasons = Dictionary(earlier.members.map { ($0.name, $0.outcome) }) { first, _ in first }
    for index in merged.members.indices where merged.members[index].keys == nil {
      if case .failed(let reason)? = reasons[merged.members[index].name] {
        merged.members[index].outcome = .failed(reason)
      }
    }
    return merged
  }

  /// Whether no member failed.
  var isSuccessful: Bool { !members.contains { if case .failed = $0.outcome { true } else { false } } }

  var json: [UInt8] {
    var writer = JSONWriter()
    writer.object { object in
      object.member("ok", isSuccessful)
      object.array("keys") { array in
        for (fingerprint, counts) in counts {
          array.object {
            $0.member("fingerprint", fingerprint.text)
            $0.member("members", counts.holding)
            $0.member("primary_on", counts.using)
          }
        }
      }
      object.array("members") { array in
        for member in members { array.object { member.write(into: &$0) } }
      }
      if case .done(_, let challenge)? = members.first(where: \.isSelf)?.outcome {
        object.member("challenge", Base64.encode(challenge))
      }
    }
    return writer.bytes
  }

  /// For each key, the number of members that have it (`holding`) and the number that use it as their primary key
  /// (`using`). Sorted by `using`, highest first.
  private var counts: [(KeyFingerprint, (holding: Int, using: Int))] {
    var counts: [KeyFingerprint: (holding: Int, using: Int)] = [:]
    for keys in members.compactMap(\.keys) {
      for key in keys { counts[key, default: (0, 0)].holding += 1 }
      counts[keys[0], default: (0, 0)].using += 1
    }
    return counts.sorted { left, right in
      (right.value.using, right.value.holding, left.key.text) < (left.value.using, left.value.holding, right.key.text)
    }
    .map { ($0.key, $0.value) }
  }
}

extension KeyReport.Row {
  fileprivate func write(into object: inout JSONWriter) {
    object.member("name", name)
    object.member("state", "\(state)")
    switch outcome {
    case .done(let keys, _):
      object.member("outcome", "done")
      object.member("primary", keys[0].text)
      object.member("keys", keys.map(\.text))
    case .failed(let reason):
      object.member("outcome", "failed")
      object.member("detail", reason)
    case .skipped(let reason):
      object.member("outcome", "not_asked")
      object.member("detail", reason)
    }
  }
}
