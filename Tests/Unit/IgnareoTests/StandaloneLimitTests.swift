import Clockwork
import Loop
import Net
import Testing

@testable import Ignareo

/// Sends `count` requests at once under the limit, the last as an `http` task. Returns their arrival times, and the
/// most that the site had at a time. The site responds after 5 ms.
private func send(_ count: Int, limit: String) async throws -> (arrivals: [Instant], peak: Int) {
  let seen = Lock((arrivals: [Instant](), open: 0, peak: 0))
  try await TaskContext.run(limit: limit) { context in
    let loop = context.runner.loop
    let site = try Website(loop) { _, exchange in
      seen.withLock {
        $0.arrivals.append(MonotonicClock.now)
        $0.open += 1
        $0.peak = max($0.peak, $0.open)
      }
      loop.schedule(after: .milliseconds(5)) {
        seen.withLock { $0.open -= 1 }
        exchange.respond(status: 200)
      }
    }
    defer { site.close() }
    let url = site.url()
    let requests = (1..<count).map { _ in context.spawn { try await $0.session().get(url).checked() } }
    _ = try await context.spawn("http", ["url": url]).value
    _ = try await context.join(requests)
  }
  return seen.withLock { ($0.arrivals, $0.peak) }
}

@Suite("A limit without a node", .timeLimit(.minutes(2)))
struct StandaloneLimitTests {
  @Test("a number bounds the concurrent requests of all sessions to a host")
  func concurrency() async throws {
    let (arrivals, peak) = try await send(30, limit: "2")
    #expect(arrivals.count == 30 && peak <= 2)
  }

  @Test("a rate spreads the requests", arguments: ["20/s", "auto,20/s"])
  func rate(limit: String) async throws {
    let start = MonotonicClock.now
    let arrivals = try await send(6, limit: limit).arrivals
    try #require(arrivals.count == 6)
    // Five intervals of 50 ms, less the tolerance of the pace, which is half an interval.
    #expect(arrivals[5] - start >= .milliseconds(225))
  }

  @Test("each host has its own limit, and a request that waits for it can be cancelled")
  func hosts() async throws {
    try await TaskContext.run(limit: "1/h") { context async throws in
      let site = try Website(context.runner.loop) { _, exchange in exchange.respond(status: 200) }
      defer { site.close() }
      let session = context.session()
      let url = site.url()
      _ = try await session.get(url)
      let second = context.spawn { _ in try await session.get(url) }
      _ = try await session.get(url.replacing("127.0.0.1", with: "localhost"))
      second.cancel()
      await #expect(throws: CancellationError.self) { try await second.value }
      #expect(site.requests.count == 2)
    }
  }

  @Test("an invalid limit is refused before the operation starts", arguments: ["fast", "0", "1e9/s", ""])
  func invalid(limit: String) async {
    let failure = await #expect(throws: TaskFailure.self) {
      try await TaskContext.run(limit: limit) { _ in _ = Issue.record("the operation has started") }
    }
    #expect(failure?.code == .badArguments && failure?.message.contains("/s") == true)
  }
}
