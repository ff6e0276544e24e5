internal import Clockwork
internal import HTTP
internal import Messages
internal import Net

/// Parses the query parameters and content headers of requests to a node's API, and builds the related error responses.
enum TaskQuery {
  /// The format of a request body: one JSON document, or an NDJSON stream.
  enum BodyFormat { case document, stream }

  /// Returns the body's format, which defaults to JSON. Other media types, such as the form encoding that `curl -d`
  /// declares, are rejected with an error that lists the accepted types.
  static func bodyFormat(_ request: HTTPRequestHead) throws(Problem) -> BodyFormat {
    let expected = "application/json, or application/x-ndjson with one task per line"
    if let coding = request.headers["content-encoding"], coding.lowercased() != "identity" {
      throw Problem(
        status: 415, code: "unsupported_media_type", title: "Unsupported media type",
        detail: "Content-Encoding is '\(coding)'; send the body uncompressed.")
    }
    guard let text = request.headers["content-type"] else { return .document }
    switch MediaType(text)?.essence {
    case "application/json", "text/json": return .document
    case "application/x-ndjson", "application/ndjson", "application/jsonl", "application/x-jsonlines": return .stream
    default: throw .unsupportedMediaType(text, expected: expected)
    }
  }

  /// Parses `?wait=SECONDS`. Returns nil if the parameter is absent.
  static func wait(_ request: HTTPRequestHead) throws(Problem) -> Duration? {
    guard let text = request.query["wait"] else { return nil }
    guard let seconds = Double(text), seconds >= 0, seconds.isFinite else {
      throw invalidParameter("wait", text, "a number of seconds, 0 or more")
    }
    return min(Duration(secondsClamped: seconds), Limits.maxWait)
  }

  static func limit(_ request: HTTPRequestHead) throws(Problem) -> Int {
    guard let text = request.query["limit"] else { return Limits.listedTasksByDefault }
    guard let limit = Int(text), (0...Limits.maxListedTasks).contains(limit) else {
      throw invalidParameter("limit", text, "an integer from 0 to \(Limits.maxListedTasks)")
    }
    return limit
  }

  /// Parses `?state=` into the internal task states that it covers. Returns nil if the parameter is absent.
  static func state(_ request: HTTPRequestHead) throws(Problem) -> [TaskRegistry.Category]? {
    guard let text = request.query["state"] else { return nil }
    guard let state = TaskStateName(rawValue: text) else {
      throw invalidParameter("state", text, "one of \(TaskStateName.allCases.map(\.rawValue).joined(separator: ", "))")
    }
    return state.internalStates
  }

  /// Runs a query parser, and converts its error to a 400 problem.
  static func read<Value>(_ read: () throws(QueryParameterError) -> Value) throws(Problem) -> Value {
    do { return try read() } catch { throw invalidParameter(error.name, error.text, error.expected) }
  }

  static func invalidParameter(_ name: String, _ text: String, _ expected: String) -> Problem {
    Problem(
      status: 400, code: "bad_query", title: "Invalid query parameter",
      detail: "?\(name)=\(text): expected \(expected).")
  }

  static func conflict(_ detail: String) -> Problem {
    Problem(status: 409, code: "conflict", title: "Conflict; nothing was accepted", detail: detail)
  }
}
