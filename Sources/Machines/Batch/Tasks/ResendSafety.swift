package import JSON

/// Decides from a failed task's result whether running the task again could repeat an effect.
package enum ResendSafety {
  /// - Parameter isRepeatable: nil if only the nodes know. Their errors then say it, if the task is not.
  package static func isSafe(_ result: JSONValue, isRepeatable: Bool?) -> Bool {
    if isRepeatable == true { return true }
    if result["status"]?.isString("cancelled") == true { return result["attempts"]?.int == 0 }
    guard result["status"]?.isString("error") == true, let error = result["error"] else { return false }
    if let mayHaveExecuted = error["may_have_executed"]?.bool { return !mayHaveExecuted }
    return isRepeatable == nil && error["code"]?.isString("rejected") != true
  }

  /// What a retry with `?resendable=true` takes. It runs tasks unchanged, so an invalid one would only fail again.
  package static func isResendable(_ result: JSONValue) -> Bool {
    isSafe(result, isRepeatable: nil) && result["error"]?["code"]?.isString("bad_arguments") != true
  }
}
