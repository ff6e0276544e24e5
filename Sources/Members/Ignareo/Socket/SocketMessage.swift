internal import JSON
internal import Net

/// A message that a client sends to a node on the WebSocket `/socket`.
enum SocketMessage {
  /// Registers a task, or a list of tasks atomically. The JSON has not been validated yet.
  case register(JSONValue)
  /// Cancels a task. The value is the ID that the node assigned to the task, not yet validated.
  case cancel(String)

  /// - Throws: a 400 problem with a JSON Pointer to the invalid part of the message.
  init(_ message: JSONValue) throws(Problem) {
    guard message.kind == .object else { throw Self.invalidMessage("", "a message must be an object") }
    var parsed: SocketMessage?
    try message.forEachMember { (key, value) throws(Problem) in
      let pointer = "\(JSONPointer(tokens: [key.string]))"
      switch (key.string, parsed) {
      case ("register", nil): parsed = .register(value)
      case ("cancel", nil):
        guard let id = value.string else { throw Self.invalidMessage(pointer, "\(pointer) must be a string") }
        parsed = .cancel(id)
      case ("register", _), ("cancel", _):
        throw Self.invalidMessage(pointer, "a message must have exactly one field; remove \(pointer)")
      default: throw Self.invalidMessage(pointer, "\(pointer) is not a known field")
      }
    }
    guard let parsed else { throw Self.invalidMessage("", "this message is empty") }
    self = parsed
  }

  private static func invalidMessage(_ pointer: String, _ cause: String) -> Problem {
    let detail = "\(cause); send {\"register\":{a task}}, {\"register\":[tasks]} or {\"cancel\":\"a task's id\"}"
    return Problem(
      status: 400, code: "bad_message", title: "Invalid message", detail: detail,
      errors: [Problem.ErrorDetail(pointer: pointer, detail: cause)])
  }

  /// Returns the submitter's own `id` for the task that an error refers to.
  ///
  /// - Parameter pointer: the error's JSON Pointer into the message. It is ignored if the message registers a single
  ///   task rather than a list.
  static func submittedID(in message: JSONValue, at pointer: String) -> String? {
    guard let tasks = message["register"] else { return nil }
    guard tasks.kind == .array else { return tasks["id"]?.string }
    let tokens = (try? JSONPointer(pointer))?.tokens ?? []
    // The pointer has the form `/register/INDEX/…`, so its second token is the task's index in the list.
    return tokens.count < 2 ? nil : tasks.at(JSONPointer(tokens: [tokens[1], "id"]))?.string
  }
}
