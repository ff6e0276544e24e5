import HTTP
package import Messages

/// A 301 or 302 that turns a POST into a GET. It leads either to the result of the write, or to the address at which
/// the write should have been made.
package enum WriteRedirect: Equatable, Sendable {
  /// The redirect leads to the result of the write.
  case performed
  /// The write may or may not have been performed.
  case doubtful(warning: String)
  /// The endpoint has moved, so the write was lost.
  case notPerformed(CheckFailure)

  /// The size of the largest multipart body that is searched for files.
  private static let examinedBytes = 64 << 10

  /// - Parameter source: the URL that responded, which a 307 or 308 may have led to.
  package init(_ request: FetchRequest, status: Int, from source: String, to target: String) {
    self = .performed
    guard status <= 302, let old = ParsedURL(source), let new = ParsedURL(target) else { return }
    // No body is lost, and there is no other address to use.
    if request.body?.isEmpty != false, request.fileBody == nil, new.hasSameOrigin(as: old), new.path == old.path {
      return
    }
    let hasSamePath = old.path.split(separator: "/") == new.path.split(separator: "/")
    let isUpgrade = (old.scheme, new.scheme) == ("http", "https")
    // Decide whether the endpoint has moved, in which case the POST was not performed. A 301 means that, except that a
    // form handler may use it to lead to a result page at another path. A 302 means it only if the path stays the same,
    // and the redirect either upgrades to HTTPS or sends a request that is not a form to another origin.
    let hasMoved =
      status == 301
      ? hasSamePath || !Self.isForm(request)
      : hasSamePath && (isUpgrade || !new.hasSameOrigin(as: old) && !Self.isForm(request))
    // Any other 301 is doubtful, and so is a 302 that only appends a slash.
    guard hasMoved || status == 301 || new.path == old.path + "/" else { return }
    let address = (new.origin + new.path).prefix(500) + (new.query == nil ? "" : "?…")
    if hasMoved, !request.ignoredChecks.has(.redirectedWrite) {
      let cause = "the server redirects with status \(status), which would turn the POST into a GET without its body"
      self = .notPerformed(CheckFailure([.redirectedWrite], "\(cause); use \(address) as the URL"))
    } else {
      self = .doubtful(
        warning: "\(request.summary) was redirected with status \(status) to \(address), and became a GET; check at "
          + "the server that it was performed")
    }
  }

  /// Whether an HTML form without files could have sent the request. Form handlers often respond 301 where they mean
  /// 303.
  private static func isForm(_ request: FetchRequest) -> Bool {
    guard request.fileBody == nil else { return false }
    guard let body = request.body, !body.isEmpty else { return true }
    let type = request.headers["content-type"]?.lowercased() ?? "text/plain"
    if type.hasPrefix("multipart/form-data") {
      return body.count <= examinedBytes && body.firstRange(of: "; filename=".utf8) == nil
    }
    // curl's `-d` option labels even JSON as a form.
    return ["application/x-www-form-urlencoded", "text/plain"].contains(where: type.hasPrefix)
      && !"{[".utf8.contains(body[0])
  }
}
