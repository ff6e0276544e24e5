internal import Fetch
internal import HTTP
internal import Messages

/// A request that a server has redirected to its login page, which is how an expired session looks.
struct LoginRedirect {
  private static let names = ["login", "logon", "signin", "sign_in", "sign-in"]
  private static let logoutNames = ["logout", "logoff", "signout", "sign_out", "sign-out"]
  private static let examinedBytes = 2_048

  /// The login page would return to the request's URL, or the request had a JSON body. Otherwise it may have succeeded:
  /// a sign-up form ends on a login page too.
  let isRefusal: Bool
  let cause: String
  private let isRead: Bool
  private let hasCredentials: Bool
  private let answer: TaskFailure.Answer

  /// Nil if `url` is not a login page.
  @inline(never)
  init?(_ request: FetchRequest, endedAt url: String, status: Int) {
    let (source, target) = (Self.parts(of: request.url), Self.parts(of: url))
    guard Self.names.contains(where: { target.path.contains($0) }),
      !(Self.names + Self.logoutNames).contains(where: { source.path.contains($0) })
    else { return nil }
    isRead = request.method == "GET" || request.method == "HEAD"
    let leadsBack = Query(target.query.utf8).items.contains { Self.parts(of: $0.value).path == source.path }
    hasCredentials =
      request.authorization != nil || request.headers.contains("cookie") || request.headers.contains("authorization")
    isRefusal = leadsBack || !isRead && request.headers["content-type"]?.contains("json") == true
    guard isRefusal || !isRead || hasCredentials else { return nil }
    cause = "\(request.summary) was redirected to the login page \(URLTarget.forPeople(url))"
    answer = TaskFailure.Answer(url: url, status: status)
  }

  /// Fails a refused request, except an anonymous read that is not saved: that may only be checking the URL.
  func report(isSaved: Bool, mayHaveActed: Bool = false, to attempt: TaskRun.Shared) throws(TaskFailure) {
    guard isRefusal, !isRead || hasCredentials || isSaved else {
      return attempt.warn(.loginPage, "\(cause); if the session has expired, the request was not performed")
    }
    throw failure(mayHaveActed: mayHaveActed)
  }

  func failure(mayHaveActed: Bool = false) -> TaskFailure {
    var failure = TaskFailure(
      .httpStatus, "\(cause); check or renew the credentials", isRetryable: false,
      mayHaveTakenEffect: mayHaveActed || !isRead)
    failure.answer = answer
    return failure
  }

  private static func parts(of url: String) -> (path: Substring, query: Substring) {
    let text = url.prefix(examinedBytes).lowercased()
    let base = text.prefix { $0 != "?" }
    let path = base.firstRange(of: "://").map { base[$0.upperBound...].drop { $0 != "/" } }
    return (path?.isEmpty == true ? "/" : path ?? base, text[base.endIndex...].dropFirst())
  }
}
