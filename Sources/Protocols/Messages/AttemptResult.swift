/// The reason why a task failed. The API contract defines this closed set of codes.
package enum ErrorCode: String, CaseIterable, Sendable {
  /// `lost` means that the connection broke after the request was sent, or that the node was lost.
  case timeout, lost
  case unknownTask = "unknown_task"
  case badArguments = "bad_arguments"
  case connect, dns, tls
  case httpStatus = "http_status"
  case tooLarge = "too_large"
  /// A condition that the task requires did not hold, such as a download's expected SHA-256.
  case assertion
  case workerCrashed = "worker_crashed"
  /// `rejected` means that the task was refused before it started, or that the coordinator gave up on it because it
  /// crashes the nodes that run it.
  case rejected, deadline
  /// The destination is blocked by SSRF protection.
  case forbiddenTarget = "forbidden_target"
  case `internal`
}

/// The result of one attempt, which is one run of a task on one node. Usually the node reports the result in its
/// response to a shard (a group of tasks sent in one request). The coordinator creates the result itself for a task
/// that it did not send.
package struct AttemptResult: Sendable {
  package enum Outcome: Sendable {
    /// The attempt succeeded. The payload is the task's value as JSON.
    case ok(ArraySlice<UInt8>)
    /// The attempt failed. The case is indirect because its payload is large and rare.
    indirect case error(AttemptError)
    /// The attempt was canceled. `mayHaveActed` is false only if it certainly had no side effects. `lastWrite`
    /// names the latest non-repeatable request that a flow had begun.
    case cancelled(mayHaveActed: Bool, lastWrite: String? = nil)
    /// The coordinator assigned the task to a shard but left it out when sending the shard, so the task can be queued
    /// again. Only the coordinator creates this case.
    case notBegun
    /// The task can never be sent, because the coordinator's journal has lost it. The payload is the error object as
    /// JSON. Only the coordinator creates this case.
    case lostTask(ArraySlice<UInt8>)
  }

  /// The task's index in its batch.
  package var index: Int
  package var outcome: Outcome
  /// The time from the shard's arrival at the node to the start of the attempt.
  package var startedMilliseconds: Double
  package var durationMilliseconds: Double
  /// The part of `startedMilliseconds` that was spent waiting for a connection or a worker process.
  package var heldMilliseconds: Double
  /// How long after its scheduled time (`start_at` or `wait_until`) the task started or sent its request; nil if it had
  /// no scheduled time.
  package var lateMilliseconds: Double?
  /// The number of additional attempts that a flow (a multi-step task) used up by retrying individual steps.
  package var stepRetries = 0
  /// The tasks and context that the attempt adds to its batch. Set only if the attempt succeeded.
  package var additions: TaskAdditions?
  /// Diagnostics from the worker (an external program) that ran the task, if any.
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

/// The error of a failed attempt, with the flags from which the coordinator decides whether and where to retry.
package struct AttemptError: Sendable {
  /// The error code; nil if it is not a known `ErrorCode`.
  package var code: ErrorCode?
  /// The error object as JSON, in the form that users see.
  package var json: ArraySlice<UInt8>
  package var isRetryable: Bool
  /// Whether the attempt may have had side effects. False only if it certainly had none.
  package var mayHaveActed: Bool
  /// Whether the node started the task. If false, no attempt was made, and the task is sent to another node. `code`
  /// alone does not show this, because a task that did run can fail with the same code.
  package var hasBegun: Bool
  /// The delay that the server requested before a retry.
  package var retryAfter: Duration?
  /// Whether the attempt is exempt from the task's maximum number of attempts. It is exempt when the target host is
  /// down and the task has an adaptive rate limit (`"auto":true`), because such a task waits for the host to recover.
  package var isExcused: Bool
  /// Whether the server rejected the credentials. The batch pauses when such failures reach its `stop_after` threshold.
  package var isAccessDenied = false
  /// Whether the batch must pause, because none of its tasks can succeed until an operator intervenes.
  package var pausesBatch = false
  /// The name of the directory store (a node's local destination for downloads) whose failure set `pausesBatch`, if
  /// any. Other nodes have their own disks, so the task may still succeed there.
  package var failedStore: String?
  /// Whether the response's status line and headers arrived before the attempt timed out or lost its connection. If so,
  /// the node can reach the host.
  package var hadResponse = false
  /// Whether the worker process failed to load the code that was uploaded for the task (`ShippedCode`). Other nodes may
  /// have different packages installed and still succeed.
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

  /// Whether it is unknown if the task took effect: the attempt may have had side effects, and its connection or node
  /// was lost (`ErrorCode.lost`). An error response, a timeout set by the submitter and a worker crash all count as
  /// known outcomes.
  package var isOutcomeUnknown: Bool { code == .lost && mayHaveActed && hasBegun }
}
