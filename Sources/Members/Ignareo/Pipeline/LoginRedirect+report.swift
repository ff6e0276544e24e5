internal import Fetch
internal import Messages

extension LoginRedirect {
  /// Fails the attempt, or warns.
  func report(isSaved: Bool, mayHaveActed: Bool = false, to attempt: TaskRun.Shared) throws(TaskFailure) {
    try check(needsContent: isSaved, mayHaveActed: mayHaveActed)
    attempt.warn(.check(.loginPage), "\(cause); if the session has expired, the request was not performed")
  }

  func check(needsContent: Bool, mayHaveActed: Bool = false) throws(TaskFailure) {
    guard let message = failure(needsContent: needsContent)?.message else { return }
    var failure = TaskFailure(.httpStatus, message, isRetryable: false, mayHaveTakenEffect: mayHaveActed || !isRead)
    failure.answer = TaskFailure.Answer(url: url, status: status)
    throw failure
  }
}
