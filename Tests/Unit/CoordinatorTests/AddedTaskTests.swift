import Batch
import HTTP
import JSON
import Messages
import Testing

@testable import Coordinator
@testable import Journals

/// Tests, through the API, child tasks that results add to a batch, and deduplication by `once` keys.
@Suite(.timeLimit(.minutes(2))) struct AddedTaskTests {
  /// A child task that copies its parent, with `name` as its ID, its arguments and its `once` key.
  private static func again(_ name: String) -> ChildTask {
    let changes = JSONValue.object {
      $0.member("id", name)
      $0.member("args", name)
    }
    return ChildTask(.parentPatch(changes), once: OnceKey(name.utf8))
  }

  /// A fake node script for a crawl. Each task's result adds the children that `links` lists for the task's `args`.
  /// Tasks whose `args` are in `failing` fail.
  private static func site(_ links: [String: [ChildTask]], failing: Set<String> = []) -> (FakeShard) -> Void {
    { shard in
      for task in shard.tasks {
        guard let index = task["index"]?.int, let name = task["args"]?.string else { continue }
        let additions = TaskAdditions(
          children: links[name] ?? [], skipped: [.init(reason: "robots", keys: [OnceKey("private".utf8)])])
        let add = JSONValue.writing { additions.write(into: &$0) }.text
        let outcome =
          failing.contains(name)
          ? #""status":"error","error":{"code":"assertion","message":"no","retryable":false}"#
          : #""status":"ok","value":1"#
        shard.write(#"{"index":\#(index),\#(outcome),"started_ms":0,"duration_ms":1,"add":\#(add)}"#)
      }
      shard.end()
    }
  }

  private static func ids(_ coordinator: TestCoordinator, _ path: String) async throws -> [String] {
    try await coordinator.get("\(path)/results").lines.compactMap { $0["id"]?.string }.sorted()
  }

  private static let start = #"[{"task":"echo","id":"a","args":"a","once":"a","meta":7}]"#
  private static let links = ["a": ["b", "c"], "b": ["a", "c", "d"], "c": ["b"], "d": ["a", "c", "e"]]
    .mapValues { $0.map(again) }

  @Test("a closed batch runs each task that its results add once, and keeps its counts across a restart")
  func crawl() async throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    let path = try await TestCoordinator.run(in: directory.path) { coordinator in
      let node = try coordinator.node("n1", Self.site(Self.links))
      let path = try await coordinator.submit(Self.start)
      _ = try await coordinator.done(path)
      #expect(node.shards.flatMap(\.tasks).allSatisfy { $0["once"] == nil })
      return path
    }
    try await TestCoordinator.run(in: directory.path) { coordinator in
      let document = try await coordinator.get(path).json
      #expect(document["ok"]?.int == 5 && document["added"]?.int == 4, "\(document)")
      #expect(document["skipped"]?.text == #"{"robots":1}"#)
      #expect(try await Self.ids(coordinator, path) == ["a", "b", "c", "d", "e"])
      #expect(try await coordinator.get("\(path)/results").lines.allSatisfy { $0["meta"]?.int == 7 })
    }
  }

  @Test("a failed task adds no children, and its retry adds only tasks that the original batch lacks")
  func retry() async throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    let path = try await TestCoordinator.run(in: directory.path) { coordinator in
      try coordinator.node("n1", Self.site(Self.links, failing: ["d"]))
      let path = try await coordinator.submit(Self.start)
      _ = try await coordinator.done(path)
      #expect(try await Self.ids(coordinator, path) == ["a", "b", "c", "d"])
      return path
    }
    let again = try await TestCoordinator.run(in: directory.path) { coordinator in
      try #require(try await coordinator.send("POST", "\(path)/retry").headers["Location"])
    }
    try await TestCoordinator.run(in: directory.path) { coordinator in
      try coordinator.node("n1", Self.site(Self.links))
      _ = try await coordinator.done(again)
      #expect(try await Self.ids(coordinator, again) == ["d", "e"])
    }
  }

  @Test("an invalid child task gets its own error result, and its siblings still run")
  func invalid() async throws {
    try await TestCoordinator.run { coordinator in
      let bad = ChildTask(.task(try JSONValue.parse(#"{"id":"bad","atempts":2}"#)))
      try coordinator.node("n1", Self.site(["a": [bad, Self.again("b")]]))
      let path = try await coordinator.submit(Self.start)
      #expect(try await coordinator.done(path)["ok"]?.int == 2)
      let line = try #require(try await coordinator.get("\(path)/results?status=error").lines.first)
      #expect(line["id"]?.string == "bad" && line["error"]?["code"]?.string == "bad_arguments")
      #expect(line["error"]?["message"]?.string?.contains("did you mean attempts") == true)
    }
  }

  @Test("submitted tasks are deduplicated across requests and restarts, and the response has their first index")
  func submitted() async throws {
    let directory = TemporaryDirectory()
    defer { directory.remove() }
    @Sendable func tasks(_ names: String...) -> String {
      "[" + names.map { #"{"task":"echo","id":"\#($0)","once":"\#($0)"}"# }.joined(separator: ",") + "]"
    }
    @Sendable func add(_ coordinator: TestCoordinator, _ path: String) async throws -> [Int?] {
      let response = try await coordinator.send(
        "POST", "\(path)/tasks", body: tasks("b", "c", "c", "d"), headers: ["Idempotency-Key": "k"])
      let document = try response.json
      return [response.status] + ["first_index", "duplicates", "total"].map { document[$0]?.int }
    }
    let path = try await TestCoordinator.run(in: directory.path) { coordinator in
      try await coordinator.submit(tasks("a", "b", #"\u0061"#), query: "?open=true")
    }
    try await TestCoordinator.run(in: directory.path) { coordinator in
      let response = try await add(coordinator, path)
      #expect(response == [202, 2, 2, 4])
    }
    try await TestCoordinator.run(in: directory.path) { coordinator in
      #expect(try await add(coordinator, path) == [200, 2, 2, 4])
      try coordinator.node("n1")
      #expect(try await coordinator.send("POST", "\(path)/close").status == 200)
      _ = try await coordinator.done(path)
      #expect(try await Self.ids(coordinator, path) == ["a", "b", "c", "d"])
    }
  }

  @Test("once is rejected in the defaults, because it would drop all tasks but one")
  func defaults() async throws {
    try await TestCoordinator.run { coordinator in
      let body = #"{"defaults":{"once":"x"},"tasks":[{"task":"echo"},{"task":"echo"}]}"#
      let response = try await coordinator.send("POST", "/batches", body: body)
      #expect(response.status == 400 && response.text.contains("give each task its own"))
    }
  }
}
