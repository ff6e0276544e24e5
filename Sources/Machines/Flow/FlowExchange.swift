package import Clockwork
package import HTML
package import JSON

/// An HTTP request that a flow (a task that runs a scripted sequence of requests) asks its shell to send.
package struct FlowRequest: Sendable {
  /// The arguments of the `http` task type, with all placeholders filled in.
  package let arguments: JSONValue
  /// When to stop waiting for the response. Timeouts in `arguments` also apply.
  package let deadline: Instant?
  /// The JSON pointer of the request within the flow's arguments, such as `/steps/2/poll`.
  package let pointer: String
  /// The HTTP method in lower case, as the step spells it.
  package let verb: String
  /// The step's `repeatable` field, if it has one.
  package let declaredRepeatable: Bool?
  /// Whether the request is not safe to send twice.
  package let isWrite: Bool
  /// Whether the request counts as a side effect of the flow, as a PUT does although it is no write.
  package let hasEffect: Bool
  /// Whether the flow needs the response body as text (`needsText`) and as JSON (`needsJSON`).
  package let needsText: Bool
  package let needsJSON: Bool
  /// Whether the request belongs to a `poll` step. A poll retries after a failure, so the shell must not.
  package var isPoll = false
  /// Whether the request repeats the previous request of the same `poll` step.
  package var isRepetition = false
}

/// The response to a `FlowRequest`.
package struct FlowResponse: Sendable {
  /// A JSON object with `url`, `http_version`, and whichever of `status`, `headers`, `bytes` and `timing_ms` the
  /// request's `want` argument selected.
  package let members: JSONValue
  /// The body, converted to UTF-8 if it is text.
  package let body: [UInt8]
  /// The body decoded for JSON parsing, if that differs from `body`.
  let jsonText: [UInt8]?
  /// The status and media type for error messages, available regardless of `want`.
  let summary: ResponseSummary

  /// - Parameters:
  ///   - json: the body decoded by JSON's charset rules, which differ from HTML's; nil if it equals `body`.
  ///   - contentType: the `Content-Type` header, if any.
  package init(
    members: JSONValue, body: [UInt8], json: [UInt8]? = nil, status: Int = 200, contentType: String? = nil
  ) {
    self.members = members
    self.body = body
    jsonText = json
    summary = ResponseSummary(status: status, contentType: contentType)
  }

  /// The body parsed as JSON, ignoring a leading byte order mark.
  var json: JSONValue {
    get throws(JSONError) {
      let byteOrderMark: [UInt8] = [0xef, 0xbb, 0xbf]
      let text = jsonText ?? body
      return try JSONValue.parse(text.dropFirst(text.starts(with: byteOrderMark) ? byteOrderMark.count : 0))
    }
  }
}

/// A member of a flow variable that holds a response, such as `status` in `{{login.status}}`.
enum ResponseMember: String, CaseIterable, Sendable {
  case status, url, headers, body, json, bytes
  case httpVersion = "http_version"
  case timing = "timing_ms"
  /// Present only for a request that writes its response to a file with `save`.
  case path, sha256

  /// The name that selects this member in a request's `want` argument, which lists the response parts to return. Nil if
  /// the member need not be selected.
  var want: String? {
    switch self {
    case .url, .httpVersion, .path, .sha256: nil
    case .timing: "timing"
    case .status, .headers, .body, .json, .bytes: rawValue
    }
  }
}

/// The validation rules of the `http` task type, which also apply to a flow's requests. The caller supplies them.
package struct RequestRules {
  /// The names of the fields.
  package let fields: [String]
  /// Validates a request's fields. Returns the JSON pointer of the invalid field and a message that begins with that
  /// pointer, or nil if all fields are valid.
  package let validate: (JSONValue) -> (pointer: String, message: String)?
  /// Compiles a CSS selector. The caller may substitute a cache.
  package var selector: (String) throws(SelectorError) -> Selector = Selector.init

  package init(
    fields: [String], validate: @escaping (JSONValue) -> (pointer: String, message: String)?
  ) {
    self.fields = fields
    self.validate = validate
  }
}
