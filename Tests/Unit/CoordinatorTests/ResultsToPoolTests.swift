import HTTP
import JSON
import Testing

@testable import Coordinator

/// Tests `results_to`, which adds one batch's results to a pool: a named list of items from which another batch creates
/// its tasks.
@Suite(.timeLimit(.minutes(2))) struct ResultsToPoolTests {
  private static func feed(
    _ coordinator: TestCoordinator, _ tasks: some Sequence<Int>, to pool: String
  ) async throws -> String {
    let list = tasks.map { #"{"task":"echo","args":{"n":\#($0)}}"# }.joined(separator: ",")
    let response = try await coordinator.send(
      "POST", "/batches", body: #"{"tasks":[\#(list)],"results_to":"\#(pool)"}"#)
    #expect(response.status == 202, "\(response.text)")
    return try #require(response.headers["Location"])
  }

  @Test("each successful result's value is added to the pool once, and the pool closes when the batch ends")
  func life() async throws {
    try await TestCoordinator.run { coordinator in
      try coordinator.node("n1") { shard in
        for task in shard.tasks {
          if task["args"]?["n"]?.int == 7 {
            shard.fail(task, #"{"code":"assertion","message":"no","effect":true}"#)
          } else {
            shard.complete(task)
          }
        }
        shard.end()
      }
      let second = try await PoolTests.take(coordinator, ["found"], args: #"{"again":"{{found.n}}"}"#)
      let first = try await Self.feed(coordinator, 0..<2_000, to: "found")
      #expect(try await coordinator.get(first).json["results_to"]?.string == "found")
      #expect(try await coordinator.done(first)["error"]?.int == 1)
      let done = try await coordinator.done(second)
      #expect(done["ok"]?.int == 1_999 && done["total"]?.int == 1_999, "\(done)")
      let numbers = try await PoolTests.values(coordinator, second).compactMap { $0["again"]?.int }
      #expect(numbers.sorted() == (0..<2_000).filter { $0 != 7 })
      let pool = try await PoolTests.pool(coordinator, "found")
      #expect(pool["state"]?.string == "closed" && pool["items"]?.int == 1_999 && pool["results_of"] == nil, "\(pool)")
    }
  }

  @Test("after a restart, only the results that were not yet delivered are added to the pool")
  func restart() async throws {
    try await RestartTests.run(
      { coordinator, _ in
        let left = Countdown(10)
        try coordinator.node("n1", capacity: 20) { shard in
          shard.begin()
          for task in shard.tasks where left.take() { shard.complete(task) }
        }
        let path = try await Self.feed(coordinator, 0..<30, to: "found")
        _ = try await coordinator.wait(for: "/pools/found") { $0["items"]?.int == 10 }
        return path
      },
      { coordinator, path in
        let before = try await PoolTests.pool(coordinator, "found")
        #expect(before["items"]?.int == 10 && before["results_of"]?.elements?.count == 1, "\(before)")
        try coordinator.node("n2")
        #expect(try await coordinator.done(path)["ok"]?.int == 30)
        let pool = try await PoolTests.pool(coordinator, "found")
        #expect(pool["items"]?.int == 30 && pool["state"]?.string == "closed", "\(pool)")
        return path
      },
      { coordinator, path in
        let last = try await PoolTests.take(coordinator, ["found"], args: #""{{found.n}}""#)
        try coordinator.node("n3")
        #expect(try await coordinator.done(last)["ok"]?.int == 30)
        let numbers = try await PoolTests.values(coordinator, last).compactMap(\.int)
        #expect(numbers.sorted() == Array(0..<30))
        return path
      })
  }

  @Test("a pool that two batches feed closes when the later one ends, and clients cannot close it")
  func two() async throws {
    try await TestCoordinator.run { coordinator in
      let first = try await Self.feed(coordinator, 0..<3, to: "found")
      let second = try await coordinator.send(
        "POST", "/batches?open=true&results_to=found", body: "", type: PoolTests.ndjson)
      let path = try #require(second.headers["Location"])
      try coordinator.node("n1")
      _ = try await coordinator.done(first)
      #expect(try await PoolTests.pool(coordinator, "found")["state"]?.string == "open")
      let refused = try await coordinator.send("POST", "/pools/found/close")
      #expect(refused.status == 409 && refused.text.contains("cancel that batch"), "\(refused.text)")
      #expect(try await coordinator.send("DELETE", "/pools/found").status == 409)
      #expect(try await coordinator.send("DELETE", path).status == 200)
      _ = try await coordinator.done(path)
      let pool = try await PoolTests.pool(coordinator, "found")
      #expect(pool["state"]?.string == "closed" && pool["items"]?.int == 3, "\(pool)")
      let late = try await coordinator.send(
        "POST", "/batches?results_to=found", body: #"{"task":"echo"}"#, type: PoolTests.ndjson)
      #expect(late.status == 409 && late.text.contains("pool_closed"), "\(late.text)")
    }
  }

  @Test("a pool that received no successful result can be fed again, also by a retry of the batch")
  func emptyDay() async throws {
    try await RestartTests.run(
      { coordinator, _ in
        try coordinator.node("n1") { shard in
          for task in shard.tasks { shard.fail(task, #"{"code":"assertion","message":"no","effect":true}"#) }
          shard.end()
        }
        let first = try await Self.feed(coordinator, 0..<2, to: "day")
        #expect(try await coordinator.done(first)["error"]?.int == 2)
        let second = try await PoolTests.take(coordinator, ["day"], args: #""{{day.n}}""#)
        #expect(try await coordinator.done(second)["total"]?.int == 0)
        return first
      },
      { coordinator, first in
        try coordinator.node("n2")
        let second = try await PoolTests.take(coordinator, ["day"], args: #""{{day.n}}""#)
        let again = try await coordinator.send("POST", "\(first)/retry")
        #expect(try again.json["results_to"]?.string == "day", "\(again.text)")
        #expect(try await coordinator.done(second)["ok"]?.int == 2)
        _ = try await coordinator.done(Self.feed(coordinator, 0..<3, to: "day"))
        return first
      })
  }

  @Test("a batch that would feed itself, directly or through other batches, is refused, and so is an invalid pool name")
  func cycles() async throws {
    try await TestCoordinator.run { coordinator in
      func submit(_ take: String, _ to: String) async throws -> TestCoordinator.Response {
        try await coordinator.send(
          "POST", "/batches", body: #"{"template":{"task":"echo"},"take":["\#(take)"],"results_to":"\#(to)"}"#)
      }
      #expect(try await submit("a", "a").text.contains("never_ends"))
      #expect(try await submit("a", "b").status == 202)
      #expect(try await submit("b", "c").status == 202)
      let cycle = try await submit("c", "a")
      #expect(cycle.status == 409 && cycle.text.contains("never_ends"), "\(cycle.text)")
      #expect(try await submit("c", "d").status == 202)
      #expect(try await submit("c", "not a name").status == 400)
    }
  }
}
