internal import Fetch
internal import Messages

/// Turns a redirect to a login page, which usually means that the session has expired, into a failure or a warning.
extension LoginRedirect {
  /// Fails the attempt if `check` throws, and otherwise adds a warning to the attempt.
  func report(isSaved: Bool, mayHaveActed: Bool = false, to attempt: TaskRun.Shared) throws(TaskFailure) {
    try check(needsContent: isSaved, mayHaveActed: mayHaveActed)
    attempt.warn(.check(.loginPage), "\(cause); if the session has expired, the request was not performed")
  }

  /// Throws if the redirect counts as a failure.
  ///
  /// - Parameters:
  ///   - needsContent: whether the task needs the content of the requested page, for example to save it.
  ///   - mayHaveActed: whether the attempt may already have had a side effect.
  func check(needsContent: Bool, mayHaveActed: Bool = false) throws(TaskFailure) {
    guard let message = failure(needsContent: needsContent)?.message else { return }
    var failure = TaskFailure(.httpStatus, message, isRetryable: false, mayHaveTakenEffect: mayHaveActed || !isRead)
    failure.answer = TaskFailure.Answer(url: url, status: status)
    throw failure
  }
}
