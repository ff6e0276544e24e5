package import Batch
package import JSON

/// Where a job's batches run: on a cluster, or in this process.
package protocol JobBackend {
  /// Whether it is the place where an earlier run had its batches.
  func isAt(_ coordinator: String?) -> Bool
  /// Idempotent. An embedded backend sends nothing before `follow`, `drain` or `cancel`.
  ///
  /// - Parameter journal: nil for a job that is not remembered.
  func open(journal: String?) async throws
  var hasOpenJournal: Bool { get }
  /// Makes an embedded node append its attempts to this file, if it exists.
  func logAttempts(to path: String)
  func isReachable() async -> Bool
  func lookUp(key: String) async throws -> KeyLookup
  /// - Returns: the batch's id.
  /// - Throws: `BatchRejection` if the submission was not accepted.
  func submit(_ request: BatchRequest) async throws -> String
  func exists(_ batch: String) async throws -> Bool
  func state(of batch: String) async throws -> BatchState
  /// The batches that have retried its tasks, oldest first. It need not exist any more.
  func retries(of batch: String) async throws -> [RetryBatch]
  /// Waits for the end of another client's batch, and does not change it.
  func awaitEnd(of batch: String) async throws
  /// Unpauses it with the current secrets.
  func resume(_ batch: String, isRetry: Bool, changesLimit: Bool) async throws
  /// - Parameters:
  ///   - received: gets results as they arrive, but may miss the last ones.
  ///   - sink: gets each result once, from the batch's first. It has all of them if the batch has ended.
  func follow(_ batch: String, copyingTo received: ReceivedResults?, into sink: (any ResultSink)?) async throws
    -> BatchEnding
  /// Pauses it, and waits for the tasks in flight.
  func drain(_ batch: String) async throws
  /// Returns once it has ended.
  func cancel(_ batch: String) async throws
  /// Makes one attempt to cancel a cluster's batch whose results nobody wants.
  func discard(_ batch: String, at coordinator: String) async
  func sleep(for duration: Duration) async throws
  /// Those that exist now, in index order.
  func readResults(of batch: String, _ body: @escaping (ArraySlice<UInt8>) throws -> Void) async throws
}

package enum KeyLookup: Equatable, Sendable {
  /// The coordinator is a released one, which also cannot inherit or amend.
  case unsupported
  case unused
  /// The submission was accepted, but its batch was deleted or lost.
  case gone
  case batch(String)
}

package struct RetryBatch: Sendable {
  let batch: String
  /// Empty if the coordinator has not recorded which tasks it has.
  let links: [RetryLink]

  package init(batch: String, links: [RetryLink]) { (self.batch, self.links) = (batch, links) }
}

package struct BatchRequest: Sendable {
  package enum Tasks: Sendable {
    case lines(LineFile)
    /// With the body of a retry.
    case copies(from: String, JSONValue)
    case resendable(from: String)
  }

  package let tasks: Tasks
  package let key: String?
  /// The batch whose once keys and context it starts with.
  package internal(set) var inherits: String?
  /// The earlier tasks that its lines retry. The coordinator refuses it if another batch has taken one of them over.
  package internal(set) var links: [RetryLink] = []
  /// What is wrong with a job's first task is mostly wrong with all. That does not hold for a later round's.
  package internal(set) var isFirstRound = true
  /// All its tasks have failed before.
  package internal(set) var isRetry = false
  /// Set if the start time meant another day when the job began.
  package internal(set) var earlierStart: String?
}

package struct BatchRejection: Error {
  package let cause: any Error
  /// False if the error may be a proxy's, behind which the batch runs.
  let isExplicit: Bool
  let mayHaveArrived: Bool

  package init(_ cause: any Error, isExplicit: Bool) {
    (self.cause, self.isExplicit, mayHaveArrived) = (cause, isExplicit, true)
  }

  /// For a submission that reached no coordinator.
  package init(unsent cause: any Error) { (self.cause, isExplicit, mayHaveArrived) = (cause, true, false) }
}

package struct BatchState: Sendable {
  let submitted: Int
  let added: Int
  let ok: Int
  let hasEnded: Bool
  /// The coordinator knows that it was restored, and holds back the tasks that may have been sent.
  let isInDoubt: Bool

  package init(submitted: Int, added: Int, ok: Int, hasEnded: Bool, isInDoubt: Bool = false) {
    self.isInDoubt = isInDoubt
    (self.submitted, self.added, self.ok, self.hasEnded) = (submitted, added, ok, hasEnded)
  }
}

package enum BatchEnding: Sendable {
  case ended
  case detached(batch: String)
  /// - Parameter isDrained: no task with side effects is in flight.
  case suspended(cause: any Error, isDrained: Bool)
}

/// Takes results as they arrive.
package protocol ResultSink: AnyObject, Sendable {
  func add(_ result: ArraySlice<UInt8>)
  /// All results that have arrived were passed on, so buffered ones should be written.
  func flush()
}

/// Gets all of a job's results at its end, in input order.
package protocol JobOutput {
  /// False if it only counts them.
  var isFile: Bool { get }
  var isEmpty: Bool { get }
  /// Starts the replacement, which nobody sees before `publish`.
  func begin() throws
  func add(_ result: ArraySlice<UInt8>)
  /// Keeps the current file under another name.
  func keepPrevious() throws
  func publish() throws
}
