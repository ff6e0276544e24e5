package import Clockwork
package import Messages

extension Fence {
  package enum Standing: Sendable, Equatable {
    /// It waits for what the nodes have seen from its identity.
    case checking
    case active
    /// That node has seen newer data. It claims no node until an operator wants work done.
    case stale(node: String)
    /// Another process with its identity responds to that node.
    case twin(node: String)
    /// That node obeys a successor. This is final.
    case deposed(node: String)

    package var isDeposed: Bool { if case .deposed = self { true } else { false } }
  }

  package enum Input: Sendable {
    /// A node that is not admitted yet. Those of a released version keep no claims.
    case nodeSeen(String, keepsClaims: Bool)
    case nodeGone(String)
    /// The response to `Effect.inspect`; nil if there was none.
    case inspected(String, request: Int, ClaimRecord?)
    /// The response to `Effect.claim`. A claim without a response counts as not granted.
    case claimed(String, request: Int, isGranted: Bool)
    /// A node has taken a request of this process.
    case obeyed(by: String)
    /// A node has refused a request, or holds shards of a higher epoch.
    case refused(by: String, ClaimHolder)
    /// The outcome of `Effect.store`.
    case stored(isDurable: Bool)
    /// What `Effect.doubt` asked for is durable.
    case doubted
    /// A batch was submitted or resumed.
    case workWanted
    case wake
  }

  /// What the shell has to do, in this order.
  package enum Effect: Sendable, Equatable {
    /// Read the node's record, which changes nothing there. With `probes`, the node tests whether the holder responds.
    case inspect(String, request: Int, probes: Bool)
    case claim(String, request: Int, ClaimRequest)
    /// The node may get shards, leases and cancellations.
    case admit(String)
    /// Pause the batches that were unfinished when the process started.
    case doubt(BatchDoubt.Cause)
    case store(JournalTerm)
    /// `standing` or `sendsWebhooks` has changed.
    case changed
    case wake(at: Instant)
  }
}

extension DispatchMachine.Input {
  /// Whether a client has submitted or resumed a batch, which the `Fence` must hear of.
  package var wantsWork: Bool {
    switch self {
    case .batchAdded, .pause(_, false): true
    default: false
    }
  }
}
