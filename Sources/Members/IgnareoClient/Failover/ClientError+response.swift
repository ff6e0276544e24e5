import Clockwork
import HTTP
import JSON

/// Reads the error responses of coordinators, which are RFC 9457 problem documents, and those of proxies.
extension ClientError {
  /// Error codes which mean that another coordinator, or a later attempt, can serve the request. `deposed` comes from a
  /// coordinator that another has replaced, and `twin_active` from one that runs on a copy of a live coordinator's
  /// data.
  static let transientCodes: Set = ["starting", "draining", "standby", "deposed", "twin_active", "journal_failing"]

  init(_ response: CoordinatorCall.Response, from url: CoordinatorURL) {
    let status = response.status
    if let problem = try? JSONValue.parse(response.body), problem.kind == .object {
      // A gateway may also send problem documents, with its own `type` values.
      let prefix = "urn:ignareo:problem:"
      let code = problem["type"]?.string.flatMap { $0.hasPrefix(prefix) ? String($0.dropFirst(prefix.count)) : nil }
      let wait = Self.transientCodes.contains(code ?? "") ? nil : response.headers["Retry-After"]
      self.init(.rejected, Self.describe(problem, status) + (wait.map { " (retry in \($0.printable) s)" } ?? ""))
      self.code = code
    } else {
      self = status == 404 ? .notACoordinator(url) : Self(.rejected, Self.explain(status, ofProxy: url))
    }
    self.response = response
  }

  /// Returns the problem's title and detail, followed by one line for each invalid task that the problem lists.
  private static func describe(_ problem: JSONValue, _ status: Int) -> String {
    let title = problem["title"]?.string ?? "the coordinator returned \(status)"
    var text = title.printable
    if let detail = problem["detail"]?.string, detail != title { text += ": \(detail.printable)" }
    let errors = problem["errors"]?.elements ?? []
    // `detail` already describes the first error, so a single error is not listed again.
    for line in errors.count > 1 ? errors.compactMap(line) : [] { text += "\n  \(line)" }
    return text
  }

  /// Formats one entry of `errors` as `line 3, /timeout_s: reason`. Returns nil if the entry has no location.
  private static func line(_ entry: JSONValue) -> String? {
    let line = entry["line"]?.int.map { "line \($0)" }
    let pointer = entry["pointer"]?.string.flatMap { $0.isEmpty ? nil : $0 }
    let location = [line, pointer].compactMap { $0 }.joined(separator: ", ")
    guard !location.isEmpty else { return nil }
    return "\(location): \(entry["detail"]?.string ?? "is invalid")".printable
  }

  /// Describes an error response that is not a problem document. A coordinator always sends such a document, so the
  /// response comes from a proxy.
  private static func explain(_ status: Int, ofProxy url: CoordinatorURL) -> String {
    switch status {
    case 401 where url.basicAuth != nil: "the proxy at \(url) rejects the user name or password (401)"
    case 401: "the proxy at \(url) requires authentication (401); for basic auth, use https://USER:PASSWORD@HOST/PATH"
    case 413: "the proxy at \(url) rejects the request as too large (413); in nginx, raise client_max_body_size"
    default: "the coordinator returned \(status)"
    }
  }
}
