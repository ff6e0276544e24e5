import HTTP
import JSON
import Loop
import Net
import Testing

@testable import Coordinator

/// Tests how a batch's failures are reported and retried.
@Suite(.timeLimit(.minutes(2))) struct RetryTests {
  /// Runs a batch of six tasks and returns its URL path. The second and fourth tasks time out, and the sixth is
  /// rejected.
  private static func fail(_ coordinator: TestCoordinator) async throws -> String {
    try coordinator.node("n1") { shard in
      for task in shard.tasks {
        switch task["index"]?.int {
        case let index? where index == 1 || index == 3:
          shard.fail(task, #"{"code":"timeout","message":"\#(index) ms are over","retryable":false}"#)
        case 5: shard.fail(task, #"{"code":"rejected","message":"GET http://shop.example/5","retryable":false}"#)
        default: shard.complete(task)
        }
      }
      shard.end()
    }
    let tasks = (0..<6).map { #"{"task":"echo","args":\#($0),"id":"t\#($0)"}"# }.joined(separator: ",")
    let path = try await coordinator.submit("[\(tasks)]", query: "?repeatable=false")
    let done = try await coordinator.done(path)
    #expect(done["error"]?.int == 3, "\(done)")
    return path
  }

  private static func check(_ coordinator: TestCoordinator, _ path: String) async throws {
    let errors = try await coordinator.get("\(path)/errors").json
    let groups = errors["groups"]?.elements ?? []
    #expect(errors["failed"]?.int == 3 && groups.count == 2, "\(errors)")
    #expect(groups.first?["code"]?.string == "timeout" && groups.first?["count"]?.int == 2)
    #expect(groups.first?["examples"]?.elements?.compactMap(\.int).sorted() == [1, 3])
    #expect(groups.last?["host"]?.string == "shop.example" && groups.last?["nodes"]?.elements?.first?.string == "n1")
  }

  @Test("similar failures are reported as one group, also after a restart")
  func errors() async throws {
    try await RestartTests.run(
      { coordinator, _ in
        let path = try await Self.fail(coordinator)
        try await Self.check(coordinator, path)
        return path
      },
      { coordinator, path in
        try await Self.check(coordinator, path)
        return path
      })
  }

  @Test("failed attempts are reported before their task has a result")
  func failing() async throws {
    try await RestartTests.run(
      { coordinator, _ in
        try coordinator.node("n1") { shard in
          for task in shard.tasks {
            shard.fail(task, #"{"code":"connect","message":"GET http://a/","retryable":true}"#)
          }
          shard.end()
        }
        let path = try await coordinator.submit(#"[{"task":"echo","attempts":1000}]"#)
        let batch = try await coordinator.wait(for: path) { $0["failing"] != nil }
        #expect(batch["failing"]?["host"]?.string == "a")
        let errors = try await coordinator.get("\(path)/errors").json
        #expect(errors["failed"]?.int == 0 && errors["failing"]?.elements?.first?["code"]?.string == "connect")
        return path
      }, { _, path in path })
  }

  @Test("a task that its deadline cancelled is retried when the request names that error code, but not by default")
  func deadline() async throws {
    try await RestartTests.run(
      { coordinator, _ in
        let path = try await coordinator.submit(#"[{"task":"echo","deadline_s":0.01}]"#)
        _ = try await coordinator.done(path)
        return path
      },
      { coordinator, path async throws in
        #expect(try await coordinator.send("POST", "\(path)/retry", body: "").status == 409)
        #expect(try await coordinator.send("POST", "\(path)/retry?code=deadline", body: "").status == 202)
        return path
      })
  }

  @Test("a paused batch stays paused after a restart until it is resumed")
  func paused() async throws {
    try await RestartTests.run(
      { coordinator, _ in
        let path = try await coordinator.submit(#"[{"task":"echo"},{"task":"echo"}]"#)
        let response = try await coordinator.send("PATCH", path, body: #"{"paused":true}"#)
        #expect(try response.json["paused"]?.bool == true, "\(response.text)")
        return path
      },
      { coordinator, path in
        try coordinator.node("n1")
        let waiting = try await coordinator.wait(for: path) { $0["waiting_for"]?.string == "paused" }
        #expect(waiting["queued"]?.int == 2 && waiting["paused"]?.bool == true, "\(waiting)")
        #expect(try await coordinator.send("PATCH", path, body: #"{"paused":false}"#).status == 200)
        let done = try await coordinator.done(path)
        #expect(done["ok"]?.int == 2 && done["paused"] == nil)
        return path
      })
  }

  @Test("a retry runs failed tasks in a new batch, optionally filtered by error code or host")
  func retry() async throws {
    try await RestartTests.run(
      { coordinator, _ in try await Self.fail(coordinator) },
      { coordinator, path in
        try coordinator.node("n2")
        let response = try await coordinator.send("POST", "\(path)/retry")
        #expect(response.status == 202, "\(response.text)")
        let old = path.split(separator: "/").last.map(String.init)
        #expect(try response.json["retry_of"]?.string == old)
        let again = try #require(response.headers["Location"])
        #expect(try await coordinator.done(again)["ok"]?.int == 3)
        let ids = try await coordinator.get("\(again)/results").lines.compactMap { $0["id"]?.string }
        #expect(ids.sorted() == ["t1", "t3", "t5"])
        let late = try await coordinator.send("POST", "\(path)/retry?code=timeout&name=late&new=false")
        #expect(try late.json["total"]?.int == 2 && late.json["name"]?.string == "late", "\(late.text)")
        let shop = try await coordinator.send("POST", "\(path)/retry?host=Shop.example&new=false")
        #expect(try shop.json["total"]?.int == 1, "\(shop.text)")
        #expect(try shop.json["retry_host"]?.elements?.compactMap(\.string) == ["shop.example"])
        let remaining = try await coordinator.send("POST", "\(path)/retry?host=shop.example")
        #expect(remaining.status == 409 && remaining.text.contains("at shop.example"), "\(remaining.text)")
        let none = try await coordinator.send("POST", "\(again)/retry")
        #expect(none.status == 409 && none.text.contains("nothing_to_retry"))
        return path
      })
  }

  @Test("a task is found by its client-assigned ID, with any characters, starting from a given index")
  func names() async throws {
    try await TestCoordinator.run { coordinator in
      let ids = [#""a""#, #""b\u00e9 \"c\"""#, #""a""#]
      let path = try await coordinator.submit("[\(ids.map { #"{"task":"echo","id":\#($0)}"# }.joined(separator: ","))]")
      func find(_ query: String) async throws -> String { try await coordinator.get("\(path)/tasks?\(query)").text }
      #expect(try await find("id=a") == #"{"index":0,"next":1}"#)
      #expect(try await find("id=a&after=1") == #"{"index":2}"#)
      #expect(try await find("id=b%C3%A9%20%22c%22") == #"{"index":1,"next":2}"#)
      #expect(try await find("id=nobody") == #"{"index":null}"#)
      #expect(try await coordinator.get("\(path)/tasks").status == 400)
    }
  }

  @Test("a retry runs each failed task only once, even for concurrent requests")
  func onlyNew() async throws {
    try await RestartTests.run(
      { coordinator, _ in try await Self.fail(coordinator) },
      { coordinator, path in
        try coordinator.node("n2")
        let some = try await coordinator.send("POST", "\(path)/retry?code=timeout")
        #expect(try some.json["total"]?.int == 2 && some.json["retry_code"]?.elements?.count == 1, "\(some.text)")
        async let one = coordinator.send("POST", "\(path)/retry")
        async let other = coordinator.send("POST", "\(path)/retry?new=true")
        let responses = try await [one, other].sorted { $0.status < $1.status }
        #expect(responses.map(\.status) == [202, 409], "\(responses.map(\.text))")
        #expect(try responses[0].json["total"]?.int == 1)
        #expect(try await coordinator.send("POST", "\(path)/retry?new=false").json["total"]?.int == 3)
        return path
      })
  }

  @Test("a retry inherits the latest priority and limits of the original batch")
  func inheritedSettings() async throws {
    try await RestartTests.run(
      { coordinator, _ in
        let path = try await coordinator.submit(#"[{"task":"echo","key":"shop","limit":{"rate_per_s":50}}]"#)
        let change = #"{"priority":7,"limits":{"shop":{"rate_per_s":5}}}"#
        #expect(try await coordinator.send("PATCH", path, body: change).status == 200)
        try coordinator.node("n1") { shard in
          for task in shard.tasks { shard.fail(task, #"{"code":"assertion","message":"no","effect":true}"#) }
          shard.end()
        }
        #expect(try await coordinator.done(path)["error"]?.int == 1)
        return path
      },
      { coordinator, path in
        let again = try await coordinator.send("POST", "\(path)/retry")
        #expect(try again.json["limits"]?["shop"]?["rate_per_s"]?.double == 5, "\(again.text)")
        #expect(try again.json["priority"]?.int == 7)
        return path
      })
  }
}
