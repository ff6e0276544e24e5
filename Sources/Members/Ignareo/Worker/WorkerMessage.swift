internal import Clockwork
internal import Gate
internal import JSON

/// One parsed line of the standard output of a worker (an external process that runs tasks). Most lines are responses
/// to tasks: `{"id":"…","value":…}` or `{"id":"…","error":{"message":"…"}}`.
enum WorkerMessage {
  case response(id: Int, Result<WorkerSuccess, TaskFailure>)
  /// The process reports that it is ready, and which features it supports.
  case hello(WorkerHello)
  /// The start of a line that a task has printed.
  case log(id: Int, String)
  /// A reply to the node's request to cancel a task, saying that the task cannot be stopped yet. The bytes are JSON
  /// with the task's traceback, in the format of `TaskFailure.diagnostics`.
  case stillRunning(id: Int, [UInt8]?)
  /// A message about a permit, which is the rate limiter's permission for the worker to send one HTTP request.
  case permit(PermitMessage)
  /// A line that is not a valid message, with the reason.
  case invalid(String)

  /// Parses a line. A null member counts as absent, so that a worker may always write all members. The exception is a
  /// null `value` without an `error`, which is a successful result.
  ///
  /// - Parameters:
  ///   - isTruncated: whether the process exited before writing the line break, so that the line may be incomplete.
  ///   - now: the current time, for interpreting dates in the HTTP headers that the worker reports.
  init(_ line: ArraySlice<UInt8>, isTruncated: Bool = false, now: @autoclosure () -> Timestamp) {
    let document: JSONValue
    do throws(JSONError) { document = try JSONValue.parse(line) } catch {
      // If an ID can still be extracted from the invalid line, fail that task now. A truncated line is only reported as
      // invalid, because the process's exit explains the failure better. Excessive nesting is an error regardless of
      // truncation, so it always fails the task.
      guard error.code == .tooDeep || !isTruncated, let id = Self.id(inUnreadable: line) else {
        self = .invalid("it is not JSON: \(error)")
        return
      }
      self = .response(
        id: id, .failure(error.code == .tooDeep ? .tooDeep("the worker's response") : Self.notJSON(error)))
      return
    }
    // `add` lists the tasks that the response adds to the batch.
    var (id, value, error, add): (JSONValue?, JSONValue?, JSONValue?, JSONValue?)
    document.forEachMember { key, member in
      switch key {
      case "id": id = member
      case "value": value = member
      case "error": error = member.isNull ? nil : member
      case "add": add = member.isNull ? nil : member
      default: break
      }
    }
    if value == nil, error == nil, let message = PermitMessage(document, now: now()) {
      self = .permit(message)
      return
    }
    guard let text = id?.string, let number = Int(text) else {
      let hello = document["hello"].flatMap(WorkerHello.init)
      self = hello.map(Self.hello) ?? .invalid("it has no id, which must be the task's id as a string")
      return
    }
    if value == nil, error == nil, let progress = Self.progress(of: number, document) {
      self = progress
      return
    }
    let result = Self.result(value, error, document, now: now).flatMap { value in
      Result { () throws(TaskFailure) in try WorkerSuccess(value: value, add: add) }
    }
    self = .response(id: number, result)
  }

  /// Parses a `log` or `running` message. Returns nil for any other line.
  private static func progress(of id: Int, _ line: JSONValue) -> WorkerMessage? {
    if let text = line["log"]?.string {
      return .log(id: id, String(decoding: text.utf8.prefix(Limits.workerRawLineBytes), as: UTF8.self))
    }
    return line["running"]?.bool == true ? .stillRunning(id: id, diagnostics(in: line)) : nil
  }

  /// Returns a JSON object with the error's `traceback` and `exception`. A long traceback is cut to its last lines,
  /// which name the cause. An oversized exception is omitted.
  private static func diagnostics(in error: JSONValue) -> [UInt8]? {
    let limit = Limits.workerDiagnosticBytes
    let traceback = error["traceback"]?.string.map { text in
      text.utf8.count <= limit
        ? text : "…" + String(decoding: text.utf8.suffix(limit).drop { $0 != 0x0a }, as: UTF8.self)
    }
    let exception = error["exception"].flatMap {
      $0.kind == .object && $0.bytes.count <= limit && !$0.isNested(deeperThan: 32) ? $0 : nil
    }
    guard traceback != nil || exception != nil else { return nil }
    return Array(
      JSONValue.object {
        $0.member("traceback", ifPresent: traceback)
        $0.member("exception", ifPresent: exception)
      }.bytes)
  }

  /// Converts a response's `value` and `error` members into a result. `document` is the whole response.
  private static func result(
    _ value: JSONValue?, _ error: JSONValue?, _ document: JSONValue, now: () -> Timestamp
  ) -> Result<JSONValue, TaskFailure> {
    switch (value, error) {
    case (let value?, nil): .success(value)
    case (nil, let error?): .failure(failure(error, now: now()))
    case (let value?, let error?) where value.isNull: .failure(failure(error, now: now()))
    case (.some, .some): .failure(malformedResponse("both a value and an error", document))
    case (nil, nil): .failure(malformedResponse("neither a value nor an error", document))
    }
  }

  /// The failure for a malformed response. It is not retryable, because the worker would respond in the same way again.
  private static func malformedResponse(_ problem: String, _ document: JSONValue) -> TaskFailure {
    let names = document.members?.map(\.key.string).joined(separator: ", ") ?? ""
    return TaskFailure(
      .internal, "the worker responded with \(problem); the response's fields are \(names)", isRetryable: false)
  }

  /// Converts a worker's `error` member into a failure. Notes about invalid fields are appended to the message.
  private static func failure(_ error: JSONValue, now: Timestamp) -> TaskFailure {
    guard error.kind == .object else { return TaskFailure(.internal, error.string ?? error.text) }
    var message = error["message"]?.string ?? error.text
    var code = TaskFailure.Code.internal
    if let rawCode = error["code"], !rawCode.isNull {
      if let parsedCode = rawCode.string.flatMap(TaskFailure.Code.init(rawValue:)) {
        code = parsedCode
      } else {
        let codes = TaskFailure.Code.allCases.map(\.rawValue).joined(separator: ", ")
        message += " (the worker's code \(rawCode.text) is not one of \(codes))"
      }
    }
    let retryable = error["retryable"].flatMap { $0.isNull ? nil : $0 }
    if let retryable, retryable.bool == nil {
      message += " (the worker's retryable \(retryable.text) is neither true nor false)"
    }
    let advice = error["response"].flatMap(ReportedResponse.init)?.advice(at: now)
    // Assume side effects regardless of the error code, because only the worker knows what the task did before it
    // failed.
    var failure = TaskFailure(
      // The worker's `retryable` takes precedence. Without it, an HTTP status error follows the reported response, and
      // any other error gets the default for its code (nil).
      code, message, isRetryable: retryable?.bool ?? (code == .httpStatus ? advice?.isRetryable : nil),
      mayHaveTakenEffect: error["effect"]?.bool ?? true)
    failure.retryAfter = advice?.delay
    failure.diagnostics = diagnostics(in: error)
    failure.hasFailedToLoad = error["load_failed"]?.bool == true
    return failure
  }

  /// The failure for a response that is not valid JSON. Without this failure, the task would wait until its timeout.
  private static func notJSON(_ error: JSONError) -> TaskFailure {
    TaskFailure(
      .internal,
      "the worker's response is not JSON: \(error); send values such as NaN as null or as a string",
      isRetryable: false)
  }

  /// Extracts the ID from a response that cannot be parsed, so that the matching task can fail immediately.
  private static func id(inUnreadable line: ArraySlice<UInt8>) -> Int? {
    var depth = 0
    var index = line.startIndex
    var key: ArraySlice<UInt8> = []
    var isAfterColon = false
    while index < line.endIndex {
      switch line[index] {
      case UInt8(ascii: "\""):
        guard let end = endOfString(line, from: index + 1) else { return nil }
        if depth == 1, isAfterColon, key.elementsEqual("id".utf8) {
          return Int(String(decoding: line[index + 1..<end], as: UTF8.self))
        }
        if depth == 1, !isAfterColon { key = line[index + 1..<end] }
        index = end
      case UInt8(ascii: ":") where depth == 1: isAfterColon = true
      case UInt8(ascii: ",") where depth == 1: isAfterColon = false
      case UInt8(ascii: "{"), UInt8(ascii: "["): depth += 1
      case UInt8(ascii: "}"), UInt8(ascii: "]"): depth -= 1
      default: break
      }
      index += 1
    }
    return nil
  }

  /// Returns the index of the quote that closes a JSON string.
  private static func endOfString(_ line: ArraySlice<UInt8>, from start: Int) -> Int? {
    var index = start
    while index < line.endIndex {
      if line[index] == UInt8(ascii: "\"") { return index }
      index += line[index] == UInt8(ascii: "\\") ? 2 : 1
    }
    return nil
  }
}
