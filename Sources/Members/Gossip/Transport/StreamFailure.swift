/// The failure of an outgoing gossip stream (a TCP connection to another cluster member, for one request and its
/// response): its category and a human-readable description.
struct StreamFailure: Error, Equatable {
  enum Cause: Equatable {
    case unreachable
    /// The peer did not respond before the deadline.
    case timedOut
    // Both sides encrypt gossip, but none of the keys that this member tried worked with the peer.
    case wrongKey
    /// Only one side has a gossip key. `noLocalKey`: this member has none. `noPeerKey`: the peer has none.
    case noLocalKey, noPeerKey
    /// The peer closed the connection without a complete response, as a member does if its `--gossip-label` differs.
    case closed
    /// The peer responded with an error message.
    case refused
    /// The response is not a valid memberlist message.
    case invalidResponse
    /// The peer responded to a join request. This cause is recorded provisionally, and is reported only if the join
    /// still fails: because the peer's protocol versions are incompatible, or because this member considers the peer
    /// dead.
    case joinFailed
  }

  let cause: Cause
  let text: String

  init(_ cause: Cause, _ text: String) {
    self.cause = cause
    self.text = text
  }

  /// The remedy to suggest if the stream was an attempt to join the cluster.
  var remedy: String {
    switch cause {
    case .unreachable: "check that a member runs there and that TCP and UDP reach its port; this member keeps retrying"
    case .timedOut:
      "check whether the peer hangs or a firewall drops traffic to its port; this member keeps retrying"
    case .wrongKey: "give this member a --gossip-key-file that holds the cluster's key; `ignareo keys list` names it"
    case .noLocalKey: "give this member the cluster's --gossip-key-file"
    case .noPeerKey: "the member there runs without a key: every member needs the same --gossip-key-file, or none"
    case .closed:
      "give this member the cluster's --gossip-label, or none if it has none; check that this is a gossip port"
    case .refused: "the peer refused for this cause; see its log for details"
    case .invalidResponse: "that is not a gossip port: --join takes the peer's --gossip address, not its --http"
    case .joinFailed: "the log says why (versions_disagree, name_conflict); this member keeps retrying"
    }
  }
}
