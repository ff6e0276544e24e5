import Batch
import JSON

/// Derives the outcome of a job's row from its task's result. A job is a resumable command that sends one task for each
/// row of an input file. A harmless failure is one that cannot have taken effect. A `keyed` row was sent with an
/// idempotency key.
extension StoredRow {
  /// Records a result.
  ///
  /// - Parameters:
  ///   - offset: where the result is in the job's results file.
  ///   - changedRequest: the digest of the request that produced the result, if it differs from the stored one.
  ///   - changedFiles: the digest of that request's uploaded files, if it differs from the stored one.
  mutating func record(
    _ result: JSONValue, at offset: Int, of changedRequest: Digest? = nil, files changedFiles: Digest? = nil
  ) {
    let newOutcome = outcome(of: result)
    flags[.queued] = false
    if flags[.keyed] { keyState.record(result, newOutcome) }
    // If a resend fails without effect, keep the earlier result of a row that may have taken effect.
    guard !newOutcome.isHarmlessFailure || !flags[.mayHaveActed] else { return }
    outcome = newOutcome
    resultOffset = offset
    if let changedRequest {
      request = changedRequest
      requestOffset = Self.absent
    }
    if let changedFiles { files = changedFiles }
    if flags[.sideEffects], !outcome.isHarmlessFailure { flags[.mayHaveActed] = true }
  }

  private func outcome(of result: JSONValue) -> Outcome {
    let status = result["status"] ?? .null
    if status.isString("ok") { return .ok }
    if status.isString("unknown") { return flags[.sideEffects] ? .unknown : .failed }
    let code = result["error"]?["code"]?.string
    let http = result["error"]?["http"]?["status"]?.int ?? 0
    if flags[.keyed] {
      // A 409 means that a request with this idempotency key is in progress.
      guard http != 409, ResendSafety.isSafe(result, isRepeatable: false) else { return .failedAfterSending }
    } else if flags[.sideEffects], !ResendSafety.isSafe(result, isRepeatable: flags[.nonRepeatable] ? false : nil) {
      return .failedAfterSending
    }
    // A child task that the coordinator rejected has no node, and its batch has only a placeholder for it.
    if code == "bad_arguments" || flags[.added] && status.isString("error") && result["node"] == nil { return .invalid }
    return http == 401 || http == 403 ? .denied : .failed
  }
}
