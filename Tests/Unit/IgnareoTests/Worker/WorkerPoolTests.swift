import Glibc
import JSON
import Loop
import Testing

@testable import Ignareo

/// A worker that responds with each task's arguments.
private let echo = "for task in tasks(): answer(task, value=task['args'])"

/// A worker that logs, prints, exits, kills itself, hangs or responds, as each task's arguments direct.
private let scriptedWorker = """
  for task in tasks():
      args = task['args']
      if 'say' in args: say(args['say'])
      if 'print' in args: print(args['print'], flush=True)
      if 'exit' in args: sys.exit(args['exit'])
      if 'kill' in args: os.kill(os.getpid(), args['kill'])
      if 'hang' in args:
          say('hangs')
          time.sleep(600)
      if 'members' in args: answer(task, **args['members'])
      else: answer(task, value=os.getpid())
  """

@Suite("A worker's process pool", .timeLimit(.minutes(2)))
struct WorkerPoolTests {
  @Test("values round-trip unchanged, and every field of a worker's error is preserved")
  func values() async throws {
    try await withWorker(echo) { bench async throws in
      for text in [#"{"a":[1,2.5,"ä😀\u0000"],"b":null}"#, "null", "[]", "\"\"", "0"] {
        let value = try #require(try await bench.run(text).value)
        #expect(value == (try JSONValue.parse(text)))
      }
    }
    try await withWorker(scriptedWorker) { bench async throws in
      let error = #"{"members":{"error":{"message":"über","code":"connect","retryable":false}}}"#
      let failure = try await bench.run(error).failure
      #expect(failure?.code == .connect && failure?.message == "über" && failure?.isRetryable == false)
    }
  }

  @Test("ten thousand small tasks on two processes each get their own response", arguments: [1, 50])
  func many(_ tasks: Int) async throws {
    try await withWorker(echo, processes: 2, tasks: tasks, loops: 2) { bench async throws in
      let records = try (0..<10_000).map { try bench.add("\($0)") }
      for (number, record) in records.enumerated() {
        let value = try await bench.pool.end(of: record).value?.int
        guard value == number else {
          Issue.record("task \(number) got \(String(describing: value))")
          return
        }
      }
      #expect(bench.worker.counts.running == 2 && bench.worker.counts.restarts == 0)
    }
  }

  @Test("a hand-back is ignored if a process already has the task but the task's event loop does not know yet")
  func lateHandBack() async throws {
    try await withWorker(echo) { bench async throws in
      try await bench.event("worker_started")
      let record = try bench.add("7")
      // A hand-back asks the node to give up a task that has not started. The task's start is reported in a separate
      // event loop job. This closure keeps requeuing itself, so it runs just before that job.
      @Sendable func handBackInGap() {
        guard bench.worker.processes[0].inFlightCount > 0 else { return bench.pool.loop.execute(handBackInGap) }
        switch record.state {
        case .running(let attempt), .waitingToStart(let attempt):
          guard case .held(let run) = attempt.phase else { fallthrough }
          run.runner.evict(attempt, .unstarted) { _ in }
        default: Issue.record("the task is \(record.state)")
        }
      }
      handBackInGap()
      #expect(try await bench.pool.end(of: record).value?.int == 7)
      #expect(bench.worker.counts.restarts == 0)
    }
  }

  @Test("a withdrawn call reaches no process, even before its cancellation arrives")
  func withdrawnCall() async throws {
    try await withWorker(echo) { bench async throws in
      let call = WorkerCall(.null) { Issue.record("a process got the call") }
      #expect(call.claim.withdraw())
      guard case .stopped(mayHaveTakenEffect: false, _) = await bench.worker.outcome(of: call) else {
        Issue.record("the call was not stopped")
        return
      }
    }
  }

  @Test("a process with several tasks may respond in any order")
  func anyOrder() async throws {
    let reversing = """
      held = []
      for task in tasks():
          held.append(task)
          if len(held) == 5:
              while held: answer(held.pop(), value=task['args'])
      """
    try await withWorker(reversing, tasks: 5) { bench async throws in
      let records = try (0..<10).map { try bench.add("\($0)") }
      for record in records.prefix(5) { #expect(try await bench.pool.end(of: record).value?.int == 4) }
      for record in records.suffix(5) { #expect(try await bench.pool.end(of: record).value?.int == 9) }
    }
  }

  @Test("tasks go to the least loaded process, and no process gets more than its task limit")
  func size() async throws {
    let hanging = "for task in tasks(): say(f\"{os.environ['IGNAREO_WORKER_NUMBER']} has {task['args']}\")"
    try await withWorker(hanging, processes: 3, tasks: 2) { bench async throws in
      try await bench.event("worker_started", count: 3)
      let records = try (0..<20).map { try bench.add("\($0)") }
      try await bench.event("worker_says", count: 6)
      let owners = bench.log.events("worker_says").compactMap { $0["number"]?.string }
      #expect(Dictionary(grouping: owners) { $0 }.mapValues(\.count) == ["1": 2, "2": 2, "3": 2])
      // Cancelling one task frees two slots, because its process is terminated and replaced by an idle process.
      bench.pool.cancel(records[0])
      #expect(try await bench.pool.end(of: records[0]).isCancelled)
      try await bench.event("worker_says", count: 8)
      #expect(bench.log.events("worker_says").count == 8)
    }
  }

  @Test("a process that does not read stdin gets a bounded backlog, and other processes get the remaining tasks")
  func backPressure() async throws {
    let program = """
      if os.environ['IGNAREO_WORKER_NUMBER'] == '1':
          say('is deaf')
          time.sleep(600)
      for task in tasks(): answer(task, value=len(task['args']))
      """
    let short: (inout WorkerSpecification) -> Void = { $0.limits.exitGracePeriod = .milliseconds(10) }
    try await withWorker(program, processes: 2, tasks: 10_000, change: short) { bench async throws in
      try await bench.waitForStderr("is deaf")
      let text = "\"" + String(repeating: "x", count: 1_000) + "\""
      let records = try (0..<2_000).map { _ in try bench.add(text) }
      try await eventually(bench.loop, "the other process has answered all that it could get") {
        records.count(where: \.hasEnded) > 1_800
      }
      // The pipe holds 64 KiB, and the write queue in front of the pipe holds slightly more than another 64 KiB.
      let left = records.count { !$0.hasEnded }
      #expect(left > 0 && left < 2 * LoopLimits.pipeHighWatermark / 1_000 + 100)
      for record in records where !record.hasEnded { bench.pool.cancel(record) }
      for record in records { _ = try await bench.pool.end(of: record) }
    }
  }

  @Test("a timeout terminates only the process that has the task, and a replacement starts immediately")
  func timeout() async throws {
    try await withWorker(scriptedWorker, processes: 2) { bench async throws in
      let before = try await bench.run("{}").value?.int
      let slow = try bench.add(#"{"hang":true}"#, #","timeout_s":0.3"#)
      let failure = try #require(try await bench.pool.end(of: slow).failure)
      #expect(failure.code == .timeout && failure.isRetryable)
      #expect(failure.message.contains("worker 'w' (process ") && failure.message.contains("was terminated"))
      let ended = bench.log.events("worker_ended")
      #expect(ended.count == 1 && ended[0]["how"]?.string == "was killed by signal 15 (Terminated)")
      #expect(bench.log.events("worker_down").isEmpty)
      try await bench.event("worker_started", count: 3)
      var pids: Set<Int> = []
      for _ in 0..<20 { pids.insert(try #require(try await bench.run("{}").value?.int)) }
      #expect(before != nil && bench.worker.counts.running == 2 && bench.worker.counts.restarts == 1)
      #expect(!pids.contains(Int(ended[0]["pid"]?.string ?? "") ?? 0))
    }
  }

  @Test("a worker's connect error may have had an effect, unless the worker sets effect to false")
  func effect() async throws {
    try await withWorker(scriptedWorker) { bench async throws in
      for (said, mayHaveTakenEffect) in [("", true), (#","effect":true"#, true), (#","effect":false"#, false)] {
        let error = #"{"members":{"error":{"message":"x","code":"connect"\#(said)}}}"#
        #expect(try await bench.run(error).failure?.mayHaveTakenEffect == mayHaveTakenEffect)
      }
    }
  }

  @Test("a task that times out before its process reads it is reported as having had no effect")
  func timeoutUnread() async throws {
    try await withWorker("time.sleep(600)") { bench async throws in
      let failure = try #require(try await bench.run("{}", #","timeout_s":0.05"#).failure)
      #expect(failure.code == .timeout && !failure.mayHaveTakenEffect)
      #expect(failure.message.contains("had not read"))
    }
  }

  @Test("a task that times out after its process has read it may have had an effect")
  func timeoutRead() async throws {
    try await withWorker(scriptedWorker) { bench async throws in
      #expect(try await bench.run("{}").value != nil)
      let record = try bench.add(#"{"hang":true}"#, #","timeout_s":0.5"#)
      try await bench.waitForStderr("hangs")
      let failure = try #require(try await bench.pool.end(of: record).failure)
      #expect(failure.code == .timeout && failure.mayHaveTakenEffect && failure.message.contains("flush it"))
    }
  }

  @Test("a process that ignores SIGTERM is killed together with its children")
  func stubborn() async throws {
    let program = """
      signal.signal(signal.SIGTERM, signal.SIG_IGN)
      for task in tasks():
          child = os.fork()
          if child == 0: time.sleep(600)
          say(f'child {child}')
          time.sleep(600)
      """
    try await withWorker(program, change: { $0.limits.killGracePeriod = .milliseconds(30) }) { bench async throws in
      let record = try bench.add("{}")
      let said = try await bench.event("worker_says")
      let child = try #require(Int32(said["line"]?.string?.dropFirst("child ".count) ?? ""))
      bench.pool.cancel(record)
      #expect(try await bench.pool.end(of: record).isCancelled)
      let ended = try await bench.event("worker_ended")
      #expect(ended["how"]?.string == "was killed by signal 9 (Killed)")
      try await eventually(bench.loop, "the child is gone") { !isRunning(child) }
    }
  }

  @Test("a response that a process sends while it is being terminated is accepted")
  func responseDuringTermination() async throws {
    let program = """
      def ending(*_):
          answer(task, value='done')
          sys.exit(0)
      signal.signal(signal.SIGTERM, ending)
      for task in tasks():
          say('has it')
          time.sleep(600)
      """
    try await withWorker(program) { bench async throws in
      let record = try bench.add("{}")
      try await bench.waitForStderr("has it")
      bench.pool.cancel(record)
      #expect(try await bench.pool.end(of: record).value?.string == "done")
    }
  }

  @Test("a task that waits for a process does not time out, and cancelling it terminates no process")
  func waitInQueue() async throws {
    try await withWorker(scriptedWorker) { bench async throws in
      let first = try bench.add(#"{"hang":true}"#)
      try await bench.waitForStderr("hangs")
      let waiting = try bench.add("{}", #","timeout_s":0.001"#)
      try await bench.loop.sleep(for: .milliseconds(20))
      #expect(!waiting.hasEnded)
      bench.pool.cancel(waiting)
      #expect(try await bench.pool.end(of: waiting).isCancelled)
      #expect(waiting.firstStart == nil)
      #expect(!first.hasEnded && bench.log.events("worker_ended").isEmpty)
      bench.pool.cancel(first)
      _ = try await bench.pool.end(of: first)
    }
  }

  @Test(
    "pipelines, lists and assignments run under a shell, and a plain command runs without one",
    arguments: [
      ("cat | %", true), ("cd / && %", true), ("NOISE=1 %", true), ("%;", true), ("%", false), ("exec % 2>&1", false),
      ("% 'a|b' $HOME", true), ("% 'a b' $HOME", false),
    ])
  func shellLines(_ line: String, _ hasShell: Bool) async throws {
    let program = """
      for task in tasks(): answer(task, value=[os.getpgid(0) != os.getpid(), *sys.argv[1:]])
      """
    try await withWorker(program, line: { line.replacing("%", with: $0) }) { bench async throws in
      let value = try #require(try await bench.run("{}").value?.elements)
      #expect(value.first?.bool == hasShell)
      guard line.hasSuffix("$HOME") else { return }
      #expect(value.count == 3 && value[1].string == line.split(separator: "'").dropFirst().first.map(String.init))
    }
  }

  @Test("each process gets its worker's name and its own number in environment variables")
  func environment() async throws {
    let program = "for task in tasks(): answer(task, value=[os.environ['IGNAREO_WORKER' + s] for s in ['', '_NUMBER']])"
    try await withWorker(program, processes: 2) { bench async throws in
      try await bench.event("worker_started", count: 2)
      var seen: Set<String> = []
      while seen.count < 2 {
        let records = try (0..<2).map { _ in try bench.add("{}") }
        for record in records { seen.insert(try #require(try await bench.pool.end(of: record).value?.text)) }
      }
      #expect(seen == [#"["w", "1"]"#, #"["w", "2"]"#])
    }
  }
}

func isRunning(_ pid: Int32) -> Bool {
  guard let file = fopen("/proc/\(pid)/stat", "r") else { return false }
  defer { fclose(file) }
  var bytes = [UInt8](repeating: 0, count: 512)
  let count = fread(&bytes, 1, bytes.count, file)
  return String(decoding: bytes[..<count], as: UTF8.self).split(separator: ")").last?.first { $0 != " " } != "Z"
}
