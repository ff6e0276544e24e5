import Clockwork
import JSON
import Messages
import Testing

@testable import Ignareo

@Suite("Parsing a worker's response") struct WorkerMessageTests {
  private func read(_ line: String) -> WorkerMessage {
    WorkerMessage(Array(line.utf8)[...], now: Timestamp(milliseconds: 0))
  }

  private func failure(_ line: String) throws -> TaskFailure {
    guard case .response(_, .failure(let failure)) = read(line) else {
      Issue.record("\(line) is \(read(line))")
      throw TaskFailure(.internal, "")
    }
    return failure
  }

  @Test(
    "the HTTP response in an error determines when to retry, unless the worker sets retryable to false",
    arguments: [
      (#""response":{"status":429,"headers":{"Retry-After":"15"}}"#, true, 15),
      (#""response":{"status":503,"headers":{"retry-after":"Thu, 01 Jan 1970 00:00:09 GMT"}}"#, true, 9),
      (#""response":{"status":403,"headers":{"Retry-After":"4","a b":"c","d":7}}"#, true, 4),
      (#""response":{"status":429,"headers":{"Retry-After":"15"}},"retryable":false"#, false, 15),
      (#""response":{"status":404,"headers":{"Retry-After":"15"}}"#, false, 0), (#""response":7"#, false, 0),
    ])
  func retryAfter(_ members: String, _ isRetryable: Bool, _ seconds: Int) throws {
    let failure = try failure(#"{"id":"7","error":{"message":"m","code":"http_status",\#(members)}}"#)
    #expect(failure.isRetryable == isRetryable && failure.retryAfter ?? .zero == .seconds(seconds))
  }

  @Test(
    "a value is passed through verbatim, and a null error counts as no error",
    arguments: [
      (#"{"id":"7","value":[1, "ä"]}"#, #"[1, "ä"]"#), (#" {"value":null,"id":"7"} "#, "null"),
      (#"{"id":"7","value":1,"error":null}"#, "1"), (#"{"id":"7","value":false,"more":{}}"#, "false"),
      (#"{"id":"7","value":1,"permit":2,"outcome":3}"#, "1"),
      (#"{"id":"7","value":"}{"}"#, #""}{""#),
    ])
  func values(_ line: String, _ value: String) {
    guard case .response(7, .success(let found)) = read(line) else {
      Issue.record("\(line) is \(read(line))")
      return
    }
    #expect(found.value.text == value)
  }

  @Test("the add field lists child tasks, each with an optional once key")
  func additions() {
    let line = #"{"id":"7","value":1,"add":[{"task":"a","once":"x"},{"once":null,"args":2}]}"#
    guard case .response(7, .success(let found)) = read(line) else {
      Issue.record("\(line) is \(read(line))")
      return
    }
    #expect(found.children.map(\.json.text) == [#"{"task":"a"}"#, #"{"args":2}"#])
    #expect(found.children.map(\.once) == [OnceKey("x".utf8), nil])
  }

  @Test("an invalid add field fails the task", arguments: ["{}", "[1]", #"[{"once":1}]"#])
  func invalidAdditions(_ add: String) {
    guard case .response(7, .failure(let failure)) = read(#"{"id":"7","value":1,"add":\#(add)}"#) else {
      Issue.record("\(add) was accepted")
      return
    }
    #expect(failure.message.contains("not valid: add") && !failure.isRetryable)
  }

  @Test(
    "a line that is not a response to a task is classified as noise, with a reason",
    arguments: [
      ("", "JSON"), ("hello", "JSON"), ("[1]", "id"), ("null", "id"), (#"{"value":1}"#, "id"),
      (#"{"id":7,"value":1}"#, "id"), (#"{"id":"x","value":1}"#, "id"), (#"{"id":"x","value":NaN}"#, "JSON"),
    ])
  func noise(_ line: String, _ word: String) {
    guard case .invalid(let reason) = read(line) else {
      Issue.record("\(line) is an answer")
      return
    }
    #expect(reason.contains(word))
  }

  @Test(
    "a response with invalid JSON fails its task, but a truncated line is only noise",
    arguments: [
      #"{"id":"7","value":NaN}"#, #"{"id":"7","value":"#, #"{"id":"7","value":1} {}"#,
      "{\"id\":\"7\",\"value\":\"\u{1}\"}",
    ])
  func notJSON(_ line: String) throws {
    let failure = try failure(line)
    #expect(failure.code == .internal && !failure.isRetryable && failure.message.contains("NaN"))
    guard case .invalid = WorkerMessage(Array(line.utf8)[...], isTruncated: true, now: Timestamp(milliseconds: 0))
    else {
      Issue.record("half of \(line) is an answer")
      return
    }
  }

  @Test("an error has a message, a code from the fixed list, and a retryable flag")
  func errors() throws {
    let plain = try failure(#"{"id":"7","error":{"message":"no ink"}}"#)
    #expect(plain == TaskFailure(.internal, "no ink"))
    let full = try failure(#"{"id":"7","value":null,"error":{"message":"m","code":"dns","retryable":false}}"#)
    #expect(full == TaskFailure(.dns, "m", isRetryable: false, mayHaveTakenEffect: true))
    let odd = try failure(#"{"id":"7","error":{"message":"m","code":null,"retryable":null}}"#)
    #expect(odd == TaskFailure(.internal, "m"))
    for code in TaskFailure.Code.allCases {
      let known = try failure(#"{"id":"7","error":{"message":"m","code":"\#(code.rawValue)"}}"#)
      #expect(known == TaskFailure(code, "m", mayHaveTakenEffect: true))
    }
  }

  @Test("an error without a message is reported as its JSON text, and a string error as that string")
  func errorTexts() throws {
    #expect(try failure(#"{"id":"7","error":{"reason":1}}"#).message == #"{"reason":1}"#)
    #expect(try failure(#"{"id":"7","error":{"message":5}}"#).message == #"{"message":5}"#)
    #expect(try failure(#"{"id":"7","error":"out of ink"}"#).message == "out of ink")
    #expect(try failure(#"{"id":"7","error":[1]}"#).message == "[1]")
  }

  @Test("invalid fields of an error are described after its message")
  func unknownParts() throws {
    let code = try failure(#"{"id":"7","error":{"message":"m","code":"quota"}}"#)
    #expect(code.code == .internal && code.message.hasPrefix("m (") && code.message.contains("\"quota\""))
    #expect(code.message.contains("bad_arguments"))
    let retryable = try failure(#"{"id":"7","error":{"message":"m","retryable":"yes"}}"#)
    #expect(retryable.isRetryable && retryable.message.contains("\"yes\""))
  }

  @Test(
    "a response with both a value and an error, or with neither, fails its task",
    arguments: [#"{"id":"7","value":1,"error":{"message":"m"}}"#, #"{"id":"7"}"#, #"{"id":"7","vlaue":1}"#])
  func ambiguous(_ line: String) throws {
    let failure = try failure(line)
    #expect(failure.code == .internal && !failure.isRetryable && failure.message.contains("id"))
  }

  @Test(
    "a response that is nested too deeply fails its own task, wherever the id field appears",
    arguments: [
      (#"{"id":"7","value":"#, "}"), (#"{"value":"#, #","id":"7"}"#), (#"{"\"id\":":"{id","value":"#, #","id":"7"}"#),
    ])
  func deep(_ before: String, _ after: String) throws {
    let nest = String(repeating: #"[{"id":"3","a":"#, count: 5_000) + "1" + String(repeating: "}]", count: 5_000)
    guard case .response(7, .failure(let failure)) = read(before + nest + after) else {
      Issue.record("its id was not found")
      return
    }
    #expect(failure.message.contains("nests"))
  }
}
