package import HTTP
package import JSON

/// An RFC 9457 problem details object: the body of an HTTP error response, sent as `application/problem+json`.
package struct Problem: Error, Sendable {
  /// One of several validation errors in a request. It is an element of the `errors` array.
  package struct ErrorDetail: Sendable {
    /// The 1-based line number in an NDJSON body.
    package var line: Int?
    /// A JSON Pointer (RFC 6901) to the invalid value. It is relative to the line in an NDJSON body, and to the whole
    /// document in a JSON body.
    package var pointer: String?
    package var detail: String

    package init(line: Int? = nil, pointer: String? = nil, detail: String) {
      self.line = line
      self.pointer = pointer
      self.detail = detail
    }
  }

  package var status: Int
  /// The problem's error code in snake case. It is the last component of the `type` URI.
  package var code: String
  package var title: String
  /// A human-readable explanation of the cause and the remedy.
  package var detail: String
  /// A URI reference that identifies this occurrence of the problem, such as the request path.
  package var instance: String?
  package var errors: [ErrorDetail]
  /// The number of seconds to wait before retrying, sent as `Retry-After`.
  package var retryAfter: Int?
  /// The methods that the resource supports, sent as `Allow`.
  package var allow: String?
  /// The supported content codings, sent as `Accept-Encoding` (RFC 9110, section 12.5.3).
  package var acceptEncoding: String?
  /// Additional response header fields.
  package var headers = HTTPHeaders()
  /// The extension members (RFC 9457, section 3.2).
  package var extensions: [(name: String, value: String)] = []

  package init(
    status: Int, code: String, title: String, detail: String, instance: String? = nil, errors: [ErrorDetail] = [],
    retryAfter: Int? = nil, allow: String? = nil, acceptEncoding: String? = nil
  ) {
    self.status = status
    self.code = code
    self.title = title
    self.detail = detail
    self.instance = instance
    self.errors = errors
    self.retryAfter = retryAfter
    self.allow = allow
    self.acceptEncoding = acceptEncoding
  }

  /// Creates a problem from an HTTP-level error.
  package init(_ error: HTTPError) {
    let code =
      switch error.status {
      case 403: "foreign_origin"
      case 405: "method_not_allowed"
      case 413: "too_large"
      case 426: "upgrade_required"
      case 503: "overloaded"
      default: "bad_request"
      }
    self.init(
      status: error.status, code: code, title: "\(HTTPStatus.reason(of: error.status))", detail: error.reason,
      retryAfter: error.status == 503 ? 1 : nil)
  }

  package static func notFound(_ path: String) -> Problem {
    Problem(
      status: 404, code: "not_found", title: "Not found", detail: "No resource at '\(path)'.", instance: path)
  }

  package static func methodNotAllowed(_ method: String, _ path: String, allow: String) -> Problem {
    Problem(
      status: 405, code: "method_not_allowed", title: "Method not allowed",
      detail: "'\(path)' does not allow \(method); allowed methods: \(allow).", instance: path, allow: allow)
  }

  package static func unsupportedMediaType(_ given: String?, expected: String) -> Problem {
    // `curl -d` sends the form content type by default, so a client that sent it gets a hint for curl.
    let isForm = given?.lowercased().hasPrefix("application/x-www-form-urlencoded") == true
    let remedy = isForm ? " With curl: -H 'Content-Type: application/json'." : ""
    return Problem(
      status: 415, code: "unsupported_media_type", title: "Unsupported media type",
      detail: "Content-Type is \(given.map { "'\($0)'" } ?? "missing"); send \(expected).\(remedy)")
  }

  package static func invalidJSON(_ detail: String) -> Problem {
    Problem(status: 400, code: "invalid_json", title: "The body is not valid JSON", detail: detail)
  }

  /// Returns the JSON document. The first validation error's `line` and `pointer` are repeated at the top level.
  package func json() -> [UInt8] {
    var writer = JSONWriter()
    writer.object { writeMembers(into: &$0) }
    return writer.bytes
  }

  /// Writes the problem's members into an open JSON object.
  package func writeMembers(into object: inout JSONWriter) {
    object.member("type", "urn:ignareo:problem:\(code)")
    object.member("title", title)
    object.member("status", status)
    object.member("detail", detail)
    if let instance { object.member("instance", instance) }
    for (name, value) in extensions { object.member(name, value) }
    if let first = errors.first { Self.write(first, into: &object, isTopLevel: true) }
    guard !errors.isEmpty else { return }
    object.array("errors") { array in
      for error in errors { array.object { Self.write(error, into: &$0, isTopLevel: false) } }
    }
  }

  private static func write(_ error: ErrorDetail, into object: inout JSONWriter, isTopLevel: Bool) {
    if let line = error.line { object.member("line", line) }
    if let pointer = error.pointer { object.member("pointer", pointer) }
    if !isTopLevel { object.member("detail", error.detail) }
  }
}
