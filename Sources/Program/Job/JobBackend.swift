package import Batch
package import JSON

/// Runs a job's batches, either on a cluster or embedded (with a coordinator and a node in this process).
///
/// A job turns the rows of an input file into tasks, and submits them in one or more batches. A remembered job keeps
/// its state on disk, so that a later run of the same command can resume it.
package protocol JobBackend {
  /// Whether this backend is the one that an earlier run used. `coordinator` is that run's `--coordinator` value, or
  /// nil if that run was embedded.
  func isAt(_ coordinator: String?) -> Bool
  /// Opens the backend. Idempotent. An embedded backend starts no task until `follow`, `drain` or `cancel` is called.
  ///
  /// - Parameter journal: the directory of the embedded coordinator's journal; nil for a job that is not remembered.
  func open(journal: String?) async throws
  /// Whether an embedded coordinator is already running on a journal, which must then not be deleted.
  var hasOpenJournal: Bool { get }
  /// Makes an embedded node log its attempts to this file, if the file exists.
  func logAttempts(to path: String)
  func isReachable() async -> Bool
  /// Looks up the batch that was submitted with this idempotency key.
  func lookUp(key: String) async throws -> KeyLookup
  /// - Returns: the batch's id.
  /// - Throws: `BatchRejection` if the submission was not accepted.
  func submit(_ request: BatchRequest) async throws -> String
  func exists(_ batch: String) async throws -> Bool
  func state(of batch: String) async throws -> BatchState
  /// The batches that have retried tasks of `batch`, oldest first. `batch` itself may have been deleted.
  func retries(of batch: String) async throws -> [RetryBatch]
  /// Waits until a batch that another client submitted has ended, without pausing or canceling it.
  func awaitEnd(of batch: String) async throws
  /// Unpauses the batch, and gives it this run's secrets.
  ///
  /// - Parameters:
  ///   - isRetry: whether all of the batch's tasks have run before.
  ///   - changesLimit: whether this run's rate or concurrency limit differs from the batch's.
  func resume(_ batch: String, isRetry: Bool, changesLimit: Bool) async throws
  /// Streams the batch's results until the batch ends, is suspended, or the user detaches.
  ///
  /// - Parameters:
  ///   - received: a local copy of the results, in case the coordinator loses the batch. It may miss the last ones.
  ///   - sink: gets each result once, starting with the batch's first. It has all of them if the batch has ended.
  func follow(_ batch: String, copyingTo received: ReceivedResults?, into sink: (any ResultSink)?) async throws
    -> BatchEnding
  /// Pauses the batch, and waits for the tasks in flight.
  func drain(_ batch: String) async throws
  /// Cancels the batch, and returns once it has ended.
  func cancel(_ batch: String) async throws
  /// Tries once to cancel a cluster's batch whose results are no longer needed.
  func discard(_ batch: String, at coordinator: String) async
  func sleep(for duration: Duration) async throws
  /// Calls `body` with each result that the batch has so far, in index order.
  func readResults(of batch: String, _ body: @escaping (ArraySlice<UInt8>) throws -> Void) async throws
}

/// The outcome of looking up a submission by its idempotency key.
package enum KeyLookup: Equatable, Sendable {
  /// No batch was submitted with this key.
  case unused
  /// The submission was accepted, but its batch was deleted or lost.
  case gone
  case batch(String)
}

/// A batch that retries tasks of an earlier batch.
package struct RetryBatch: Sendable {
  let batch: String
  /// Maps the earlier batch's tasks to this batch's. Empty if the coordinator has not recorded that mapping.
  let links: [RetryLink]

  package init(batch: String, links: [RetryLink]) {
    self.batch = batch
    self.links = links
  }
}

/// Describes one batch that a job submits.
package struct BatchRequest: Sendable {
  package enum Tasks: Sendable {
    case lines(LineFile)
    /// Copies of tasks of an earlier batch. The JSON is the body of the retry request, which selects the tasks.
    case copies(from: String, JSONValue)
    /// All failed or canceled tasks of an earlier batch that are safe to resend.
    case resendable(from: String)
  }

  package let tasks: Tasks
  /// The submission's idempotency key.
  package let key: String?
  /// The batch from which the new one inherits its deduplication (`once`) keys and its context.
  package internal(set) var inherits: String?
  /// The earlier tasks that this request retries. The coordinator rejects the request if another batch has already
  /// retried one of them.
  package internal(set) var links: [RetryLink] = []
  /// Whether this is the job's first batch. Only in that batch does an error in the first task suggest that all tasks
  /// will fail.
  package internal(set) var isFirstRound = true
  /// Whether all of the tasks have failed before.
  package internal(set) var isRetry = false
  /// The start time (RFC 3339) to which `--at` resolved when the job began. Set only if the same text resolves to
  /// another time in this run.
  package internal(set) var earlierStart: String?
}

/// The error of a failed submission, with what is known about whether the batch was created.
package struct BatchRejection: Error {
  package let cause: any Error
  /// Whether the coordinator itself rejected the batch. False if the error may come from a proxy, in which case the
  /// batch may be running.
  let isExplicit: Bool
  /// False only if the submission certainly reached no coordinator.
  let mayHaveArrived: Bool

  package init(_ cause: any Error, isExplicit: Bool) {
    self.cause = cause
    self.isExplicit = isExplicit
    mayHaveArrived = true
  }

  /// For a submission that reached no coordinator.
  package init(unsent cause: any Error) {
    self.cause = cause
    isExplicit = true
    mayHaveArrived = false
  }
}

/// A batch's task counts and progress.
package struct BatchState: Sendable {
  let submitted: Int
  /// The number of child tasks that results have added.
  let added: Int
  let ok: Int
  let hasEnded: Bool
  /// Whether the coordinator is holding back tasks because it was restored from a backup, and may have sent them
  /// already.
  let isInDoubt: Bool

  package init(submitted: Int, added: Int, ok: Int, hasEnded: Bool, isInDoubt: Bool = false) {
    self.isInDoubt = isInDoubt
    self.submitted = submitted
    self.added = added
    self.ok = ok
    self.hasEnded = hasEnded
  }
}

/// Why `JobBackend.follow` has returned.
package enum BatchEnding: Sendable {
  case ended
  /// The user has stopped following the batch, which keeps running.
  case detached(batch: String)
  /// The run has stopped early because of `cause`, and a later run can resume the batch.
  ///
  /// - Parameter isDrained: whether no task with side effects is in flight.
  case suspended(cause: any Error, isDrained: Bool)
}

/// Takes results as they arrive.
package protocol ResultSink: AnyObject, Sendable {
  func add(_ result: ArraySlice<UInt8>)
  /// Called when all results received so far have been passed to `add`. Writes any buffered results.
  func flush()
}

/// Gets all of a job's results at its end, in input order.
package protocol JobOutput {
  /// False if the output only counts the results.
  var isFile: Bool { get }
  var isEmpty: Bool { get }
  /// Starts writing a new version of the output, which stays invisible until `publish`.
  func begin() throws
  func add(_ result: ArraySlice<UInt8>)
  /// Keeps the current output file under another name, as a backup before an incomplete output replaces it.
  func keepPrevious() throws
  func publish() throws
}
