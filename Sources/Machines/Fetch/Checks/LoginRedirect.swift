import HTTP
package import Messages

/// A request that a server has redirected to its login page, which is how an expired session looks.
package struct LoginRedirect: Sendable {
  private static let logins = ["login", "logon", "signin", "wplogin"]
  private static let sessionEndpoints = logins + ["logout", "logoff", "signout"]
  /// Any other dot is part of a name, as in `/sites/login.gov`.
  private static let pageExtensions: Set<Substring> = [
    "action", "asp", "aspx", "cfm", "cgi", "do", "htm", "html", "jsf", "json", "jsp", "php", "pl", "xhtml",
  ]
  /// Name prefixes of query parameters that hold the URL to continue at, as opposed to the URL that the client came
  /// from.
  private static let destinations = [
    "next", "return", "redir", "continue", "goto", "dest", "callback", "service", "rd",
  ]
  /// How much of each URL is examined.
  private static let examinedBytes = 2_048

  /// Whether the server has clearly refused the request: the login page would return to the request's URL, or the
  /// request had a JSON body. If false, the request may have succeeded, because a sign-up form ends on a login page
  /// too.
  package let isRefusal: Bool
  /// Whether the login page would return to the request's URL, as in `/login?next=/orders`.
  let leadsBack: Bool
  /// Whether the method is GET or HEAD.
  package let isRead: Bool
  package let url: String
  package let status: Int
  /// Describes the redirect, for a warning or an error message.
  package let cause: String
  private let hasCredentials: Bool
  /// Whether the user has disabled this check with `ignore_checks`.
  private let isIgnored: Bool

  /// Returns nil if `url` is not a login page, or if the redirect is harmless, as for an anonymous read that was not
  /// clearly refused.
  @inline(never)
  package init?(_ request: FetchRequest, endedAt url: String, status: Int, masks: [SecretMask] = []) {
    guard let source = ParsedURL(request.url.utf8.prefix(Self.examinedBytes)),
      let target = ParsedURL(url.utf8.prefix(Self.examinedBytes))
    else { return nil }
    let hasLoginPath = Self.isLoginPage(target)
    let returnParameters = Self.parameters(of: target, naming: source)
    // A resource that a write has created is below its collection's path, and may well link back to the collection.
    let parent = source.path.split(separator: "/")
    let segments = target.path.split(separator: "/")
    let isChild = !parent.isEmpty && segments.starts(with: parent) && target.hasSameOrigin(as: source)
    // A parameter that holds the request's URL is not enough. The target must also be a login page. Failing that, it
    // must not be below the request's path, and must have a parameter name such as `next` or a path that mentions a
    // login.
    leadsBack =
      !returnParameters.isEmpty
      && (hasLoginPath
        || !isChild
          && (returnParameters.contains(where: Self.isDestination) || Self.mentions(Self.logins, target.path)))
    // A path such as `/user-login` may be an article's title, so it causes only a warning.
    let isSuspect = segments.count == 1 && Self.mentions(Self.logins, target.path)
    // Ignore requests for a login or logout endpoint, such as `/api/logoutAll`, which end on a login page when they
    // work.
    guard hasLoginPath || leadsBack || isSuspect, !Self.hasSegment(Self.sessionEndpoints, source),
      leadsBack || !Self.mentions(Self.sessionEndpoints, source.path)
    else { return nil }
    isRead = request.method == "GET" || request.method == "HEAD"
    hasCredentials = Self.hasCredentials(request, source, masks)
    isRefusal = leadsBack || hasLoginPath && !isRead && request.headers["content-type"]?.contains("json") == true
    guard isRefusal || !isRead || hasCredentials else { return nil }
    cause = "\(request.summary) was redirected to the login page \(URLTarget.forDisplay(url))"
    self.url = url
    self.status = status
    isIgnored = request.ignoredChecks.has(.loginPage)
  }

  /// Returns the failure for the task, or nil if the redirect causes only a warning.
  ///
  /// - Parameter needsContent: whether the task uses the response body. If not, an anonymous read may only be checking
  ///   the URL.
  package func failure(needsContent: Bool) -> CheckFailure? {
    // A refused write always fails. A refused read fails only if it had credentials or the task needs the page.
    guard isRefusal, !isIgnored, !isRead || hasCredentials || needsContent else { return nil }
    return CheckFailure([.loginPage], "\(cause); check or renew the credentials")
  }

  /// Whether the URL's path has a segment such as `login`, `sign-in` or `login.php`.
  static func isLoginPage(_ url: ParsedURL) -> Bool { hasSegment(logins, url) }

  private static func hasSegment(_ names: [String], _ url: ParsedURL) -> Bool {
    url.path.lowercased().split(separator: "/").contains { segment in
      let parts = segment.prefix { $0 != ";" }.split(separator: ".", maxSplits: 1)
      guard let stem = parts.first, parts.dropFirst().allSatisfy(pageExtensions.contains) else { return false }
      return names.contains(stem.filter { $0 != "-" && $0 != "_" })
    }
  }

  /// Whether the words of the path contain one of the names. This is a heuristic, and never fails a task by itself.
  private static func mentions(_ names: [String], _ path: String) -> Bool {
    // The words are also joined, so that `sign-in` matches `signin`.
    var text = ""
    return CredentialName.words(of: path.utf8).contains { bytes in
      let word = String(decoding: bytes, as: UTF8.self)
      text += word
      return names.contains { text.hasSuffix($0) || word.hasPrefix($0) }
    }
  }

  /// The names of the parameters that the server added, and whose value is the source's path or URL.
  private static func parameters(of target: ParsedURL, naming source: ParsedURL) -> [String] {
    func path(_ url: ParsedURL) -> String {
      String(decoding: PercentEncoding.decoded(url.pathBytes, plusIsSpace: false), as: UTF8.self).lowercased()
    }
    guard let query = target.query, case let wanted = path(source), path(target) != wanted || target.host != source.host
    else { return [] }
    let own = Query((source.query ?? "").utf8).items
    return Query(query.utf8).items.filter { item in
      (item.value.hasPrefix("/") || item.value.contains("://"))
        && ParsedURL(item.value, base: source).map(path) == wanted
        && !own.contains { $0.name == item.name && $0.value == item.value }
    }.map(\.name)
  }

  private static func isDestination(_ parameter: String) -> Bool {
    let name = parameter.lowercased().drop { !$0.isLetter }
    return destinations.contains { name.hasPrefix($0) } && !name.hasSuffix("from")
  }

  private static func hasCredentials(_ request: FetchRequest, _ url: ParsedURL, _ masks: [SecretMask]) -> Bool {
    func isSecret(_ text: String) -> Bool { masks.contains { $0.matches(text) } }
    if request.authorization != nil || request.clientCertificate != nil || request.login != nil || url.hasCredentials {
      return true
    }
    let headers = request.headers.all.filter { $0.name.lowercased() != "proxy-authorization" }
    return headers.contains { Sensitivity(header: $0.name) == .credential || isSecret($0.value) }
      || Query((url.query ?? "").utf8).items.contains {
        Sensitivity.isCredential(parameter: $0.name) || isSecret($0.value)
      }
  }
}
