import Glibc
import JSON
import Loop
import Testing

@testable import Ignareo

@Suite("Worker output", .timeLimit(.minutes(2)))
struct WorkerOutputTests {
  @Test("each stderr line is logged with the worker's name, number and pid, and a long line is truncated")
  func errors() async throws {
    let program = """
      say('zwölf')
      say('x' * 100000)
      sys.stderr.write('no end')
      sys.stderr.flush()
      """
    try await withWorker(program, change: { $0.limits.firstBackoff = .seconds(600) }) { bench async throws in
      try await bench.event("worker_says", count: 3)
      let events = bench.log.events("worker_says")
      let started = try #require(bench.log.events("worker_started").first)
      #expect(events[0]["worker"]?.string == "w" && events[0]["number"]?.string == "1")
      #expect(events[0]["pid"]?.string == started["pid"]?.string)
      #expect(events[0]["line"]?.string == "zwölf")
      #expect(events[1]["line"]?.string == String(repeating: "x", count: Limits.workerLogLineBytes) + "…")
      #expect(events[2]["line"]?.string == "no end")
    }
  }

  @Test("a flood of stderr lines is rate limited, and the number of dropped lines is logged")
  func flood() async throws {
    let program = """
      for number in range(5000): say(f'line {number}')
      for task in tasks(): answer(task, value=1)
      """
    try await withWorker(program, change: { $0.limits.maxLogLinesPerSecond = 10 }) { bench async throws in
      #expect(try await bench.run("{}").value?.int == 1)
      try await bench.event("worker_lines_left_out")
      try await eventually(bench.loop, "all are counted") {
        let leftOut = bench.log.events("worker_lines_left_out").compactMap { Int($0["count"]?.string ?? "") }
        return bench.log.events("worker_says").count + leftOut.reduce(0, +) == 5_000
      }
      #expect(bench.log.events("worker_says").count < 500)
    }
  }

  @Test("a large response is accepted even if the process then exits, and the next task is unaffected")
  func largeResponse() async throws {
    let program = """
      for task in tasks():
          answer(task, value=task['args'] * (1 << 19))
          sys.exit(0)
      """
    try await withWorker(program) { bench async throws in
      let first = try bench.add(#""a""#)
      let second = try bench.add(#""b""#)
      #expect(try await bench.pool.end(of: first).value?.bytes.count == (1 << 19) + 2)
      #expect(try await bench.pool.end(of: second).value?.bytes.count == (1 << 19) + 2)
    }
  }

  @Test("a response that has arrived is accepted even if its task is cancelled while it is being parsed")
  func stoppedWhileRead() async throws {
    let program = """
      for task in tasks(): answer(task, value='x' * 1000000)
      """
    try await withWorker(program) { bench async throws in
      // Block the background thread that parses large responses.
      let gate = TaskGate()
      BackgroundThread.offloadIfLarge(1 << 20, on: bench.loop, { while !gate.hasOpened { usleep(1_000) } }) {}
      let task = try bench.add("{}")
      try await eventually(bench.loop, "the answer is there") { bench.worker.processes[0].linesBeingParsed == 1 }
      bench.pool.cancel(task)
      gate.open()
      #expect(try await bench.pool.end(of: task).value?.bytes.count == 1_000_002)
      #expect(try await bench.run("{}").value?.bytes.count == 1_000_002)
      #expect(bench.worker.counts.restarts == 0)
    }
  }

  @Test("a process that will be terminated once its large response is parsed receives no further tasks")
  func noCallBeforeEnd() async throws {
    let program = """
      for task in tasks():
          if task['args'] == 'long': answer(task, value='x' * 1000000)
          if task['args'] == 'short': answer(task, value=1)
      """
    try await withWorker(program, tasks: 3) { bench async throws in
      let gate = TaskGate()
      let long = try bench.add(#""long""#)
      let hanging = try bench.add(#""never""#)
      BackgroundThread.offloadIfLarge(1 << 20, on: bench.loop, { while !gate.hasOpened { usleep(1_000) } }) {}
      try await eventually(bench.loop, "the answer is there, and the other task") {
        bench.worker.processes[0].linesBeingParsed == 1 && bench.worker.processes[0].inFlightCount == 2
      }
      bench.pool.cancel(hanging)
      let next = try bench.add(#""short""#)
      try await eventually(bench.loop, "it waits") { next.category == .running || next.category == .queued }
      #expect(bench.worker.processes[0].inFlightCount == 2)
      gate.open()
      #expect(try await bench.pool.end(of: long).value?.bytes.count == 1_000_002)
      #expect(try await bench.pool.end(of: next).value?.int == 1)
      #expect(bench.worker.counts.restarts == 1)
    }
  }

  @Test("stdout lines that are not valid responses are logged with a hint and fail no task")
  func noise() async throws {
    let program = """
      print('starting')
      print('[]')
      for task in tasks():
          print(json.dumps({'id': '12345', 'value': 1}))
          print(json.dumps({'id': 7, 'value': 1}))
          answer(task, value='first')
          answer(task, value='second')
      """
    try await withWorker(program) { bench async throws in
      #expect(try await bench.run("{}").value?.string == "first")
      try await bench.event("worker_output_ignored", count: 5)
      let events = bench.log.events("worker_output_ignored")
      #expect(events.map { $0["line"]?.string?.first } == ["s", "[", "{", "{", "{"])
      #expect(events.allSatisfy { $0["way_out"]?.string?.contains("standard error") == true })
      #expect(events[2]["cause"]?.string?.contains("12345") == true)
      #expect(try await bench.run("{}").value?.string == "first")
    }
  }

  @Test("a process that floods stdout with invalid lines is terminated", arguments: ["exec yes", "yes >&2 & exec yes"])
  func noiseFlood(_ command: String) async throws {
    try await withWorker(command: command) { bench async throws in
      let failure = try #require(try await bench.run("{}").failure)
      #expect(failure.code == .workerCrashed && failure.message.contains("\(Limits.maxWorkerStrayLines) lines"))
      #expect(bench.log.events("worker_output_ignored").count < 10 * Limits.maxWorkerLogLinesPerSecond)
    }
  }

  @Test("a line over the size limit terminates its process, and a long line within the limit is accepted")
  func longLines() async throws {
    let program = """
      for task in tasks(): answer(task, value='x' * task['args'])
      """
    try await withWorker(program, change: { $0.limits.maxLineBytes = 1 << 20 }) { bench async throws in
      #expect(try await bench.run("1000000").value?.string?.utf8.count == 1_000_000)
      let failure = try #require(try await bench.run("2000000").failure)
      #expect(failure.code == .workerCrashed && failure.message.contains("a line of more than 1048576 bytes"))
      #expect(try await bench.run("3").value?.string == "xxx")
    }
  }

  @Test("a value that is nested too deeply fails only its own task", arguments: [Limits.maxValueDepth + 1, 5_000])
  func deepValue(_ depth: Int) async throws {
    let program = """
      for task in tasks():
          if task['args'] == 0: answer(task, value='flat')
          else: print('{"value":' + '[' * task['args'] + ']' * task['args'] + ',"id":"' + task['id'] + '"}', flush=True)
      """
    try await withWorker(program, tasks: 2) { bench async throws in
      let failure = try #require(try await bench.run("\(depth)").failure)
      #expect(failure.code == .internal && failure.message.contains("nests"))
      #expect(try await bench.run("0").value?.string == "flat")
      #expect(bench.worker.counts.restarts == 0)
    }
  }

  @Test("the line limit of a worker process is larger than a response with a value of the maximum size")
  func largeValue() {
    let envelope = JSONValue.object {
      $0.member("id", "\(Int.max)")
      $0.member("value", .null)
    }
    #expect(Limits.maxValueBytes + envelope.bytes.count < Limits.maxWorkerLineBytes)
  }
}
