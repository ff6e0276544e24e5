import Foundation
import Glibc
import JSON
import Loop
import Testing

@testable import Ignareo

/// A worker that logs, exits, kills itself or hangs, as each task's arguments direct.
private let scriptedWorker = """
  for task in tasks():
      args = task['args']
      if 'say' in args: say(args['say'])
      if 'exit' in args: sys.exit(args['exit'])
      if 'kill' in args: os.kill(os.getpid(), args['kill'])
      if 'hang' in args:
          say('hangs')
          time.sleep(600)
      answer(task, value=os.getpid())
  """

@Suite("Worker crashes", .timeLimit(.minutes(2)))
struct WorkerCrashTests {
  @Test("a crash fails only that process's tasks, and the error has the exit status and the last stderr output")
  func crash() async throws {
    try await withWorker(scriptedWorker, processes: 2) { bench async throws in
      let other = try bench.add(#"{"hang":true}"#)
      try await bench.waitForStderr("hangs")
      let failure = try #require(try await bench.run(#"{"say":"out of ink","exit":3}"#).failure)
      #expect(failure.code == .workerCrashed && failure.isRetryable && failure.mayHaveTakenEffect)
      for word in ["'w'", "ended with status 3", "out of ink"] { #expect(failure.message.contains(word)) }
      let killed = try await bench.run(#"{"kill":11}"#).failure?.message
      #expect(killed?.contains("was killed by signal 11 (Segmentation fault)") == true)
      #expect(try await bench.run("{}").value?.int != nil)
      #expect(!other.hasEnded)
      try await bench.event("worker_down", count: 2)
      bench.pool.cancel(other)
      _ = try await bench.pool.end(of: other)
    }
  }

  @Test("consecutive crashes are counted for the restart backoff, and a response resets the count")
  func backoff() async throws {
    try await withWorker(scriptedWorker, change: { $0.limits.longestBackoff = .milliseconds(2) }) {
      bench async throws in
      for _ in 0..<2 { _ = try await bench.run(#"{"exit":1}"#) }
      #expect(bench.log.events("worker_down").map { $0["deaths_without_answer"]?.string } == ["1", "2"])
      #expect(try await bench.run("{}").value != nil)
      _ = try await bench.run(#"{"exit":1}"#)
      #expect(bench.log.events("worker_down").last?["deaths_without_answer"]?.string == "1")
      try await bench.event("worker_started", count: 4)
      #expect(bench.worker.counts.restarts == 3)
    }
  }

  @Test(
    "tasks of a crash-looping worker fail fast, with its last stderr output and a hint about the flag",
    arguments: [("exec no-such-program", "not found"), ("echo broken >&2; exit 3", "broken")])
  func hopeless(_ command: String, _ word: String) async throws {
    let slow: (inout WorkerSpecification) -> Void = { worker in
      worker.limits.firstBackoff = .milliseconds(1)
      worker.limits.longestBackoff = .seconds(600)
    }
    try await withWorker(command: command, processes: 2, change: slow) { bench async throws in
      for _ in 0..<5 {
        let failure = try #require(try await bench.run("{}").failure)
        #expect(failure.code == .workerCrashed && failure.isRetryable && !failure.mayHaveTakenEffect)
        #expect(failure.message.contains(word) && failure.message.contains("--worker"))
      }
      #expect(bench.log.events("worker_failing").count == 1)
    }
  }

  @Test("a process cannot start while file descriptors are exhausted, and starts once they are available again")
  func descriptorsUsedUp() async throws {
    try await withWorker(scriptedWorker) { bench async throws in
      #expect(try await bench.run("{}").value != nil)
      var limit = rlimit()
      let resource = __rlimit_resource_t(RLIMIT_NOFILE.rawValue)
      getrlimit(resource, &limit)
      let before = limit
      // Set the limit below the number of descriptors that are already open.
      limit.rlim_cur = 3
      setrlimit(resource, &limit)
      defer { _ = withUnsafePointer(to: before) { setrlimit(resource, $0) } }
      _ = try await bench.run(#"{"exit":1}"#)
      let failure = try #require(try await bench.run("{}").failure)
      #expect(failure.code == .workerCrashed && !failure.mayHaveTakenEffect)
      #expect(failure.message.contains("cannot be started") && failure.message.contains("too many open files"))
      _ = withUnsafePointer(to: before) { setrlimit(resource, $0) }
      try await bench.event("worker_started", count: 2)
      #expect(try await bench.run("{}").value != nil)
    }
  }

  @Test("a worker that crashed repeatedly at startup recovers once a process responds to tasks")
  func recovers() async throws {
    let program = """
      mark = sys.argv[0] + '.mark'
      lives = len(open(mark).read()) if os.path.exists(mark) else 0
      open(mark, 'a').write('x')
      if lives < 4: sys.exit(1)
      for task in tasks(): answer(task, value=lives)
      """
    try await withWorker(program) { bench async throws in
      try await bench.event("worker_started", count: 5)
      #expect(try await bench.run("{}").value?.int == 4)
    }
  }

  @Test("after a crash, tasks that the process had read fail, and unread tasks go to the next process")
  func unread() async throws {
    let program = """
      sys.stdin = open(0, 'rb', buffering=0)
      line = b''
      while not line.endswith(b'\\n'): line += sys.stdin.read(1)
      task = json.loads(line)
      if task['args'] == 'bad':
          sys.exit(9)
      answer(task, value=task['args'])
      """
    try await withWorker(program, tasks: 3) { bench async throws in
      let records = try ["\"bad\"", "1", "2"].map { try bench.add($0) }
      let failure = try await bench.pool.end(of: records[0]).failure
      #expect(failure?.code == .workerCrashed && failure?.mayHaveTakenEffect == true)
      #expect(try await bench.pool.end(of: records[1]).value?.int == 1)
      #expect(try await bench.pool.end(of: records[2]).value?.int == 2)
    }
  }

  @Test("a task that every process exits without reading is requeued a limited number of times")
  func neverRead() async throws {
    let program = """
      if os.environ['IGNAREO_WORKER_NUMBER'] == '1':
          while True: time.sleep(600)
      time.sleep(0.02)
      """
    // The first process stays alive and holds the other task, so the worker as a whole never counts as failing.
    let short: (inout WorkerSpecification) -> Void = { $0.limits.exitGracePeriod = .milliseconds(10) }
    try await withWorker(program, processes: 2, change: short) { bench async throws in
      try await bench.event("worker_started", count: 2)
      let records = try (0..<2).map { _ in try bench.add("{}") }
      try await eventually(bench.loop, "one has gone round") { records.contains(where: \.hasEnded) }
      let record = try #require(records.first { $0.hasEnded })
      let failure = try #require(try await bench.pool.end(of: record).failure)
      #expect(failure.code == .workerCrashed && !failure.mayHaveTakenEffect)
      #expect(failure.message.contains("without reading"))
    }
  }

  @Test("stopping one task fails the other tasks of its process with a retryable crash error")
  func neighbours() async throws {
    let program = "for task in tasks(): say(f\"has {task['args']}\")"
    try await withWorker(program, tasks: 2) { bench async throws in
      let records = try (0..<2).map { try bench.add("\($0)") }
      try await bench.waitForStderr("has 1")
      bench.pool.cancel(records[0])
      #expect(try await bench.pool.end(of: records[0]).isCancelled)
      let failure = try #require(try await bench.pool.end(of: records[1]).failure)
      #expect(failure.code == .workerCrashed && failure.isRetryable && failure.mayHaveTakenEffect)
      #expect(failure.message.contains("--worker-tasks w=1"))
    }
  }

  @Test("cancelling a task also kills a child process that runs in its own session")
  func strays() async throws {
    let program = """
      import subprocess
      for task in tasks():
          child = subprocess.Popen(['/usr/bin/env', '-i', '/usr/bin/setsid', '/bin/sleep', '600'])
          say(f'started {child.pid}')
          time.sleep(600)
      """
    try await withWorker(program) { bench async throws in
      let task = try bench.add("{}")
      let said = try await bench.event("worker_says") { $0["line"]?.string?.hasPrefix("started ") == true }
      let child = try #require(said["line"]?.string?.split(separator: " ").last)
      bench.pool.cancel(task)
      // A process that has exited has an empty `cmdline`, even if it has not been reaped yet.
      try await eventually(bench.loop, "the child is gone") {
        FileManager.default.contents(atPath: "/proc/\(child)/cmdline")?.isEmpty ?? true
      }
    }
  }

  @Test("a task that allows retries is retried by the next process after a crash")
  func retried() async throws {
    let program = """
      mark = sys.argv[0] + '.mark'
      for task in tasks():
          if not os.path.exists(mark):
              open(mark, 'w')
              sys.exit(1)
          answer(task, value='second')
      """
    try await withWorker(program) { bench async throws in
      #expect(try await bench.run("{}", #","attempts":2,"repeatable":true"#).value?.string == "second")
    }
  }

  @Test("a process that closes stdout or stdin but keeps running is terminated", arguments: ["out", "in"])
  func closesStream(_ stream: String) async throws {
    let program = "for task in tasks():\n    os.close(\(stream == "out" ? 1 : 0))\n    time.sleep(600)"
    try await withWorker(program, change: { $0.limits.exitGracePeriod = .milliseconds(20) }) { bench async throws in
      let failure = try #require(try await bench.run("{}").failure)
      #expect(failure.code == .workerCrashed)
      #expect(failure.message.contains("closed its standard \(stream)put and was terminated"))
    }
  }

  @Test("a last response without a trailing newline is accepted when the process exits")
  func unfinishedLine() async throws {
    let program =
      "task = next(tasks())\nsys.stdout.write(json.dumps({'id': task['id'], 'value': 7}))\nsys.stdout.flush()"
    try await withWorker(program) { bench async throws in
      #expect(try await bench.run("{}").value?.int == 7)
    }
  }

  @Test(
    "a process exits on its own when stdin closes, or else is terminated",
    arguments: [(0, Duration.seconds(60), "ended with status 0"), (600, .milliseconds(10), "was killed by signal 15")])
  func closing(_ lingering: Int, _ exitTimeout: Duration, _ how: String) async throws {
    let program = "for task in tasks(): answer(task, value=1)\ntime.sleep(\(lingering))"
    nonisolated(unsafe) var log: LogRecorder?
    try await withWorker(program, processes: 2, change: { $0.limits.exitGracePeriod = exitTimeout }) {
      bench async throws in
      log = bench.log
      for _ in 0..<10 { #expect(try await bench.run("{}").value != nil) }
      try await bench.event("worker_started", count: 2)
    }
    let ends = log?.events("worker_ended") ?? []
    #expect(ends.count == 2 && ends.allSatisfy { $0["how"]?.string?.hasPrefix(how) == true })
  }
}
