internal import Fetch
internal import HTTP
internal import Messages

/// Recognizes a write that a server has redirected to its login page, which is how an expired session looks.
enum LoginRedirect {
  private static let names = ["login", "logon", "signin", "sign_in", "sign-in"]
  private static let examinedBytes = 2_048

  /// Fails if the login page would lead back to the request. Otherwise it warns, because signing up ends there too.
  @inline(never)
  static func check(_ request: FetchRequest, endedAt url: String, status: Int, _ attempt: TaskRun.Shared)
    throws(TaskFailure)
  {
    guard request.method != "GET", request.method != "HEAD" else { return }
    let (source, target) = (parts(of: request.url), parts(of: url))
    guard names.contains(where: { target.path.contains($0) }), !names.contains(where: { source.path.contains($0) })
    else { return }
    let cause = "\(request.summary) was redirected to the login page \(URLTarget.forPeople(url))"
    guard Query(target.query.utf8).items.contains(where: { parts(of: $0.value).path == source.path }) else {
      return attempt.warn(.loginPage, "\(cause); if the session has expired, the request was not performed")
    }
    var failure = TaskFailure(
      .httpStatus, "\(cause); renew the credentials", isRetryable: false, mayHaveTakenEffect: true)
    failure.answer = TaskFailure.Answer(url: url, status: status)
    throw failure
  }

  private static func parts(of url: String) -> (path: Substring, query: Substring) {
    let text = url.prefix(examinedBytes).lowercased()
    let base = text.prefix { $0 != "?" }
    let path = base.firstRange(of: "://").map { base[$0.upperBound...].drop { $0 != "/" } }
    return (path?.isEmpty == true ? "/" : path ?? base, text[base.endIndex...].dropFirst())
  }
}
