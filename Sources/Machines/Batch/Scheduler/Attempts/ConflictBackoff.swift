import JSON
import Messages

/// The backoff after an HTTP 409 on a retry.
///
/// A 409 that follows a timeout, a 5xx or a lost node usually means that the server is still processing the earlier
/// attempt (draft-ietf-httpapi-idempotency-key-header). A node cannot detect this case, because it sees only one
/// attempt.
package enum ConflictBackoff {
  /// Returns 2 s, doubling up to 32 s. This is longer than the usual backoff, because the server is evidently slow to
  /// process the earlier attempt.
  package static func delay(afterAttempts count: Int) -> Duration { .seconds(1 << min(max(count, 1), 5)) }

  /// Returns nil unless the attempt got a 409, the task is safe to run again, and an earlier attempt may have had side
  /// effects.
  ///
  /// - Parameter task: the task's state before this attempt was recorded.
  @inline(__always)
  static func delay(for attemptResult: borrowing AttemptResult, of task: TaskSlot) -> Duration? {
    guard task.mayHaveActed, task.isRepeatable, case .error(let error) = attemptResult.outcome,
      error.code == .httpStatus,
      JSONValue(trusted: error.json)["http"]?["status"]?.int == 409
    else { return nil }
    return delay(afterAttempts: Int(task.attempts) + 1)
  }
}
