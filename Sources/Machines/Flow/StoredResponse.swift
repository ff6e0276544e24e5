internal import JSON

/// The parts of a response that a flow (a task that runs a scripted sequence of HTTP requests) stores in a variable.
struct StoredResponse: Sendable {
  /// The status and media type, for error messages.
  let summary: ResponseSummary
  /// A JSON object with the response's metadata, such as `status`, `url` and `headers`.
  let members: JSONValue
  /// The unparsed body. Nil if the flow does not refer to it.
  var body: [UInt8]?
  /// The parsed body. Nil if the flow does not need it, or if the body is not valid JSON.
  var json: JSONValue?
  /// Whether `json` has its own storage. If false, `json` is a slice of the body.
  var hasSeparateJSON = false
  /// If the body is not valid JSON, an error message that describes the body.
  var notJSONMessage: String?

  /// The size in bytes, which counts toward the limit on the flow's variables.
  var size: Int {
    let text = body?.count ?? 0
    let json = json?.bytes.count ?? 0
    return members.bytes.count + (hasSeparateJSON ? text + json : max(text, json))
  }
}
