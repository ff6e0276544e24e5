package import Clockwork
package import HTML
package import JSON

/// A request that a flow wants made.
package struct FlowRequest: Sendable {
  /// The fields of the `http` task type, with everything filled in.
  package let arguments: JSONValue
  /// When whoever waits for the answer gives up, besides what the arguments say.
  package let deadline: Instant?
  /// Where the fields stand in the flow's arguments, as `/steps/2/poll`.
  package let place: String
  package let verb: String
  /// Whether the flow refers to the response's body as text, and as JSON.
  package let needsText: Bool
  package let needsJSON: Bool
  /// A poll repeats its own request after a failure.
  package var isPoll = false
  /// Whether it is a later round of the poll that sent the previous request.
  package var isRepetition = false
}

/// The answer to a request of a flow.
package struct FlowResponse: Sendable {
  /// An object with `status`, `url`, `http_version`, `headers`, `bytes` and `timing_ms`, as far as `want` named them.
  package let members: JSONValue
  /// In UTF-8, where it is a text.
  package let body: [UInt8]
  /// The body as JSON is read, where that is not the same.
  let jsonText: [UInt8]?
  /// For messages, whatever `want` named.
  let kind: AnswerKind

  /// - Parameters:
  ///   - json: the body as JSON is read, whose charsets are others than a page's; nil: the same.
  ///   - contentType: the header field; nil where there is none.
  package init(
    members: JSONValue, body: [UInt8], json: [UInt8]? = nil, status: Int = 200, contentType: String? = nil
  ) {
    (self.members, self.body, jsonText) = (members, body, json)
    kind = AnswerKind(status: status, contentType: contentType)
  }

  /// A byte order mark before it is none of its own.
  var json: JSONValue {
    get throws(JSONError) {
      let mark: [UInt8] = [0xef, 0xbb, 0xbf]
      let text = jsonText ?? body
      return try JSONValue.parse(text.dropFirst(text.starts(with: mark) ? mark.count : 0))
    }
  }
}

/// What an answer's variable has: `{{login.status}}`.
enum ResponseMember: String, CaseIterable, Sendable {
  case status, url, headers, body, json, bytes
  case httpVersion = "http_version"
  case timing = "timing_ms"
  /// Of a request with `save`.
  case path, sha256

  /// How `want` names it; nil for what is always there.
  var want: String? {
    switch self {
    case .url, .httpVersion, .path, .sha256: nil
    case .timing: "timing"
    case .status, .headers, .body, .json, .bytes: rawValue
    }
  }
}

/// What a request's fields must be: the rules of the `http` task type, which its owner hands in.
package struct RequestRules {
  /// The names of the fields.
  package let fields: [String]
  /// What is wrong with these fields: the pointer of the one at fault, and a text that begins with it.
  package let problem: (JSONValue) -> (pointer: String, message: String)?
  /// Compiles a CSS selector. The owner may substitute a cache.
  package var selector: (String) throws(SelectorError) -> Selector = Selector.init

  package init(
    fields: [String], problem: @escaping (JSONValue) -> (pointer: String, message: String)?
  ) {
    (self.fields, self.problem) = (fields, problem)
  }
}
