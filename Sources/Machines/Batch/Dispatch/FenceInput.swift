package import Clockwork
package import Messages

extension Fence {
  package enum Standing: Sendable, Equatable {
    /// It waits for what the nodes have seen from its identity.
    case checking
    case active
    /// That node has seen newer data. It claims no node until an operator takes over.
    case stale(node: String)
    /// Another process with its identity responds to that node.
    case twin(node: String)
    /// That node obeys a successor. This is final.
    case deposed(node: String)

    package var isDeposed: Bool { if case .deposed = self { true } else { false } }
  }

  package enum Input: Sendable {
    /// A node that is not admitted yet. Those of a released version keep no claims.
    case nodeSeen(String, keepsClaims: Bool, process: UInt64? = nil)
    case nodeGone(String)
    /// The response to `Effect.inspect`; nil if there was none.
    case inspected(String, request: Int, ClaimRecord?)
    /// The response to `Effect.claim`. A claim without a response counts as not granted.
    case claimed(String, request: Int, isGranted: Bool)
    /// A node has taken a request of this process.
    case obeyed(by: String)
    /// An admitted node has a new process.
    case nodeRestarted(String, process: UInt64?)
    /// A node has refused a request, or holds shards of a higher epoch.
    case refused(by: String, ClaimHolder)
    /// The outcome of `Effect.store`.
    case stored(isDurable: Bool)
    /// What `Effect.doubt` asked for is durable.
    case doubted
    /// An operator has chosen this copy of the data. With `reusesItems`, its pools are no longer in doubt either.
    case takeOver(reusesItems: Bool)
    case wake
  }

  /// What the shell has to do, in this order.
  package enum Effect: Sendable, Equatable {
    /// Read the node's record, which changes nothing there. With `probes`, the node tests whether the holder responds.
    case inspect(String, request: Int, probes: Bool)
    case claim(String, request: Int, ClaimRequest)
    /// The node may get shards, leases and cancellations.
    case admit(String)
    /// Send no task until `releaseTasks`. Shards that the nodes hold are still resumed.
    case holdTasks
    /// `unclaimed` is empty unless the wait has timed out.
    case releaseTasks(unclaimed: [String])
    /// The node obeys a copy of the data and has never obeyed this process, so it is not used.
    case skip(String)
    /// Pause the batches that were unfinished when the process started.
    case doubt(BatchDoubt.Cause)
    case store(JournalTerm)
    /// `standing`, `sendsWebhooks` or `dataDoubt` has changed.
    case changed
    case wake(at: Instant)
  }
}
