import HTTP
import JSON
import Net
import Testing

@testable import Coordinator

@Suite("Options that a coordinator would not apply", .timeLimit(.minutes(2))) struct UnappliedOptionTests {
  private static let echo = #"[{"task":"echo"}]"#

  @Test("a request with a parameter or body that its route does not take is refused, and changes nothing")
  func refused() async throws {
    try await TestCoordinator.run { coordinator async throws in
      try await coordinator.expect(201, "PUT", "/queues/q")
      try await coordinator.expect(202, "POST", "/queues/q/tasks", Self.echo)
      let batch = try await coordinator.submit(Self.echo, query: "?open=true")
      let cursor = try #require(try await coordinator.get("/queues/q/results").json["cursor"])
      let requests: [(method: String, path: String, body: String?, detail: String)] = [
        ("DELETE", "/queues/q/tasks?host=a", nil, "accepts no query parameters"),
        ("DELETE", "/queues/q/tasks", #"{"host":"a"}"#, "empty or {}"),
        ("DELETE", "/queues/q", String(repeating: "x", count: 1_000), "empty or {}"),
        ("DELETE", batch + "?status=error", nil, "accepts ?purge="),
        ("DELETE", batch + "?purge=false&purge=true", nil, "several values"),
        ("POST", batch + "/close", Self.echo, "empty or {}"),
        ("POST", batch + "/retry", #"{"host":"a"}"#, "?host="),
        ("POST", batch + "/retry", #"{"indexes":[0]}"#, "?listed=true"),
        ("POST", batch + "/retry?listed=true&host=a", #"{"indexes":[0]}"#, "cannot be combined"),
        ("POST", "/queues/q/ack", #"{"cursor":\#(cursor.text),"host":"a"}"#, "The body must be"),
        ("POST", batch + "/retry?attempts=2", nil, "?attempts="),
        ("POST", batch + "/tasks?stop_after=1", Self.echo, "?stop_after="),
        ("POST", batch + "/tasks?open=true", Self.echo, "?open="),
        ("POST", "/queues/q/tasks?inherit=x", Self.echo, "?inherit="),
        ("POST", "/queues/q/tasks?retries=true", Self.echo, "?retries="),
        ("POST", "/pools/p/items?name=a", "[1]", "accepts ?reuse="),
        ("POST", "/batches?reuse=2", #"{"open":true}"#, "?reuse="),
        ("GET", "/nodes?stat=alive", nil, "?state="),
        ("GET", "/batches?status=running", nil, "?state="),
        ("GET", "/batches?idempotency_key=k&state=done", nil, "cannot be combined"),
      ]
      for (method, path, body, detail) in requests {
        let problem = try await coordinator.expect(400, method, path, body)
        #expect(problem["detail"]?.string?.contains(detail) == true, "\(method) \(path): \(problem.text)")
      }
      for path in ["/queues/q", batch] { #expect(try await coordinator.get(path).json["queued"]?.int == 1) }
      #expect(try await coordinator.get(batch).json["open"]?.bool == true)
    }
  }

  @Test("an empty body, the cache buster, repeated lists, and any query of a probe or a page are accepted")
  func accepted() async throws {
    try await TestCoordinator.run { coordinator async throws in
      var statuses: [Int] = []
      for buster in ["1", "2"] {
        let body = #"{"tasks":[{"task":"echo"},{"task":"echo"},{"task":"echo"}]}"#
        statuses.append(
          try await coordinator.send("POST", "/batches?_=\(buster)", body: body, headers: ["Idempotency-Key": "k"])
            .status)
      }
      #expect(statuses == [202, 200])
      let id = try #require(try await coordinator.get("/batches?limit=1&limit=1&_=1").json.at(pointer: "/batches/0/id"))
      let batch = "/batches/\(id.string ?? "")"
      try await coordinator.expect(202, "DELETE", batch + "/tasks?index=0&index=2", " { }\n")
      _ = try await coordinator.wait(for: batch) { $0["cancelled"]?.int == 2 }
      for path in ["/healthz", "/readyz", "/metrics", "/", "/assets/app.js", batch] {
        var request = HTTPClientRequest("http://\(coordinator.address)\(path)?from=probe")
        if path == batch { request.headers["Accept"] = "text/html" }
        #expect(try await coordinator.client.fetch(request).status == 200, "\(path)")
      }
    }
  }

  @Test("added tasks may repeat the secrets that they will use, and bring no others")
  func secrets() async throws {
    try await TestCoordinator.run { coordinator async throws in
      func send(_ method: String, _ path: String, _ body: String, _ secrets: String) async throws -> Int {
        try await coordinator.send(method, path, body: body, headers: ["Ignareo-Secrets": secrets]).status
      }
      let secrets = #""secrets":{"A":"first","B":"second"}"#
      try await coordinator.expect(201, "PUT", "/queues/q", "{\(secrets)}")
      let id = try await coordinator.expect(202, "POST", "/batches", #"{"open":true,\#(secrets)}"#)["id"]?.string
      for path in ["/queues/q", "/batches/\(id ?? "")"] {
        #expect(try await send("POST", path + "/tasks", Self.echo, #"{"A":"other"}"#) == 400)
        #expect(try await send("POST", path + "/tasks", Self.echo, #"{"A":"first","C":"new"}"#) == 400)
        #expect(try await send("POST", path + "/tasks", Self.echo, #"{"A":"first"}"#) == 202)
        #expect(try await send("PATCH", path, #"{"paused":false}"#, #"{"A":"other"}"#) == 400)
        #expect(try await coordinator.get(path).json["total"]?.int == 1)
      }
      #expect(try await send("POST", "/queues/q/retry", "{}", #"{"A":"other"}"#) == 400)
      #expect(try await send("POST", "/pools/p/items", "[1]", #"{"A":"first"}"#) == 400)

      try await coordinator.expect(200, "PUT", "/queues/q", #"{"secrets":{"A":"rotated","B":"second"}}"#)
      #expect(try await send("POST", "/queues/q/tasks", Self.echo, #"{"A":"first"}"#) == 400)
      #expect(try await send("POST", "/queues/q/tasks", Self.echo, #"{"A":"rotated"}"#) == 202)
    }
  }
}
