internal import JSON

/// What a flow keeps of an answer.
struct KeptAnswer: Sendable {
  let kind: AnswerKind
  let members: JSONValue
  /// As it came; nil when nobody asks for it.
  var body: [UInt8]?
  /// Nil when nobody asks for it, or when the body is no JSON.
  var json: JSONValue?
  /// Else it is a slice of the body.
  var hasJSONApart = false
  /// What it is instead, for messages.
  var insteadOfJSON: String?

  var size: Int {
    let (text, json) = (body?.count ?? 0, json?.bytes.count ?? 0)
    return members.bytes.count + (hasJSONApart ? text + json : max(text, json))
  }
}
