import JSON
import Messages
import Testing

@Suite struct ShardLineTests {
  @Test(
    "an error has the failed store and whether a response had begun, which an older node's HTTP status implies",
    arguments: [
      (#"{},"pauses":true,"store":"files""#, "files", false), (#"{},"store":"files","responded":true"#, nil, true),
      (#"{"http":{"status":200}},"pauses":true"#, nil, true),
    ] as [(String, String?, Bool)])
  func nodeEvidence(_ rest: String, _ store: String?, _ hadResponse: Bool) throws {
    guard case .attempt(let end) = ShardLine(Array(#"{"index":0,"status":"error","error":\#(rest)}"#.utf8)[...]),
      case .error(let error) = end.outcome
    else { return #expect(Bool(false), "not an error") }
    #expect(error.failedStore == store && error.hadResponse == hadResponse)
  }

  @Test("the load failure flag is sent in the shard line, but not in the user-visible error", arguments: [false, true])
  func loadFailure(_ hasFailedToLoad: Bool) {
    let json = Array(#"{"code":"internal"}"#.utf8)[...]
    var sent = AttemptError(code: .internal, json: json, isRetryable: true, mayHaveActed: false)
    var writer = JSONWriter()
    sent.hasFailedToLoad = hasFailedToLoad
    AttemptResult(index: 0, outcome: .error(sent)).write(into: &writer)
    guard case .attempt(let end) = ShardLine(writer.bytes.dropLast()), case .error(let read) = end.outcome else {
      return #expect(Bool(false), "not an error")
    }
    #expect(read.hasFailedToLoad == hasFailedToLoad && read.json == json)
  }

  @Test("attempt, load and end lines are parsed, and any other line is rejected")
  func shardLines() throws {
    func line(_ text: String) -> ShardLine? { ShardLine(Array(text.utf8)[...]) }
    guard case .attempt(let ok)? = line(#"{"index":7,"status":"ok","value":[1],"started_ms":2,"duration_ms":18.4}"#)
    else {
      Issue.record("no attempt")
      return
    }
    #expect(ok.index == 7 && ok.startedMilliseconds == 2 && ok.durationMilliseconds == 18.4)
    let failure = #"{"index":8,"status":"error","error":{"code":"dns","message":"m","retryable":true,"effect":false}}"#
    guard case .attempt(let end)? = line(failure), case .error(let error) = end.outcome else {
      Issue.record("no error")
      return
    }
    #expect(error.code == .dns && error.isRetryable && !error.mayHaveActed)
    #expect(String(decoding: error.json, as: UTF8.self) == #"{"code":"dns","message":"m","retryable":true}"#)
    guard case .load? = line(#"{"load":{"capacity":4}}"#) else {
      Issue.record("no load")
      return
    }
    let refused = #"{"index":8,"status":"error","error":{"code":"unknown_task","message":"m"},"begun":false}"#
    guard case .attempt(let end)? = line(refused), case .error(let error) = end.outcome else {
      Issue.record("no refusal")
      return
    }
    #expect(!error.hasBegun && !error.mayHaveActed)
    let deep = String(repeating: "[", count: JSONLimits.depth) + String(repeating: "]", count: JSONLimits.depth)
    guard case .attempt? = line(#"{"index":8,"status":"ok","value":\#(deep)}"#) else {
      Issue.record("a value as deep as a task may give cannot be read")
      return
    }
    #expect(ShardLine.index(atBeginningOf: Array(#"{"index":12,"sta"#.utf8)[...]) == 12)
    for bad in ["", "{", #"{"index":"#, #"{"index":12"#, #"{"index":-1,"#, #"{"index":99999999999999999999,"#] {
      #expect(ShardLine.index(atBeginningOf: Array(bad.utf8)[...]) == nil, "\(bad)")
    }
    guard case .end? = line(#"{"end":true}"#) else {
      Issue.record("no end")
      return
    }
    for bad in [
      "", "{", "[]", "{}", #"{"index":-1,"status":"ok"}"#, #"{"index":1}"#, #"{"index":1,"status":"odd"}"#,
      #"{"index":1,"status":"error"}"#, #"{"end":false}"#,
    ] { #expect(line(bad) == nil, "\(bad)") }
  }

  @Test("whitespace, key order and extra keys do not affect parsing, and the fast path rejects malformed lines")
  func usualLine() {
    func end(_ text: String) -> AttemptResult? {
      if case .attempt(let end)? = ShardLine(Array(text.utf8)[...]) { end } else { nil }
    }
    let usual = #"{"index":7,"status":"ok","value":{"a":"b"},"started_ms":2.5,"duration_ms":18.4}"#
    let others = [
      usual, #" {"index": 7,"status":"ok","value":{"a":"b"},"started_ms":2.5,"duration_ms":18.4}"#,
      #"{"status":"ok","index":7,"duration_ms":18.4,"value":{"a":"b"},"started_ms":2.5}"#,
      #"{"index":7,"status":"ok","value":{"a":"b"},"started_ms":2.5,"duration_ms":18.4,"new":1}"#,
      #"{"index":6,"status":"ok","value":{"a":"b"},"started_ms":2.5,"duration_ms":18.4,"index":7}"#,
    ]
    for text in others {
      let end = end(text)
      #expect(end?.index == 7 && end?.startedMilliseconds == 2.5 && end?.durationMilliseconds == 18.4, "\(text)")
      guard case .ok(let value)? = end?.outcome else {
        Issue.record("no value in \(text)")
        continue
      }
      #expect(String(decoding: value, as: UTF8.self) == #"{"a":"b"}"#, "\(text)")
    }
    for place in usual.indices { #expect(end(String(usual[..<place])) == nil) }
    for bad in ["\(usual)}", usual.replacing("18.4", with: "x"), usual.replacing(#""b"}"#, with: #""b"]"#)] {
      #expect(end(bad) == nil, "\(bad)")
    }
  }

  @Test("every line reads back as it was written")
  func roundTrip() throws {
    let error = AttemptError(
      code: .httpStatus, json: Array(#"{"code":"http_status","message":"503","retryable":true}"#.utf8)[...],
      isRetryable: true, mayHaveActed: false, retryAfter: .seconds(30))
    var unbegun = error
    unbegun.hasBegun = false
    unbegun.retryAfter = nil
    let ends = [
      AttemptResult(
        index: 0, outcome: .ok(Array(#"[1,"a"]"#.utf8)[...]), startedMilliseconds: 2.5, durationMilliseconds: 7),
      AttemptResult(
        index: 9, outcome: .error(error), startedMilliseconds: 1_500, durationMilliseconds: 0.125,
        heldMilliseconds: 1_400),
      AttemptResult(index: 10, outcome: .error(unbegun)),
      AttemptResult(index: 11, outcome: .cancelled(mayHaveActed: true), durationMilliseconds: 3),
      AttemptResult(index: 12, outcome: .cancelled(mayHaveActed: false)),
    ]
    for end in ends {
      var writer = JSONWriter()
      end.write(into: &writer)
      #expect(writer.bytes.last == 0x0a && end.lineParts.joined().elementsEqual(writer.bytes))
      guard case .attempt(let read)? = ShardLine(writer.bytes.dropLast()) else {
        Issue.record("\(String(decoding: writer.bytes, as: UTF8.self))")
        continue
      }
      #expect("\(read)" == "\(end)")
    }
    var writer = JSONWriter()
    let tasks = [HeldTask(index: 3), HeldTask(index: 17)]
    ShardLine.write(held: tasks, into: &writer)
    guard case .held(tasks)? = ShardLine(writer.bytes.dropLast()) else {
      Issue.record("\(writer.bytes)")
      return
    }
    guard case .end? = ShardLine(ShardLine.endLine.dropLast()) else {
      Issue.record("no end")
      return
    }
  }
}
