import Clockwork
import Contract
import Digests
import Gossip
import HTTP
import JSON
import Loop
import Net
import Testing

@testable import Coordinator

/// Sends real requests and validates the responses against the OpenAPI description. `TestCoordinator.send` does the
/// same validation in every other test.
@Suite("A coordinator's responses conform to its OpenAPI description", .timeLimit(.minutes(2)))
struct DescribedResponseTests {
  private static let ndjson = "application/x-ndjson"

  @Test("the coordinator serves its OpenAPI description as JSON")
  func document() async throws {
    try await TestCoordinator.run { coordinator in
      let response = try await coordinator.get("/openapi.json")
      #expect(response.headers["Content-Type"] == "application/json")
      let json = try response.json
      #expect(json == DescribedAPI.coordinator.document && json["openapi"]?.string == "3.1.0")
      let head = try await coordinator.send("HEAD", "/openapi.json")
      #expect(head.status == 200 && head.headers["Content-Length"] == "\(response.body.count)" && head.body.isEmpty)
      let refused = try await coordinator.send("POST", "/openapi.json")
      #expect(refused.status == 405 && refused.headers["Allow"] == "GET, HEAD")
    }
  }

  @Test("the coordinator really returns every route-specific status that is described")
  func given() async throws {
    var seen = try await TestCoordinator.run { coordinator async throws in
      let exerciser = RouteExerciser(coordinator)
      try await exerciser.exerciseBatches()
      try await exerciser.exerciseOpenBatches()
      try await exerciser.exerciseCodeAndCancellation()
      try await exerciser.exerciseFailures()
      try await exerciser.exercisePools()
      try await exerciser.exerciseQueues()
      try await exerciser.exerciseDeadLetters()
      try await exerciser.exerciseSchedules()
      try await exerciser.exerciseProcess()
      try await exerciser.exerciseDashboard()
      try await exerciser.exerciseBackup(is: 200)
      return exerciser.seen
    }
    seen.formUnion(
      try await TestCoordinator.run(inMemory: true) { coordinator async throws in
        let exerciser = RouteExerciser(coordinator)
        try await exerciser.exerciseBackup(is: 409)
        return exerciser.seen
      })
    // Tested elsewhere: cluster members, keys and process status in ClusterViewTests and in the node's tests, a full
    // disk in FullDiskTests, and the login redirect in RequestAuthenticatorTests.
    let elsewhere: Set = [
      "GET /nodes/{name} 200", "HEAD /nodes/{name} 200", "POST /nodes/{name}/drain 202",
      "POST /nodes/{name}/drain 404", "POST /nodes/{name}/drain 409", "POST /nodes/{name}/drain 502",
      "GET /keys 409", "HEAD /keys 409", "POST /keys 200", "POST /keys 409", "GET /status 200", "HEAD /status 200",
      "POST /login 303",
    ]
    let common = Set(["400", "401", "403", "408", "414", "417", "431", "501", "503", "505", "507"])
    for (path, item) in DescribedAPI.coordinator.items {
      for (method, operation) in item.members ?? [] {
        for status in (operation["responses"]?.members ?? []).map(\.key.string) {
          let name = "\(method.string.uppercased()) \(path) \(status)"
          if common.contains(status) || elsewhere.contains(name) { continue }
          #expect(seen.contains(name), "\(name) is described and was not given")
        }
      }
    }
  }

  @Test("the results, events and waiting tasks of a running batch conform to the description")
  func running() async throws {
    try await TestCoordinator.run { coordinator in
      let path = try await coordinator.submit(#"[{"task":"rare","id":"a"},{"task":"echo"}]"#)
      let events = coordinator.loop.spawn { try await coordinator.get("\(path)/events").text }
      let lines = coordinator.loop.spawn { try await coordinator.get("\(path)/results?follow=true").lines }
      let waiting = try await coordinator.wait(for: path) { $0["waiting_for"]?.string == "task_type" }
      #expect(waiting["missing_task_types"] != nil)
      #expect(try await coordinator.get("\(path)/tasks/0").json["waiting_for"]?.string == "task_type")
      try coordinator.node("n1", types: ["rare"]) { shard in
        for task in shard.tasks { shard.fail(task, #"{"code":"dns","message":"no such host","retryable":true}"#) }
        shard.end()
      }
      try await coordinator.until { coordinator.service.registry.all.first { _ in true }?.resultCount == 1 }
      try coordinator.node("n2")
      #expect(try await events.value.contains("event: end"))
      #expect(try await lines.value.count == 2)
      #expect(try await coordinator.get("\(path)/summary?by=node").json["errors"]?["dns"] != nil)
    }
  }

  @Test("a coordinator that is draining or whose name is taken responds with 503 as described")
  func unavailable() async throws {
    try await TestCoordinator.run { coordinator in
      coordinator.unready = .nameTaken("the name is taken by a live member at 10.0.0.7:7946")
      let unready = try await coordinator.get("/readyz")
      #expect(unready.status == 503 && unready.text.contains("10.0.0.7:7946"))
      coordinator.unready = nil
      #expect(try await coordinator.get("/readyz").status == 200)
      let open = try await coordinator.send("POST", "/batches?open=true", body: "{}")
      let path = try #require(open.headers["Location"])
      await coordinator.service.drain()
      for call in ["/batches", "\(path)/tasks", "/pools/p/items", "/queues/q/tasks", "/queues/q/retry"] {
        #expect(try await coordinator.send("POST", call, body: "{}").status == 503)
      }
      #expect(try await coordinator.get("/readyz").status == 503)
      #expect(try await coordinator.get("/openapi.json").status == 200)
    }
  }
}

/// Sends requests to every route of a coordinator, and records each method, route and response status.
private final class RouteExerciser: @unchecked Sendable {
  // Guarded by: the thread of the coordinator's loop, on which the test scenarios run.
  private(set) var seen: Set<String> = []
  private let coordinator: TestCoordinator
  private let unknownID = "0197a000-0000-7000-8000-000000000000"
  private let ndjson = "application/x-ndjson"
  private let large = #"{"task":"echo","args":"\#(String(repeating: "x", count: (1 << 20) + 2_048))"}"#

  init(_ coordinator: TestCoordinator) { self.coordinator = coordinator }

  @discardableResult
  private func ask(
    _ method: String, _ path: String, _ body: String? = nil, type: String = "application/json",
    key: String? = nil, lastEvent: String? = nil, is expected: Int, sourceLocation: SourceLocation = #_sourceLocation
  ) async throws -> String {
    var headers: HTTPHeaders = key.map { ["Idempotency-Key": $0] } ?? [:]
    if let lastEvent { headers.add("Last-Event-ID", lastEvent) }
    let response = try await coordinator.send(
      method, path, body: body, type: type, headers: headers, sourceLocation: sourceLocation)
    #expect(response.status == expected, "\(method) \(path): \(response.text)", sourceLocation: sourceLocation)
    let template = DescribedAPI.coordinator.item(for: path)?.template ?? ""
    seen.insert("\(method) \(template) \(response.status)")
    return response.headers["Location"] ?? ""
  }

  /// Checks the errors that every route with a body returns: body too large, wrong media type, and reused idempotency
  /// key.
  private func sendInvalidBodies(_ path: String, key: String) async throws {
    try await ask("POST", path, large, type: ndjson, is: 413)
    try await ask("POST", path, "x", type: "text/plain", is: 415)
    try await ask("POST", path, #"{"task":"other"}"#, type: ndjson, key: key, is: 422)
  }

  func exerciseBatches() async throws {
    let waiting = try await ask("POST", "/batches", #"{"tasks":[{"task":"rare"}]}"#, is: 202)
    try await ask("DELETE", "\(waiting)?purge=true", is: 409)
    try await ask("DELETE", waiting, is: 200)
    try await ask("DELETE", "\(waiting)?purge=true", is: 204)
    try coordinator.node("n1")
    let keyed = try await ask("POST", "/batches", #"{"tasks":[{"task":"echo"}]}"#, key: "once", is: 202)
    _ = try await coordinator.done(keyed)
    try await ask("DELETE", "\(keyed)?purge=true", is: 204)
    try await ask("POST", "/batches", #"{"tasks":[{"task":"echo"}]}"#, key: "once", is: 410)
    try await ask("POST", "/batches?follow=true&attempts=2", #"{"task":"echo"}"#, type: ndjson, is: 200)
    let body = #"{"name":"n","tasks":[{"task":"echo","id":"a"}],"defaults":{"priority":1}}"#
    let batch = try await ask("POST", "/batches", body, key: "k", is: 202)
    try await ask("POST", "/batches", body, key: "k", is: 200)
    try await sendInvalidBodies("/batches", key: "k")
    try await ask("POST", "/batches", #"{"tasks":[{"task":"echo","attempts":0}]}"#, is: 400)
    _ = try await coordinator.done(batch)
    for path in ["", "/results", "/summary", "/events", "/tasks/0", "/tasks?id=a"] {
      for method in ["GET", "HEAD"] {
        try await ask(method, batch + path, is: 200)
        try await ask(method, "/batches/\(unknownID)\(path)", is: 404)
      }
    }
    for method in ["GET", "HEAD"] { try await ask(method, "\(batch)/events", lastEvent: "end", is: 204) }
    for path in ["results?format=csv&order=index", "results?status=ok,error&after=0", "summary?by=value.a"] {
      try await ask("GET", "\(batch)/\(path)", is: 200)
    }
    try await ask("DELETE", "/batches/\(unknownID)", is: 404)
    try await submitWithBusyKey()
    for method in ["GET", "HEAD"] { try await ask(method, "/batches?limit=1&state=done", is: 200) }
    try await ask("GET", "/batches?state=odd", is: 400)
  }

  /// Submits while another submission with the same idempotency key is in progress.
  private func submitWithBusyKey() async throws {
    let peer = try await coordinator.connect()
    peer.send(
      "POST /batches HTTP/1.1\r\nHost: c\r\nIdempotency-Key: held\r\nContent-Type: application/x-ndjson\r\n"
        + "Content-Length: 9\r\n\r\n{")
    try await coordinator.until { coordinator.service.keys.isUsed(ScopedKey("held", owner: nil)) }
    try await ask("POST", "/batches", "{}", key: "held", is: 409)
    peer.close()
  }

  func exerciseSchedules() async throws {
    let schedule = "/schedules/s0"
    let body = #"{"cron":"0 0 29 2 *","batch":{"tasks":[{"task":"echo"}]}}"#
    for number in 0..<CoordinatorLimits.maxSchedules { try await ask("PUT", "/schedules/s\(number)", body, is: 201) }
    for (path, status) in [(schedule, 200), ("/schedules/more", 409)] { try await ask("PUT", path, body, is: status) }
    for method in ["PUT", "PATCH"] {
      try await ask(method, schedule, large + large, is: 413)
      try await ask(method, schedule, "x", type: "text/plain", is: 415)
    }
    for (path, status) in [(schedule, 200), ("/schedules/none", 404)] {
      for method in ["GET", "HEAD"] { try await ask(method, path, is: status) }
      try await ask("PATCH", path, #"{"paused":true}"#, is: status)
    }
    for method in ["GET", "HEAD"] { try await ask(method, "/schedules", is: 200) }
    let definition = try #require(coordinator.service.schedules["s0"]).batch.id
    try await ask("DELETE", "/batches/\(definition.text)/tasks?index=0", is: 409)
    for status in [204, 404] { try await ask("DELETE", schedule, is: status) }
  }

  func exerciseQueues() async throws {
    let queue = "/queues/q"
    let missing = "/queues/none"
    let tasks = #"[{"task":"echo"}]"#
    for status in [201, 200] { try await ask("PUT", queue, #"{"hold":true}"#, is: status) }
    try await ask("PUT", queue, is: 409)
    for status in [202, 200] { try await ask("POST", "\(queue)/tasks", tasks, key: "k", is: status) }
    try await sendInvalidBodies("\(queue)/tasks", key: "k")
    let scope = KeyScope.queue(try #require(coordinator.service.queues["q"]).membership)
    let lost = scope.qualify(ScopedKey("lost", owner: nil))
    let peer = try await coordinator.connect()
    defer { peer.close() }
    peer.send(
      "POST \(queue)/tasks HTTP/1.1\r\nHost: c\r\nIdempotency-Key: busy\r\nContent-Type: application/x-ndjson\r\n"
        + "Content-Length: 9\r\n\r\n{")
    try await coordinator.until { coordinator.service.keys.isUsed(scope.qualify(ScopedKey("busy", owner: nil))) }
    coordinator.service.keys.lost.insert(lost, record: try #require(UUIDv7(unknownID)), lostAt: .max)
    for (key, status) in [("busy", 409), ("lost", 410)] {
      try await ask("POST", "\(queue)/tasks", tasks, key: key, is: status)
    }
    let cursor = try #require(try await coordinator.get("\(queue)/results?wait=10").json["cursor"]?.string)
    try await ask("PUT", "/queues/other", is: 201)
    for (path, status) in [(queue, 200), (missing, 404), ("/queues/other", 410)] {
      for method in ["GET", "HEAD"] { try await ask(method, "\(path)/results?after=\(cursor)", is: status) }
      try await ask("POST", "\(path)/ack", #"{"cursor":"\#(cursor)"}"#, is: status)
    }
    for name in 1...100 {
      try await ask("POST", "\(queue)/ack", #"{"cursor":"","name":"\#(name)"}"#, is: name < 100 ? 200 : 409)
    }
    for status in [200, 404] { try await ask("DELETE", "\(queue)/cursors?name=default", is: status) }
    for (method, path) in [("PUT", queue), ("PATCH", queue), ("POST", "\(queue)/ack")] {
      try await ask(method, path, large, is: 413)
      try await ask(method, path, "x", type: "text/plain", is: 415)
    }
    for (path, status) in [(queue, 200), (missing, 404)] {
      for method in ["GET", "HEAD"] { try await ask(method, path, is: status) }
      try await ask("PATCH", path, #"{"paused":true,"priority":1}"#, is: status)
      try await ask("PATCH", path, #"{"producers":["a"],"consumers":[],"defaults":{"attempts":null}}"#, is: status)
      try await ask("DELETE", "\(path)/tasks", is: status)
    }
    for method in ["GET", "HEAD"] { try await ask(method, "/queues?limit=1", is: 200) }
    for status in [204, 404] { try await ask("DELETE", queue, is: status) }
    try await ask("POST", "\(queue)/tasks", tasks, is: 404)
  }

  func exerciseDeadLetters() async throws {
    try await ask("PUT", "/queues/d", is: 201)
    let changes = [("POST", "retry"), ("DELETE", "errors")]
    let reads = [("GET", "errors"), ("HEAD", "errors"), ("GET", "retryable"), ("HEAD", "retryable")]
    for (method, route) in changes + reads {
      try await ask(method, "/queues/d/\(route)", is: 200)
      try await ask(method, "/queues/none/\(route)", is: 404)
    }
    try coordinator.service.queues["d"]?.deadLetters.lock([], owner: nil)
    for (method, route) in changes { try await ask(method, "/queues/d/\(route)", is: 409) }
    try await ask("DELETE", "/queues/d", is: 204)
  }

  func exerciseOpenBatches() async throws {
    let batch = try await ask("POST", "/batches?open=true", #"{"callback_url":null}"#, is: 202)
    try await ask("POST", "\(batch)/tasks", #"[{"task":"echo"}]"#, key: "k", is: 202)
    try await ask("POST", "\(batch)/tasks", #"[{"task":"echo"}]"#, key: "k", is: 200)
    try await sendInvalidBodies("\(batch)/tasks", key: "k")
    try await ask("POST", "\(batch)/close", is: 200)
    try await ask("POST", "\(batch)/tasks", #"[{"task":"echo"}]"#, is: 409)
    let closed = try await ask("POST", "/batches", #"{"tasks":[{"task":"echo"}]}"#, is: 202)
    try await ask("POST", "\(closed)/close", is: 409)
    for path in ["tasks", "close"] { try await ask("POST", "/batches/\(unknownID)/\(path)", "{}", is: 404) }
  }

  func exerciseCodeAndCancellation() async throws {
    let batch = try await ask("POST", "/batches?open=true", #"{"tasks":[{"task":"none"},{"task":"stuck"}]}"#, is: 202)
    let code = "code/\(Digest.sha256([0x78]))"
    let type = "application/octet-stream"
    try await ask("PUT", "\(batch)/\(code)", "x", type: type, is: 403)
    coordinator.service.dispatcher.authenticatesClients = true
    try await ask("PUT", "\(batch)/\(code)", "y", type: type, is: 400)
    try await ask("PUT", "\(batch)/\(code)", "x", type: type, is: 204)
    try await ask("PUT", "\(batch)/\(code)", String(repeating: "x", count: 16 << 20 + 1), type: type, is: 413)
    try await ask("PUT", "/batches/\(unknownID)/\(code)", "x", type: type, is: 404)
    try await ask("POST", "\(batch)/close", is: 200)
    try await ask("PUT", "\(batch)/code/\(Digest.sha256([0x79]))", "y", type: type, is: 409)

    let node = try coordinator.node("stuck", types: ["stuck"]) { $0.begin() }
    node.unknownCancels = .max
    try await coordinator.until { !node.shards.isEmpty }
    try await ask("DELETE", "\(batch)/tasks/0?if=queued", is: 200)
    try await ask("DELETE", "\(batch)/tasks/1?if=queued", is: 409)
    try await ask("DELETE", "\(batch)/tasks/1", is: 202)
    try await ask("DELETE", "\(batch)/tasks/2", is: 404)
    for list in ["", "1-", "5-4", "0-10000"] { try await ask("DELETE", "\(batch)/tasks?index=\(list)", is: 400) }
    try await ask("DELETE", "\(batch)/tasks?index=0,1-9", is: 202)
    try await ask("DELETE", "/batches/\(unknownID)/tasks?index=0", is: 404)
    node.unknownCancels = 0
    _ = try await coordinator.wait(for: batch) { $0["cancelled"]?.int == 2 }
  }

  func exerciseFailures() async throws {
    let batch = try await ask("POST", "/batches", #"{"tasks":[{"task":"rare"}]}"#, is: 202)
    for method in ["GET", "HEAD"] {
      try await ask(method, "\(batch)/errors", is: 200)
      try await ask(method, "/batches/\(unknownID)/errors", is: 404)
    }
    try await ask("POST", "/batches/\(unknownID)/retry", is: 404)
    try await ask("POST", "\(batch)/retry", is: 409)
    try await ask("POST", "\(batch)/retry?code=odd", is: 400)
    try await ask("PATCH", batch, #"{"paused":true}"#, is: 200)
    try await ask("PATCH", batch, #"{"paused":false}"#, is: 200)
    try await ask("PATCH", batch, #"{"pause":true}"#, is: 400)
    try await ask("PATCH", batch, #"{"paused":true}"#, type: "text/plain", is: 415)
    try await ask("PATCH", batch, large, is: 413)
    try await ask("PATCH", "/batches/\(unknownID)", #"{"paused":true}"#, is: 404)
    try await ask("DELETE", batch, is: 200)
    try await ask("PATCH", batch, #"{"paused":true}"#, is: 409)
    let again = try await ask("POST", "\(batch)/retry?status=cancelled", key: "again", is: 202)
    try await ask("POST", "\(batch)/retry?status=cancelled", key: "again", is: 200)
    try await ask("POST", "\(batch)/retry", key: "again", is: 422)
    for route in ["retries", "retryable"] {
      for method in ["GET", "HEAD"] {
        try await ask(method, "\(batch)/\(route)", is: 200)
        try await ask(method, "/batches/\(unknownID)/\(route)", is: 404)
      }
    }
    try await ask("DELETE", again, is: 200)
    try await ask("DELETE", "\(again)?purge=true", is: 204)
    try await ask("POST", "\(batch)/retry?status=cancelled", key: "again", is: 410)
  }

  func exercisePools() async throws {
    let pool = try await ask("POST", "/pools/page/items", "[1,{}]", key: "k", is: 202)
    try await ask("POST", "/pools/page/items", "[1,{}]", key: "k", is: 200)
    try await sendInvalidBodies("/pools/page/items", key: "k")
    try await ask("POST", "/pools/lent/items?reuse=2", "1", type: ndjson, is: 202)
    let taking = #"{"template":{"task":"rare","args":"{{page}}"},"take":["page"]}"#
    let batch = try await ask("POST", "/batches", taking, is: 202)
    for path in ["/pools", "/pools?limit=1", pool] {
      for method in ["GET", "HEAD"] { try await ask(method, path, is: 200) }
    }
    try await ask("DELETE", pool, is: 409)
    let feeding = try await ask("POST", "/batches?results_to=page", #"{"task":"rare"}"#, type: ndjson, is: 202)
    try await ask("POST", "\(pool)/close", is: 409)
    try await ask("GET", pool, is: 200)
    try await ask("DELETE", feeding, is: 200)
    try await ask("POST", "\(pool)/close", is: 200)
    try await ask("POST", "\(pool)/items", "[2]", is: 409)
    try await ask("DELETE", batch, is: 200)
    try await ask("DELETE", pool, is: 204)
    for method in ["GET", "HEAD", "DELETE"] { try await ask(method, pool, is: 404) }
    try await ask("POST", "\(pool)/close", is: 404)
    try await ask("POST", "/pools/7/items", "[1]", is: 400)
    let lent = #"{"template":{"task":"rare","args":"{{lent}}"},"take":["lent"]}"#
    try await ask("POST", "/batches", lent, is: 400)
    let only = #"{"template":{"task":"rare","args":"{{once}}"},"take":["once"]}"#
    try await ask("POST", "/batches", only, is: 202)
    try await ask("POST", "/pools/once/items?reuse=2", "[1]", is: 409)
  }

  func exerciseDashboard() async throws {
    for method in ["GET", "HEAD"] {
      try await ask(method, "/", is: 200)
      for name in ["app.js", "style.css", "icon.svg"] { try await ask(method, "/assets/\(name)", is: 200) }
      try await ask(method, "/assets/nothing", is: 404)
      for path in ["/hosts?limit=1", "/problems", "/batches?segments=false"] { try await ask(method, path, is: 200) }
    }
    let batch = try await ask("POST", "/batches", #"{"tasks":[{"task":"echo"}]}"#, is: 202)
    for path in ["activity", "report"] {
      for method in ["GET", "HEAD"] {
        try await ask(method, "\(batch)/\(path)", is: 200)
        try await ask(method, "/batches/\(unknownID)/\(path)", is: 404)
      }
    }
    try await ask("HEAD", "/events", is: 200)
    // The response to `GET /events` never ends, so `ask` cannot be used.
    let reader = try await FrameReader(coordinator)
    _ = try await reader.frame { _ in true }
    reader.close()
    seen.insert("GET /events 200")
  }

  func exerciseBackup(is status: Int) async throws {
    for method in ["GET", "HEAD"] { try await ask(method, "/backup", is: status) }
  }

  func exerciseProcess() async throws {
    try await ask("POST", "/takeover?reuse_items=true", is: 202)
    try await ask("POST", "/takeover?reuse_items=perhaps", is: 400)
    try await ask("GET", "/nodes?order=trouble&limit=1", is: 200)
    for path in ["/nodes", "/keys", "/task-types", "/healthz", "/readyz", "/metrics", "/openapi.json", "/login"] {
      for method in ["GET", "HEAD"] { try await ask(method, path, is: 200) }
    }
    for method in ["GET", "HEAD"] { try await ask(method, "/nodes/n", is: 404) }
    for (method, path) in [("PUT", "/batches"), ("GET", "/pools/a/items"), ("POST", "/metrics")] {
      try await ask(method, path, is: 405)
    }
    try await ask("GET", "/nowhere", is: 404)
    try await ask("DELETE", "/login", is: 204)
    try await ask("POST", "/login", String(repeating: "x", count: 5_000), type: "text/plain", is: 413)
  }
}
