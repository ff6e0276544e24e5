import Clockwork
import Glibc
import JSON
import Testing

@testable import Ignareo

/// A worker that supports cancel messages. It holds each task that has an `on_cancel` argument, and that argument
/// selects how it reacts to a cancel message. A `neighbor` task completes on SIGUSR1.
private let cancelling = """
  def send(**members): print(json.dumps(members), flush=True)
  send(hello={'cancel': True, 'source': 'v1'})
  held = {}
  for line in tasks():
      if 'cancel' in line:
          how = held[line['cancel']].get('on_cancel')
          if how == 'stop': send(id=line['cancel'], error={'message': 'stopped', 'traceback': 'line 7'})
          if how == 'block': send(id=line['cancel'], running=True, traceback='line 8')
      elif 'on_cancel' in line['args']:
          held[line['id']] = line['args']
          send(id=line['id'], log='holds ' + line['args']['on_cancel'])
          if line['args']['on_cancel'] == 'neighbor':
              signal.signal(signal.SIGUSR1, lambda *_, task=line: answer(task, value='done'))
              say('may be released')
      else: answer(line, value=os.getpid())
  """

@Suite("Workers that support cancel messages", .timeLimit(.minutes(2))) struct WorkerCancelTests {
  @Test("a timeout stops one task without ending its process, and the result has the traceback and output")
  func stopped() async throws {
    try await withWorker(cancelling, tasks: 3) { bench async throws in
      let pid = try await bench.run("{}").value
      let record = try bench.add(#"{"on_cancel":"stop"}"#, #","timeout_s":0.05"#)
      #expect(try await bench.pool.end(of: record).failure?.code == .timeout)
      let result = try JSONValue.parse(Array(record.json.joined()))
      #expect(result["error"]?["traceback"]?.string == "line 7")
      #expect(result["worker"]?.text == #"{"output":"holds stop","source":"v1"}"#)
      #expect(try await bench.run("{}").value == pid)
    }
  }

  @Test(
    "a process that cannot stop a task is replaced, and exits after its other tasks", arguments: ["block", "ignore"])
  func retired(how: String) async throws {
    try await withWorker(cancelling, tasks: 3, change: { $0.limits.cancelGracePeriod = .milliseconds(20) }) {
      bench async throws in
      let pid = try #require(try await bench.run("{}").value?.int)
      let neighbor = try bench.add(#"{"on_cancel":"neighbor"}"#)
      try await bench.waitForStderr("may be released")
      #expect(try await bench.run(#"{"on_cancel":"\#(how)"}"#, #","timeout_s":0.01"#).failure?.code == .timeout)
      try await bench.event("worker_started", count: 2)
      #expect(try await bench.run("{}").value?.int != pid)
      kill(Int32(pid), SIGUSR1)
      #expect(try await bench.pool.end(of: neighbor).value?.string == "done")
      let ended = try await bench.event("worker_ended")
      #expect(ended["cause"]?.string == "it ran a task that could not be stopped")
    }
  }

  @Test("long diagnostics and output are truncated to their last part")
  func bounds() throws {
    let lines = (0..<9_000).map { "line \($0)" }
    let error = JSONValue.object {
      $0.member("traceback", lines.joined(separator: "\n"))
      $0.object("exception") { $0.member("args", lines) }
    }
    let line = Array(#"{"id":"7","error":\#(error.text)}"#.utf8)
    guard case .response(7, .failure(let failure)) = WorkerMessage(line[...], now: Timestamp(milliseconds: 0))
    else { throw CancellationError() }
    let kept = try JSONValue.parse(try #require(failure.diagnostics))
    #expect(kept["exception"] == nil && kept["traceback"]?.string?.hasSuffix("line 8999") == true)
    #expect(kept["traceback"]?.string?.utf8.count ?? .max <= Limits.workerDiagnosticBytes + 3)
    var tail = OutputTail()
    for line in lines { tail.append(line) }
    let text = try #require(tail.text)
    #expect(text.hasPrefix("line ") && text.hasSuffix("line 8999") && text.utf8.count <= Limits.workerOutputBytes)
  }
}
