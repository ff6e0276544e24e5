import HTTP

/// The header field that a request carries while redirects have led it away from its first server. A member refuses
/// such a request, which protects it from clients that do not know its address, such as a job without a cluster.
///
/// A standby's redirect has this field too, with the journal's ID, and the client copies that value. The active
/// coordinator accepts it, because a site cannot guess it.
package struct RedirectMark {
  package static let fieldName = "Ignareo-Redirect"
  /// The value after a redirect that does not have the field.
  static let foreign = "foreign"
  private static let refused = "refused"

  /// The URL of the first request; nil until that has been redirected.
  private var firstURL: String?

  /// Sets or removes the field in `request`, which follows a redirect that `source` has sent with `headers`.
  mutating func update(_ request: inout HTTPClientRequest, redirectedFrom source: String, by headers: HTTPHeaders) {
    let firstURL = firstURL ?? source
    self.firstURL = firstURL
    let target = Self.parse(request.url)
    func isAtTarget(_ url: String) -> Bool {
      target.flatMap { Self.parse(url)?.staysAtServer(redirectingTo: $0) } == true
    }
    // A member may be behind a proxy that redirects to `https`, or to a login and back.
    if isAtTarget(source) { return }
    if isAtTarget(firstURL) { return request.headers.remove(Self.fieldName) }
    // Only a UUID is copied, so that a site cannot choose a value that libcurl or a proxy would drop.
    request.headers[Self.fieldName] = headers[Self.fieldName].flatMap { Self.isUUID($0) ? $0 : nil } ?? Self.foreign
  }

  private static func parse(_ url: String) -> ParsedURL? { try? ParsedURL(request: Array(url.utf8)) }

  private static func isUUID(_ text: String) -> Bool {
    text.utf8.count == 36 && text.utf8.allSatisfy("0123456789abcdef-".utf8.contains)
  }

  /// A member's response to a request whose mark it does not accept.
  static var refusal: Problem {
    var problem = Problem(
      status: 403, code: "forbidden_target", title: "Forbidden",
      detail: "A redirect has led here from a server that is not a standby of this member; request this URL directly.")
    problem.headers[fieldName] = refused
    return problem
  }

  static func isRefusal(_ head: borrowing HTTPClientResponse.Head) -> Bool {
    head.status == 403 && head.headers[fieldName] == refused
  }
}
