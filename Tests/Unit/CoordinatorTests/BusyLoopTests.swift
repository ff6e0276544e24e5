import HTTP
import JSON
import Testing

@testable import Coordinator

/// Thousands of tasks or results are parsed and written off the event loop, with no visible change in behavior.
@Suite(.timeLimit(.minutes(2))) struct BusyLoopTests {
  private static let count = 6_000

  private static func lines(_ count: Int = count, wrongAt wrong: Int? = nil) -> String {
    (1...count).map { $0 == wrong ? #"{"tusk":"echo"}"# : #"{"task":"echo","args":\#($0)}"# }.joined(separator: "\n")
  }

  private static func post(
    _ coordinator: TestCoordinator, _ lines: String, key: String? = nil
  ) async throws -> TestCoordinator.Response {
    try await coordinator.send(
      "POST", "/batches", body: lines, type: "application/x-ndjson",
      headers: key.map { ["Idempotency-Key": $0] } ?? [:])
  }

  @Test("thousands of results that arrive at once are numbered consecutively, and each appears once")
  func results() async throws {
    try await TestCoordinator.run { coordinator in
      try coordinator.node("n1", capacity: 10_000)
      let path = try #require(try await Self.post(coordinator, Self.lines()).headers["Location"])
      #expect(try await coordinator.done(path)["ok"]?.int == Self.count)
      let found = try await coordinator.get("\(path)/results").lines
      #expect(found.compactMap { $0["seq"]?.int } == Array(1...Self.count))
      #expect(found.compactMap { $0["index"]?.int }.sorted() == Array(0..<Self.count))
      #expect(found.allSatisfy { $0["value"] != nil && $0["node"]?.string == "n1" })
    }
  }

  @Test("a long NDJSON submission reports errors by line, and resubmitting with the same key returns the same batch")
  func submission() async throws {
    try await TestCoordinator.run { coordinator in
      let bad = try await Self.post(coordinator, Self.lines(wrongAt: 5_432), key: "k")
      #expect(bad.status == 400)
      #expect(try bad.json["errors"]?.elements?.compactMap { $0["line"]?.int } == [5_432])
      let first = try await Self.post(coordinator, Self.lines(), key: "k")
      let again = try await Self.post(coordinator, Self.lines(), key: "k")
      #expect(first.status == 202 && again.status == 200)
      #expect(try first.json["total"]?.int == Self.count && again.json["id"] == first.json["id"])
      #expect(try await Self.post(coordinator, Self.lines(Self.count - 1), key: "k").status == 422)
    }
  }
}
