import JSON
import Messages

/// A 409 after a timeout, a 5xx or a lost node usually means that the server is still processing the earlier attempt
/// (draft-ietf-httpapi-idempotency-key-header). A node cannot tell, because it sees only one attempt.
package enum ConflictBackoff {
  /// Longer than the usual backoff, because that attempt is slow: 2 s, doubling up to 32 s.
  package static func delay(afterAttempts count: Int) -> Duration { .seconds(1 << min(max(count, 1), 5)) }

  /// Nil unless the attempt ended with such a conflict.
  ///
  /// - Parameter task: before this attempt was recorded.
  @inline(__always)
  static func delay(for end: borrowing AttemptResult, of task: TaskSlot) -> Duration? {
    guard task.mayHaveActed, task.isRepeatable, case .error(let error) = end.outcome, error.code == .httpStatus,
      JSONValue(trusted: error.json)["http"]?["status"]?.int == 409
    else { return nil }
    return delay(afterAttempts: Int(task.attempts) + 1)
  }
}
