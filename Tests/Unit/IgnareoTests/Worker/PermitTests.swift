import Clockwork
import JSON
import Loop
import Messages
import Testing

@testable import Ignareo

/// A `PermitTable` with its own rate limiter, and the replies that the table has written. A worker process asks for a
/// permit before it sends a request, so that the node can enforce per-host limits.
///
/// Guarded by: the loop's thread.
private final class PermitBench: @unchecked Sendable {
  let loop: EventLoop
  var context: GateContext
  private(set) var replies: [Int: PermitReply] = [:]
  /// The number of pending permits, as reported to the tasks that own them.
  private(set) var waits = 0
  private(set) lazy var table = PermitTable(on: loop, capacity: 4, noticeDelay: .milliseconds(10)) { [unowned self] in
    replies[$0] = $1
  }

  private init(_ loop: EventLoop) {
    self.loop = loop
    context = .standalone(on: loop)
  }

  static func run(_ body: @escaping @Sendable (PermitBench) async throws -> Void) async throws {
    let loop = try EventLoop.start(name: "permit-test")
    defer { loop.stop() }
    try await loop.spawn { try await body(PermitBench(loop)) }.value
  }

  /// Passes a worker's message to the table. Task 9 is treated as a task that has already ended.
  func send(_ line: String) throws {
    let json = try JSONValue.parse(Array(line.utf8))
    let message = try #require(PermitMessage(json, now: WallClock.now))
    table.handle(message) { task in
      task == 9 ? nil : PermitTable.Owner(task: task, batch: "b", context: context) { [self] in waits += $0 ? 1 : -1 }
    }
  }

  func ask(_ permit: Int, task: Int = 1, host: String = "a.example", limit: String = #"{"concurrency":1}"#) throws {
    try send(#"{"permit":\#(permit),"id":"\#(task)","host":"\#(host)","limit":\#(limit)}"#)
  }

  @discardableResult
  func reply(to permit: Int) async throws -> PermitReply? {
    try await eventually(loop, "a reply to \(permit)") { replies[permit] != nil }
    return replies.removeValue(forKey: permit)
  }
}

@Suite("Rate limit permits for a worker's requests", .timeLimit(.minutes(2))) struct PermitTests {
  @Test("reporting an outcome passes the slot to the next request in FIFO order, and other hosts do not wait")
  func order() async throws {
    try await PermitBench.run { bench in
      try bench.ask(1)
      try bench.ask(2, task: 7, host: "A.example.")
      try bench.ask(3, task: 2)
      try bench.ask(4, host: "b.example")
      #expect(try await bench.reply(to: 1) == .granted(expires: nil))
      try await bench.reply(to: 4)
      #expect(bench.replies.isEmpty && bench.waits == 2)
      try bench.send(#"{"outcome":1,"response":{"status":200}}"#)
      try await bench.reply(to: 2)
      #expect(bench.replies.isEmpty && bench.waits == 1)
    }
  }

  @Test("the end of a task frees its slot, and refuses its waiting requests")
  func release() async throws {
    try await PermitBench.run { bench in
      for permit in 1...3 { try bench.ask(permit, task: permit == 3 ? 2 : 1) }
      try await bench.reply(to: 1)
      bench.table.release(task: 1)
      #expect(try await bench.reply(to: 2) == .taskEnded)
      #expect(try await bench.reply(to: 3) == .granted(expires: nil))
      try bench.send(#"{"outcome":1}"#)
      try bench.ask(4, task: 9)
      #expect(bench.replies == [4: .taskEnded] && bench.waits == 0)
    }
  }

  @Test("a permit under a rate limit expires, and requesting it again counts against the rate again")
  func expiry() async throws {
    try await PermitBench.run { bench in
      try bench.ask(1, limit: #"{"rate_per_s":0.001}"#)
      guard case .granted(.some) = try await bench.reply(to: 1) else { throw CancellationError() }
      try bench.ask(1)
      #expect(bench.replies.isEmpty && bench.waits == 1)
    }
  }

  @Test("Retry-After pauses the host, also for requests without a limit")
  func pause() async throws {
    try await PermitBench.run { bench in
      try bench.ask(1, limit: "null")
      try await bench.reply(to: 1)
      try bench.send(#"{"outcome":1,"response":{"status":429,"headers":{"Retry-After":"600"}}}"#)
      try bench.ask(2, limit: "null")
      try bench.ask(3, host: "b.example", limit: "null")
      #expect(bench.replies == [3: .granted(expires: nil)])
    }
  }

  @Test(
    "a request that asks for a notice gets one if the host throttles it, but not if its own limit delays it",
    arguments: [
      (#"{"status":429,"headers":{"Retry-After":"600"}}"#, "retry_after"),
      (#"{"status":200,"headers":{"RateLimit-Remaining":"0","RateLimit-Reset":"600"}}"#, "quota"),
    ])
  func notice(response: String, cause: String) async throws {
    try await PermitBench.run { bench in
      try bench.ask(1, limit: #"{"auto":true}"#)
      try bench.ask(2, host: "b.example")
      try await bench.reply(to: 1)
      try await bench.reply(to: 2)
      try bench.send(#"{"outcome":1,"response":\#(response)}"#)
      try bench.ask(3, limit: #"{"auto":true}"#)
      try bench.send(#"{"permit":4,"host":"b.example","limit":{"concurrency":1},"notice":true}"#)
      try bench.send(#"{"permit":5,"host":"a.example","limit":{"auto":true},"notice":true}"#)
      let notice = try JSONValue.parse(try #require(await bench.reply(to: 5)).line(for: 5))
      #expect(notice["held"]?.string == cause && (400...601).contains(notice["remaining_s"]?.int ?? 0))
      #expect(bench.replies.isEmpty && bench.waits == 3)
    }
  }

  @Test("a request that cannot be granted is refused with the reason")
  func refusals() async throws {
    try await PermitBench.run { bench in
      func reason(_ permit: Int) -> String {
        String(decoding: bench.replies[permit]?.line(for: 0) ?? [], as: UTF8.self)
      }
      for permit in 1...5 { try bench.ask(permit) }
      try bench.ask(6, limit: #"{"rate":1}"#)
      try bench.send(#"{"permit":7,"id":"1"}"#)
      #expect(reason(5).contains("4 permits") && reason(6).contains("rate_per_s"))
      #expect(bench.replies[7] == .batch("b"))
    }
  }

  @Test("a request is subject to both its own limit and the host limit of its task")
  func limits() async throws {
    try await PermitBench.run { bench in
      let host = TaskKey(host: "a.example")
      let own = TaskLimit(ratePerSecond: 9, concurrency: 2, isAuto: true)
      func limit(key: String) -> TaskLimit {
        let task = TaskPolicy(key: key, host: host, limit: TaskLimit(ratePerSecond: 5, concurrency: 3), priority: 0)
        return bench.context.policy.limit(of: task, at: host, within: own)
      }
      #expect(limit(key: "@host") == TaskLimit(ratePerSecond: 5, concurrency: 2, isAuto: true))
      #expect(limit(key: "ann") == own)
    }
  }

  @Test("a process that requests permits but never reads the replies is terminated")
  func unreadReplies() async throws {
    let program = """
      next(tasks())
      while True: print('{"permit":1}')
      """
    try await withWorker(program) { bench async throws in
      #expect(try await bench.run("{}").failure?.message.contains("without reading the replies") == true)
    }
  }
}
