import Batch
import JSON

extension StoredRow {
  /// Records a result.
  ///
  /// - Parameters:
  ///   - changed: the request that has this result, if it is not the stored one.
  ///   - changedFiles: the same for its files.
  mutating func take(_ result: JSONValue, at offset: Int, of changed: Digest? = nil, files changedFiles: Digest? = nil)
  {
    let new = outcome(of: result)
    flags[.queued] = false
    if flags[.keyed] { key.record(result, new) }
    // A resend without effect leaves things as the earlier result says.
    guard !new.isHarmlessFailure || !flags[.mayHaveActed] else { return }
    (outcome, resultOffset) = (new, offset)
    if let changed { (request, requestOffset) = (changed, Self.absent) }
    if let changedFiles { files = changedFiles }
    if flags[.sideEffects], !outcome.isHarmlessFailure { flags[.mayHaveActed] = true }
  }

  private func outcome(of result: JSONValue) -> Outcome {
    let status = result["status"] ?? .null
    if status.isString("ok") { return .ok }
    if status.isString("unknown") { return flags[.sideEffects] ? .unknown : .failed }
    let (code, http) = (result["error"]?["code"]?.string, result["error"]?["http"]?["status"]?.int ?? 0)
    if flags[.keyed] {
      // 409 says that a request with this key is in progress.
      guard http != 409, ResendSafety.isSafe(result, isRepeatable: false) else { return .failedAfterSending }
    } else if flags[.sideEffects], !ResendSafety.isSafe(result, isRepeatable: flags[.nonRepeatable] ? false : nil) {
      return .failedAfterSending
    }
    // An added task that the coordinator refused has no node, and its batch has only a stand-in.
    if code == "bad_arguments" || flags[.added] && status.isString("error") && result["node"] == nil { return .invalid }
    return http == 401 || http == 403 ? .denied : .failed
  }
}
