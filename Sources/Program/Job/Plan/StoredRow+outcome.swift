import Batch
import JSON

extension StoredRow {
  /// Records a result.
  mutating func take(_ result: JSONValue, at offset: Int) {
    (outcome, resultOffset, flags[.queued]) = (outcome(of: result), offset, false)
    if flags[.sideEffects], !outcome.isHarmlessFailure { flags[.mayHaveActed] = true }
  }

  private func outcome(of result: JSONValue) -> Outcome {
    let status = result["status"] ?? .null
    if status.isString("ok") { return .ok }
    if status.isString("unknown") { return flags[.sideEffects] ? .unknown : .failed }
    let (code, http) = (result["error"]?["code"]?.string, result["error"]?["http"]?["status"]?.int ?? 0)
    if flags[.keyed] {
      // It ran as a repeatable task, so its error does not say whether it had an effect. 409 is a key in use.
      let wasRejected = http / 100 == 4 && http != 409 || ["connect", "dns", "tls", "bad_arguments"].contains(code)
      let attempts = result["attempts"]?.int ?? 0
      guard !flags[.mayHaveActed], attempts == 0 || wasRejected && attempts == 1 else { return .failedAfterSending }
    } else if flags[.sideEffects], !ResendSafety.isSafe(result, isRepeatable: flags[.nonRepeatable] ? false : nil) {
      return .failedAfterSending
    }
    // An added task that the coordinator refused has no node, and its batch has only a stand-in.
    if code == "bad_arguments" || flags[.added] && status.isString("error") && result["node"] == nil { return .invalid }
    return http == 401 || http == 403 ? .denied : .failed
  }
}
