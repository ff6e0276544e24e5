import JSON
import Loop
import Messages
import Testing

@testable import Ignareo

/// A worker that remembers its latest `key`, and repeats that in the way that a task's `how` names.
private let leakyWorker = """
  import urllib.parse
  for task in tasks():
      key = task['args'].get('key') or key
      how = task['args'].get('how')
      if how == 'stderr': say('<' + key + '>')
      if how == 'stdout': print('<' + key + '>', flush=True)
      if how == 'cut': say('x' * 2030 + urllib.parse.quote(key).replace('/', '%2f'))
      if how == 'escaped': say(repr(key.encode()) + ' ' + ascii(key))
      if how == 'log': answer(task, log='<' + key + '>')
      if how == 'crash': sys.exit('<' + key + '>')
      if how == 'hang': continue
      if how == 'fail': answer(task, error={'message': '<' + key + '>', 'traceback': 'in f(' + key + ')'})
      elif how == 'halve':
          answer(task, error={'message': key[:9], 'traceback': key[:9] + '…', 'exception': {'text': key[:9]}})
      else: answer(task, value=os.getpid())
  """

extension WorkerBench {
  @discardableResult
  fileprivate func add(secret: String, how: String = "") throws -> TaskRecord {
    let task = try JSONValue.parse(#"{"task":"w","args":{"key":"{{$secret.KEY}}","how":"\#(how)"}}"#)
    var fields = TaskFields(for: .node)
    task.forEachMember { fields.parseMember($0, $1) }
    let secrets = ShardSecrets(try Secrets(["KEY": secret]))
    return pool.register([try CheckedTask(fields, bytes: task.bytes.count, types: pool.types, secrets: secrets)])[0]
  }
}

@Suite("Secrets in a worker's output", .timeLimit(.minutes(2)))
struct WorkerSecretTests {
  private static let key = "made/up/key/4711/abcdef"

  @Test(
    "a secret is masked in the log, also after its task has ended",
    arguments: [
      ("stderr", "worker_says", "<…>"), ("stdout", "worker_output_ignored", "<…>"), ("log", "worker_says", "<…>"),
      ("fail", "worker_says", "in f(…)"), ("crash", "worker_says", "<…>"),
      ("cut", "worker_says", String(repeating: "x", count: 2_030) + "…"),
    ])
  func log(how: String, event: String, line: String) async throws {
    try await withWorker(leakyWorker) { bench async throws in
      _ = try await bench.pool.end(of: try bench.add(secret: Self.key))
      let failure = try await bench.run(#"{"how":"\#(how)"}"#).failure
      #expect(try await bench.event(event)["line"]?.string == line)
      #expect((failure?.message.hasSuffix("<…>") == true) == ["fail", "crash"].contains(how))
      let diagnostics = String(decoding: failure?.diagnostics ?? [], as: UTF8.self)
      #expect(!(bench.log.text + diagnostics).contains("made"))
    }
  }

  @Test("the start of a secret is masked for its own task and in the log, but confirms no other task's guess")
  func prefix() async throws {
    try await withWorker(leakyWorker) { bench async throws in
      let own = try #require(try await bench.pool.end(of: try bench.add(secret: Self.key, how: "halve")).failure)
      #expect(!(own.message + String(decoding: own.diagnostics ?? [], as: UTF8.self)).contains("made"))
      let guess = try await bench.run(#"{"key":"made/up/kXX","how":"halve"}"#).failure
      #expect(guess?.message == "made/up/k")
      try await bench.event("worker_says", count: 2)
      #expect(!bench.log.text.contains("made"))
    }
  }

  @Test("a secret that is not ASCII is masked in Python's escaped forms")
  func hexEscapes() async throws {
    try await withWorker(leakyWorker) { bench async throws in
      try bench.add(secret: #"made-pä'ss"w\rd-€"#, how: "escaped")
      #expect(try await bench.event("worker_says")["line"]?.string == "b'…' '…'")
    }
  }

  @Test("each line of a multi-line secret is masked")
  func lines() async throws {
    try await withWorker(leakyWorker) { bench async throws in
      try bench.add(secret: "-----BEGIN KEY-----\nMIIEvQIBADANBgkq\n-----END KEY-----", how: "stderr")
      try await bench.event("worker_says", count: 3)
      #expect(bench.log.events("worker_says").map { $0["line"]?.string } == ["<…", "…", "…>"])
    }
  }

  @Test("a process that can take no more secrets is replaced, and no task fails", arguments: [false, true])
  func full(isBusy: Bool) async throws {
    try await withWorker(leakyWorker, tasks: 2) { bench async throws in
      let first = try await bench.run(#"{"key":"plain"}"#).value?.int
      let hanging = isBusy ? try bench.add(#"{"how":"hang"}"#) : nil
      var pids: [Int?] = []
      // Each secret is sent twice, and counts once.
      for number in 0..<10 {
        let secret = String(repeating: "\(number / 2)", count: Limits.maxWorkerSecretBytes / 4)
        pids.append(try await bench.pool.end(of: try bench.add(secret: secret)).value?.int)
      }
      #expect(pids.allSatisfy { $0 != nil } && pids.map { $0 == first } == (0..<10).map { $0 < 7 })
      if let hanging { bench.pool.cancel(hanging) }
      #expect(try await bench.event("worker_ended")["cause"]?.string == "it had received too many secrets to mask")
    }
  }
}
