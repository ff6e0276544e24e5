import Clockwork
import HTTP
import JSON
import Loop
import Messages
import Net
import Testing

@testable import Ignareo

/// Runs `body` in an unstructured task, which has left the event loop.
private func offLoop<Value: Sendable>(_ body: @escaping @Sendable () async throws -> Value) async throws -> Value {
  try await Task.detached { try await body() }.join().get()
}

/// Runs `body` with the URL of a site on its own loop. The path `/hang` never responds, and `/login` sets a cookie.
/// `arrivals` yields the path of each request.
private func withSite(_ body: (_ url: String, _ arrivals: AsyncStream<String>) async throws -> Void) async throws {
  let loop = try EventLoop.start(name: "site")
  let (arrivals, continuation) = AsyncStream<String>.makeStream()
  let (site, url) = try await loop.spawn {
    let site = try Website(loop) { _, exchange in
      let path = exchange.request.path
      continuation.yield(path)
      guard path != "/hang" else { return }
      let cookie = Array((exchange.request.headers["cookie"] ?? "none").utf8)
      exchange.respond(status: 200, headers: path == "/login" ? ["Set-Cookie": "user=ann"] : [:], body: cookie)
    }
    return (site, site.url(""))
  }.value
  defer {
    loop.execute { site.close() }
    loop.stop()
  }
  try await body(url, arrivals)
}

/// Logs in once for all its callers, as a program's token cache does.
private actor Login {
  private var task: Task<Session, any Error>?

  func session(_ context: TaskContext, _ url: String) async throws -> Session {
    if let task { return try await task.value }
    let task = Task {
      let session = context.session(Session.Options(baseURL: url))
      try await session.post("/login").checked()
      return session
    }
    self.task = task
    return try await task.value
  }

  /// Suspends and resumes on the thread of whichever loop is running this actor.
  func poll(_ session: Session, _ context: TaskContext) async throws -> String {
    try await context.sleep(.zero)
    let children = [context.spawn { _ in 1 }, context.spawn { _ in 2 }]
    for try await child in context.joinAsCompleted(children) { _ = try child.value }
    try await context.withTimeout(.seconds(60)) { _ in }
    return try await session.get("/").text
  }
}

@Suite("The library's calls from any task", .timeLimit(.minutes(2)))
struct AnyTaskTests {
  @Test("a session works in an unstructured task, on the main actor and in a stream")
  func requests() async throws {
    try await withSite { url, _ in
      let texts = try await TaskContext.run { context in
        let session = context.session(Session.Options(baseURL: url))
        _ = try await Task { try await session.post("/login", json: ["user": "ann"]) }.value
        var texts = [try await Task { @MainActor in try await session.get("/").text }.value]
        let pages = AsyncThrowingStream<String, any Error> { pages in
          Task {
            do { for _ in 1...2 { pages.yield(try await session.get("/").text) } } catch {
              pages.finish(throwing: error)
            }
            pages.finish()
          }
        }
        for try await page in pages { texts.append(page) }
        return texts
      }
      #expect(texts == ["user=ann", "user=ann", "user=ann"])
    }
  }

  @Test("tasks on several loops share an actor and the session of an attempt that has ended")
  func sharedSession() async throws {
    try await withSite { url, _ in
      let login = Login()
      var types = TaskTypes()
      types.register("read", repeatable: true, summary: "reads") { (_: AnyJSON, context) in
        let session = try await login.session(context, url)
        // The session of each task's own loop is used too, since its requests start without a thread switch.
        _ = try await login.poll(context.session(Session.Options(baseURL: url)), context)
        return try await login.poll(session, context)
      }
      try await withPool(loops: 3, capacity: 300, types: types) { pool in
        #expect(try await pool.run(#"{"task":"read"}"#).value?.string == "user=ann")
        for record in try (1...300).map({ _ in try pool.add(#"{"task":"read"}"#) }) {
          #expect(try await pool.end(of: record).value?.string == "user=ann")
        }
      }
    }
  }

  @Test("tasks on the loop call it directly, with or without its isolation, and an actor does not")
  func pinning() async throws {
    actor Other { func isPinned(to loop: EventLoop) -> Bool { loop.isPinned() } }
    @Sendable @concurrent func nonisolatedIsPinned(to loop: EventLoop) async -> Bool { loop.isPinned() }
    try await TaskContext.run { context in
      let loop = context.runner.loop
      async let child = loop.isPinned()
      #expect(loop.isPinned())
      let isChildPinned = await child
      #expect(await [isChildPinned, nonisolatedIsPinned(to: loop)] == [true, true])
      let detached = try await offLoop { loop.isPinned() }
      #expect(await [Other().isPinned(to: loop), detached] == [false, false])
    }
  }

  @Test("threads change a session's options and cookies while it sends requests")
  func synchronousMembers() async throws {
    try await withSite { url, _ in
      let names = try await TaskContext.run { context in
        let session = context.session(Session.Options(baseURL: url))
        try await offLoop {
          try await withThrowingDiscardingTaskGroup { group in
            for number in 1...20 {
              group.addTask {
                session.options.headers["X-Number"] = "\(number)"
                try session.setCookies([Cookie("c\(number)", "1", domain: "127.0.0.1")])
                #expect(try await session.get("/login").text.contains("c\(number)=1"))
              }
            }
          }
        }
        let names = try await offLoop { session.cookies.map(\.name) }
        try await offLoop { session.removeCookies() }
        #expect(session.cookies.isEmpty && session.options.headers.count == 1)
        return names
      }
      #expect(Set(names) == Set((1...20).map { "c\($0)" } + ["user"]))
    }
  }

  @Test("spawning, the joins, retries, sleeps and timeouts work off the loop")
  func context() async throws {
    let result = try await outcome { context in
      try await offLoop {
        let slow = context.spawn { context -> Int in
          try await context.sleep(.seconds(3600))
          return 0
        }
        let failing = context.spawn { _ -> Int in throw TaskFailure(.assertion, "no") }
        let quick = context.spawn { _ in 7 }
        #expect(try await context.join([quick, quick]) == [7, 7])
        #expect(try await context.joinFirst([slow, quick]).index == 1)
        #expect(try await context.joinFirstSuccess([slow, failing, quick]).index == 2)
        #expect(try await context.spawn("echo", [3]).value.text == "[3]")
        let expired = await #expect(throws: TaskFailure.self) {
          try await context.withTimeout(.milliseconds(1)) { try await $0.sleep(.seconds(3600)) }
        }
        #expect(expired?.code == .timeout)
        #expect(context.timeLeft > .zero && context.timeLeft <= .seconds(60))
        #expect(
          try await context.withTimeout(.seconds(30)) { inner in try await offLoop { inner.timeLeft } } < .seconds(30))
        context.log("a line from another thread")
        return try await context.retry(Retry(tries: 3, delay: .milliseconds(1))) { number in
          guard number == 3 else { throw TaskFailure(.connect, "not yet") }
          return number
        }
      }
    }
    #expect(result.value?.int == 3, "\(result)")
  }

  @Test("cancelling the caller ends each kind of wait")
  func cancellation() async throws {
    try await withSite { url, arrivals in
      try await TaskContext.run { context in
        let session = context.session()
        let child = context.spawn { try await $0.sleep(.seconds(3600)) }
        let waits: [@Sendable () async throws -> Void] = [
          { _ = try await session.get(url + "/hang") },
          { try await context.sleep(.seconds(3600)) },
          { try await child.value },
          { _ = try await context.join([child]) },
          { _ = try await context.joinFirst([child]) },
          { _ = try await context.joinFirstSuccess([child]) },
          { try await context.withTimeout(.seconds(3600)) { try await $0.sleep(.seconds(3600)) } },
          { try await context.retry(Retry(tries: 2, delay: .seconds(3600))) { throw TaskFailure(.connect, "no") } },
        ]
        let callers = waits.map { wait in Task.detached { try await wait() } }
        for await _ in arrivals { break }
        for caller in callers {
          caller.cancel()
          await #expect(throws: CancellationError.self) { try await caller.value }
        }
      }
    }
  }

  @Test("a caller that is already cancelled sends nothing")
  func cancelledBefore() async throws {
    try await withSite { url, arrivals in
      let session = try await TaskContext.run { $0.session(Session.Options(baseURL: url)) }
      await #expect(throws: CancellationError.self) {
        try await offLoop {
          withUnsafeCurrentTask { $0?.cancel() }
          _ = try await session.post("/order")
        }
      }
      _ = try await session.get("/next")
      #expect(await arrivals.first { _ in true } == "/next")
    }
  }

  @Test("a session outlives `TaskContext.run`, and then keeps no connection open")
  func afterRun() async throws {
    try await withSite { url, _ in
      let (session, runner) = try await TaskContext.run { context in
        let session = context.session(Session.Options(baseURL: url))
        _ = try await session.get("/login")
        return (session, context.runner)
      }
      for _ in 1...2 { #expect(try await session.get("/").text == "user=ann") }
      #expect(await runner.loop.spawn { runner.clientStatistics.openConnections }.value == 0)
    }
  }

  @Test("when the node stops, calls from other threads end instead of waiting for its loop")
  func afterNode() async throws {
    try await withSite { url, arrivals in
      let escaped = Lock<(context: TaskContext, request: Task<Response, any Error>)?>(nil)
      _ = try await outcome { context in
        let request = Task.detached { try await context.session().get(url + "/hang") }
        escaped.withLock { $0 = (context, request) }
        for await _ in arrivals { break }
        return 0
      }
      let (context, request) = try #require(escaped.withLock { $0 })
      await #expect(throws: CancellationError.self) { try await request.value }
      let refused = await #expect(throws: TaskFailure.self) { try await context.session().get(url) }
      #expect(refused?.code == .rejected)
      await #expect(throws: TaskFailure.self) { try await context.spawn { _ in 1 }.value }
    }
  }

  @Test(
    "an attempt that fails during one of its writes has had an effect, but not during a read", arguments: [true, false])
  func writeUnderWay(isWrite: Bool) async throws {
    try await withSite { url, arrivals in
      let result = try await outcome { context -> Int in
        let session = context.session()
        Task { try await session.request(isWrite ? "POST" : "GET", url + "/hang") }
        for await _ in arrivals { break }
        throw TaskFailure(.connect, "another host is down")
      }
      #expect(result.failure?.code == .connect && result.failure?.mayHaveTakenEffect == isWrite)
    }
  }

  @Test("threads add tasks to one attempt, and an addition after its end is an error")
  func additions() async throws {
    let loop = try EventLoop.start(name: "additions")
    defer { loop.stop() }
    let runner = LoopRunner(loop: loop, types: .builtIn, log: .silent)
    let context = TaskContext(TaskRun(TaskRun.Shared(runner: runner, attempt: 1, batch: .standalone())))
    try await withThrowingDiscardingTaskGroup { group in
      for _ in 1...8 { group.addTask { for number in 1...200 { try context.add("echo", number, once: "\(number)") } } }
    }
    #expect(context.run.shared.closeAdditions()?.additions?.children.count == 200)
    #expect(throws: AdditionBuffer.attemptHasEnded) { try context.add("echo", 0) }
  }

  @Test("an attempt's clock postpones a deadline while it is stopped, and an absent deadline stays absent")
  func clock() {
    func second(_ count: Int) -> Instant { .zero + .seconds(count) }
    let clock = AttemptClock()
    func deadline(at now: Int) -> Instant { clock.time(of: clock.timeout, at: second(now)) }
    clock.setStopped(true, at: second(1))
    #expect(deadline(at: 2) == .distantFuture)
    clock.startTimeout(.seconds(10), at: second(3))
    #expect(deadline(at: 5) == second(15))
    clock.setStopped(false, at: second(6))
    #expect(deadline(at: 9) == second(16))
    clock.setStopped(true, at: second(20))
    #expect(deadline(at: 30) == second(26))
  }

  @Test("a session still works when its attempt has ended and its coordinator renews no leases")
  func abandonedGate() async throws {
    try await withSite { url, _ in
      let status = try await StandaloneRunner.run(types: .builtIn) { runner in
        let gate = SharedGate(on: runner.loop)
        let task = try CheckedTask(
          JSONValue.parse(#"{"task":"echo","key":"@host","limit":{"concurrency":1}}"#), types: .builtIn)
        let policy = ShardPolicy(gate: gate)
        let pass = TaskPass(task, policy, group: 0, index: 0, order: 0, on: runner.loop)
        pass.leave()
        return try await Session(.init(runner: runner, attempt: 1, pass: pass), Session.Options()).get(url).status
      }
      #expect(status == 200)
    }
  }

  @Test("a call whose child ignores cancellation still ends when the node stops")
  func stubbornChild() async throws {
    let loop = try EventLoop.start(name: "stopping")
    let runner = LoopRunner(loop: loop, types: .builtIn, log: .silent)
    let context = TaskContext(TaskRun(TaskRun.Shared(runner: runner, attempt: 1)))
    let (starts, started) = AsyncStream<Void>.makeStream()
    let (releases, release) = AsyncStream<Void>.makeStream()
    let slowCall = Task { for await _ in releases {} }
    defer { release.finish() }
    let caller = Task {
      try await context.withTimeout(.seconds(3600)) { _ in
        started.yield()
        await slowCall.value
      }
    }
    for await _ in starts { break }
    runner.close()
    loop.stop()
    await #expect(throws: CancellationError.self) { try await caller.value }
  }
}
