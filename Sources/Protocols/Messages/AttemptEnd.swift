/// Why a task failed: the contract's closed list.
package enum ErrorCode: String, CaseIterable, Sendable {
  case timeout, lost
  case unknownTask = "unknown_task"
  case badArguments = "bad_arguments"
  case connect, dns, tls
  case httpStatus = "http_status"
  case tooLarge = "too_large"
  case assertion
  case workerCrashed = "worker_crashed"
  case rejected, deadline
  case forbiddenTarget = "forbidden_target"
  case `internal`
}

/// How one attempt ended: as its node tells it, or as its coordinator knows it without a node.
package struct AttemptEnd: Sendable {
  package enum Outcome: Sendable {
    /// The value's JSON bytes.
    case ok(ArraySlice<UInt8>)
    /// Apart, for it is large and rare.
    indirect case error(AttemptError)
    case cancelled(mayHaveActed: Bool)
    // What no node tells.
    /// It did not go out with its shard, and is as it was before.
    case notBegun
    /// It can never go out: the journal has lost the task. The error object's JSON bytes.
    case lostTask(ArraySlice<UInt8>)
  }

  package var index: Int
  package var outcome: Outcome
  /// From the shard's arrival on the node to the attempt's start there.
  package var startedMilliseconds: Double
  package var durationMilliseconds: Double
  /// The part of the wait before its start that was for its connection or its worker's process.
  package var heldMilliseconds: Double
  /// How long after its `start_at` or a `wait_until` it acted; nil if it had neither.
  package var lateMilliseconds: Double?
  /// Further attempts that a flow used up by retrying single steps.
  package var stepRetries = 0
  /// Only of an attempt that succeeded.
  package var additions: TaskAdditions?
  package var worker: WorkerReport?
  package var warnings: TaskWarnings?

  package init(
    index: Int, outcome: Outcome, startedMilliseconds: Double = 0, durationMilliseconds: Double = 0,
    heldMilliseconds: Double = 0
  ) {
    self.heldMilliseconds = heldMilliseconds
    self.index = index
    self.outcome = outcome
    self.startedMilliseconds = startedMilliseconds
    self.durationMilliseconds = durationMilliseconds
  }
}

package struct AttemptError: Sendable {
  /// Nil for a code that the contract does not know.
  package var code: ErrorCode?
  /// The error object's JSON bytes, as users see them.
  package var json: ArraySlice<UInt8>
  package var isRetryable: Bool
  /// False only where it surely had no effect.
  package var mayHaveActed: Bool
  /// False where the node could not begin the task: no attempt was made, and the task goes elsewhere. The same code
  /// from a task that ran is that task's own word.
  package var hasBegun: Bool
  /// How long whoever was asked wants to be left alone.
  package var retryAfter: Duration?
  /// The host was down under an adaptive limit, so the attempt does not count.
  package var isExcused: Bool
  /// The server refused the credentials, which counts toward the batch's `stop_after`.
  package var isAccessDenied = false
  /// No task of the batch can succeed until an operator acts.
  package var pausesBatch = false
  /// With `pausesBatch`: the directory store that failed. Other nodes have other disks, and may still succeed.
  package var failedStore: String?
  /// A timeout or a lost connection came after the head of a response, so the node does reach the host.
  package var hadResponse = false
  /// The worker could not load the task's shipped program. Other nodes have other packages, and may still succeed.
  package var hasFailedToLoad = false

  package init(
    code: ErrorCode?, json: ArraySlice<UInt8>, isRetryable: Bool, mayHaveActed: Bool, hasBegun: Bool = true,
    retryAfter: Duration? = nil, isExcused: Bool = false
  ) {
    self.isExcused = isExcused
    self.retryAfter = retryAfter
    self.code = code
    self.json = json
    self.isRetryable = isRetryable
    self.mayHaveActed = mayHaveActed
    self.hasBegun = hasBegun
  }

  /// Whether nobody can say if the task took effect: a request went out and its answer broke off. An answer that says
  /// no, a limit of time that its submitter set, and a crash are ends that are known.
  package var leavesUnknown: Bool { code == .lost && mayHaveActed && hasBegun }
}
