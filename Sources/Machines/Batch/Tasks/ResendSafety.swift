package import JSON

/// Decides from a failed task's result whether running the task again could repeat a side effect.
package enum ResendSafety {
  /// - Parameters:
  ///   - result: the task's result line.
  ///   - isRepeatable: whether the task is safe to run twice, or nil if only the nodes know. With nil, the error
  ///     decides, because only errors of non-repeatable tasks set `may_have_executed` to true.
  package static func isSafe(_ result: JSONValue, isRepeatable: Bool?) -> Bool {
    if isRepeatable == true { return true }
    if result["status"]?.isString("cancelled") == true { return result["attempts"]?.int == 0 }
    guard result["status"]?.isString("error") == true, let error = result["error"] else { return false }
    if let mayHaveExecuted = error["may_have_executed"]?.bool { return !mayHaveExecuted }
    // The error has no `may_have_executed`. If `isRepeatable` is nil, that implies a repeatable task, except for a
    // `rejected` task, which may have run and crashed its nodes.
    return isRepeatable == nil && error["code"]?.isString("rejected") != true
  }

  /// Whether a retry with `?resendable=true` includes this task. Tasks with invalid arguments are excluded, because the
  /// retry runs them unchanged and they would fail again.
  package static func isResendable(_ result: JSONValue) -> Bool {
    isSafe(result, isRepeatable: nil) && result["error"]?["code"]?.isString("bad_arguments") != true
  }
}
