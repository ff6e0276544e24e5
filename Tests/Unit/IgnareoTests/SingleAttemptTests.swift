import Loop
import Testing

@testable import Ignareo

private let visit = TaskDefinition<Int, String>("visit", repeatable: true, summary: "visits a page")
private let report = TaskDefinition<Void, Void>(
  "report", repeatable: false, summary: "reports", timeout: .milliseconds(5))

@Suite("Testing a task type without a node", .timeLimit(.minutes(2)))
struct SingleAttemptTests {
  @Test("the result has the value, and the tasks that the attempt and its children added")
  func valueAndAdditions() async throws {
    var tasks = TaskTypes.builtIn
    tasks.register(visit) { page, context in
      for _ in 1...2 { try context.add(visit, page + 1, once: "next") }
      try await context.spawn { context in
        var last = NewTask(report)
        last.id = "last"
        last.meta = try AnyJSON(encoding: [1])
        last.key = "k"
        last.nodeTags = ["zone": "eu"]
        last.attempts = 2
        last.isRepeatable = true
        last.priority = -1
        last.timeout = .seconds(2)
        last.delay = .seconds(60)
        try context.add(last)
      }.value
      return "page \(page), attempt \(context.attempt)"
    }
    let result = try await tasks.test(visit, 1)
    #expect(result.value == "page 1, attempt 1")
    try #require(result.added.map(\.type) == ["visit", "report"])
    #expect(try result.added[0].arguments.decode() == 2)
    let last = result.added[1]
    #expect(last.id == "last" && last.meta?.text == "[1]" && last.key == "k" && last.nodeTags == ["zone": "eu"])
    #expect(last.attempts == 2 && last.isRepeatable == true && last.priority == -1)
    #expect(last.timeout == .seconds(2) && last.delay == .seconds(60) && last.arguments.isNull)
  }

  @Test("the timeout applies, and a failure is the one that a node would report")
  func failures() async throws {
    struct SoldOut: Error {}
    var tasks = TaskTypes()
    let unknown = await #expect(throws: TaskFailure.self) { try await tasks.test(report) }
    tasks.register(report) { _, context in try await context.sleep(.seconds(3600)) }
    tasks.register(visit) { _, _ in throw SoldOut() }
    let slow = await #expect(throws: TaskFailure.self) { try await tasks.test(report) }
    let thrown = await #expect(throws: TaskFailure.self) { try await tasks.test(visit, 1) }
    #expect([unknown, slow, thrown].map { $0?.code } == [.unknownTask, .timeout, .internal])
  }

  @Test("cancelling the test cancels the attempt, and waits for its cleanup")
  func cancellation() async throws {
    let (starts, started) = AsyncStream<Void>.makeStream()
    let hasCleanedUp = Lock(false)
    var tasks = TaskTypes()
    tasks.register(visit) { _, context in
      defer { hasCleanedUp.withLock { $0 = true } }
      started.yield()
      try await context.sleep(.seconds(3600))
      return ""
    }
    let test = Task { [tasks] in try await tasks.test(visit, 1) }
    for await _ in starts { break }
    test.cancel()
    await #expect(throws: CancellationError.self) { try await test.value }
    #expect(hasCleanedUp.withLock { $0 })
  }
}
