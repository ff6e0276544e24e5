package import Clockwork
package import Messages

/// The states, inputs and effects of `Fence`, the state machine that keeps two coordinator processes with copies of the
/// same data from both using the nodes.
///
/// Each node obeys one process per coordinator identity: the holder of its claim. A process inspects a node (reads its
/// claim record), claims it (becomes the holder), and then admits it (clears it for use). Data is in doubt if another
/// process may have acted on it.
extension Fence {
  /// Whether this process may use the nodes.
  package enum Standing: Sendable, Equatable {
    /// The process is waiting for the nodes to report what they have seen from its identity.
    case checking
    case active
    /// The node has seen newer data than this process has. No node is claimed until an operator takes over.
    case stale(node: String)
    /// Another live process with the same identity is in contact with the node.
    case twin(node: String)
    /// The node obeys a successor of this process. This state is final.
    case deposed(node: String)

    package var isDeposed: Bool { if case .deposed = self { true } else { false } }
  }

  package enum Input: Sendable {
    /// A node that is not admitted yet was seen.
    case nodeSeen(String, process: UInt64? = nil)
    case nodeGone(String)
    /// The response to `Effect.inspect`; nil if there was none.
    case inspected(String, request: Int, ClaimRecord?)
    /// The response to `Effect.claim`. A claim without a response counts as not granted.
    case claimed(String, request: Int, isGranted: Bool)
    /// An admitted node has a new process.
    case nodeRestarted(String, process: UInt64?)
    /// A node has refused a request, because it obeys this holder.
    case refused(by: String, ClaimHolder)
    /// An admitted node holds shards from a process with a higher epoch (fencing number).
    case successorSeen(on: String)
    /// The outcome of `Effect.store`.
    case stored(isDurable: Bool)
    /// The pause requested by `Effect.doubt` is durable.
    case doubtRecorded
    /// An operator has chosen to continue with this copy of the data. With `reusesItems`, its pools (shared lists of
    /// values that tasks draw from) are no longer in doubt either.
    case takeOver(reusesItems: Bool)
    case wake
  }

  /// Actions for the shell (the code that does the I/O) to perform, in the order in which they are emitted.
  package enum Effect: Sendable, Equatable {
    /// Read the node's claim record without changing it. With `probes`, the node also tests whether the holder is
    /// alive.
    case inspect(String, request: Int, probes: Bool)
    case claim(String, request: Int, ClaimRequest)
    /// Start using the node for shards, leases and cancellations.
    case admit(String)
    /// Send no task until `releaseTasks`. Shards that the nodes hold are still resumed.
    case holdTasks
    /// Resume sending tasks. `unclaimed` lists the nodes that could not be claimed in time, and is normally empty.
    case releaseTasks(unclaimed: [String])
    /// The node obeys a process that runs on a copy of the data, and has never obeyed this process, so the node is not
    /// used.
    case skip(String)
    /// Pause the batches that were unfinished when the process started.
    case doubt(BatchDoubt.Cause)
    /// Durably save the term (this process's epoch and token), then respond with `Input.stored`.
    case store(JournalTerm)
    /// `standing`, `sendsWebhooks` or `dataDoubt` has changed.
    case changed
    case wake(at: Instant)
  }
}
