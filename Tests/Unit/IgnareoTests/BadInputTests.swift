import HTTP
import JSON
import Loop
import Net
import Testing

@testable import Ignareo

@Suite("Bad input to a node", .timeLimit(.minutes(2)))
struct BadInputTests {
  @Test("a document that is not JSON is rejected with the line number of the error")
  func notJSON() async throws {
    try await withNode { node async throws in
      for (body, line) in [("{\"task\":\n\"echo\",}", 2), ("", 1), ("[{\"task\":\"echo\"}", 1)] {
        let response = try await node.ask("POST", "/tasks", body)
        #expect(response.status == 400)
        #expect(response.headers["content-type"] == "application/problem+json")
        #expect(response.json["line"]?.int == line)
        #expect(response.json["status"]?.int == 400)
      }
      #expect(node.pool.registry.running + node.pool.registry.retained == 0)
    }
  }

  @Test("a long document is parsed like a short one")
  func longDocuments() async throws {
    try await withNode { node async throws in
      let whitespace = String(repeating: " \n", count: 100_000)
      let tasks = repeatElement(#"{"task":"echo"}"# + whitespace.prefix(2_000), count: 150).joined(separator: ",")
      for (body, status, line) in [
        (whitespace + "x", 400, 100_001), ("[\(tasks),{]", 400, 150_001), ("\u{feff}[\(tasks)]", 202, nil),
        ("[\(tasks),7]", 400, nil), (#"{"task":"echo","args":"\#(whitespace.filter { $0 == " " })"}"#, 202, nil),
      ] {
        let response = try await node.ask("POST", "/tasks", body)
        #expect(response.status == status && response.json["line"]?.int == line, "\(response.json.text.prefix(300))")
      }
      #expect(node.pool.registry.running + node.pool.registry.retained == 151)
    }
  }

  @Test("one invalid task causes the whole array to be rejected, with a JSON pointer to the error")
  func badTask() async throws {
    try await withNode { node async throws in
      let response = try await node.ask(
        "POST", "/tasks", #"[{"task":"echo"},{"task":"sleep","args":{"seconds":"x"}},{"task":"nope"}]"#)
      #expect(response.status == 400)
      #expect(response.json["pointer"]?.string == "/1/args/seconds")
      #expect(response.json["errors"]?.elements?.map { $0["pointer"]?.string } == ["/1/args/seconds", "/2/task"])
      #expect(node.pool.registry.running + node.pool.registry.retained == 0)
      let single = try await node.ask("POST", "/tasks", #"{"task":"nope"}"#)
      #expect(single.json["pointer"]?.string == "/task")
      #expect(single.json["detail"]?.string?.contains("echo") == true)
      let scalar = try await node.ask("POST", "/tasks", "7")
      #expect(scalar.status == 400)
    }
  }

  @Test("only the first ten invalid lines are reported, and only the tasks before the first one are registered")
  func badLines() async throws {
    try await withNode { node async throws in
      let lines = ["{\"task\":\"echo\"}"] + (0..<50).map { $0 % 2 == 0 ? "{" : "{\"task\":\"echo\",\"attempts\":0}" }
      let response = try await node.ask(
        "POST", "/tasks", lines.joined(separator: "\n"), type: "application/x-ndjson")
      #expect(response.status == 400)
      #expect(response.json["line"]?.int == 2)
      #expect(response.json["errors"]?.elements?.map { $0["line"]?.int ?? 0 } == Array(2...11))
      #expect(response.json.at(pointer: "/errors/1/pointer")?.string == "/attempts")
      #expect(response.json["registered"]?.int == 1 && response.json["tasks"]?.elements?.count == 1)
      #expect(node.pool.registry.running + node.pool.registry.retained == 1)
      let bad = try await node.ask("POST", "/tasks", lines[1], type: "application/x-ndjson")
      #expect(bad.status == 400 && bad.json["registered"] == nil && bad.json["line"]?.int == 1)
      let list = try await node.ask("POST", "/tasks", #"[{"task":"echo"},{"task":"nope"}]"#)
      #expect(list.status == 400 && list.json["pointer"]?.string == "/1/task")
      #expect(node.pool.registry.running + node.pool.registry.retained == 1)
    }
  }

  @Test("a task of more than a mebibyte is refused, alone and in a stream")
  func largeTask() async throws {
    try await withNode { node async throws in
      let large = #"{"task":"echo","args":"\#(String(repeating: "x", count: 1 << 20))"}"#
      #expect(try await node.ask("POST", "/tasks", large).status == 413)
      #expect(try await node.ask("POST", "/tasks", "[{\"task\":\"echo\"},\(large)]").status == 413)
      let stream = "{\"task\":\"echo\"}\n\(large)\n"
      let response = try await node.ask("POST", "/tasks", stream, type: "application/x-ndjson")
      #expect(response.status == 413)
      #expect(response.json["type"]?.string == "urn:ignareo:problem:too_large")
      #expect(response.json["line"]?.int == 2)
      // Only the task that precedes the oversized line is registered.
      #expect(response.json["registered"]?.int == 1)
      #expect(node.pool.registry.running + node.pool.registry.retained == 1)
    }
  }

  @Test("a document of more than 64 MiB is refused with 413")
  func largeDocument() async throws {
    try await withNode { node async throws in
      var request = HTTPClientRequest(node.url + "/tasks", method: "POST")
      request.body = .bytes([UInt8](repeating: 0x20, count: Limits.maxRequestBodyBytes + 1))
      let response = try await node.client.fetch(request)
      #expect(response.status == 413)
    }
  }

  @Test("a content type other than JSON or NDJSON gets a 415 that names the accepted types")
  func mediaType() async throws {
    try await withNode { node async throws in
      let types = ["application/x-www-form-urlencoded", "text/plain", "multipart/form-data; boundary=x", "odd"]
      for type in types {
        let response = try await node.ask("POST", "/tasks", #"{"task":"echo"}"#, type: type)
        #expect(response.status == 415)
        #expect(response.json["detail"]?.string?.contains("application/x-ndjson") == true)
      }
    }
  }

  @Test("curl's default content type is rejected with the header to add, and a missing content type means JSON")
  func curl() async throws {
    try await withNode { node async throws in
      let form = try await node.ask(
        "POST", "/tasks", #"{"task":"echo"}"#, type: "application/x-www-form-urlencoded")
      #expect(form.json["detail"]?.string?.contains("-H 'Content-Type: application/json'") == true)
      #expect(try await node.ask("POST", "/tasks", #"{"task":"echo"}"#, type: nil).status == 202)
    }
  }

  @Test("a cross-origin request cannot submit, cancel or drain")
  func foreignPage() async throws {
    try await withNode { node async throws in
      let task = try await node.add(#"{"task":"sleep","args":{"seconds":60}}"#)
      for (method, path) in [("POST", "/tasks"), ("DELETE", task), ("POST", "/shards"), ("POST", "/drain")] {
        var request = HTTPClientRequest(node.url + path, method: method)
        request.headers.add("Origin", "http://evil.example")
        request.body = .bytes(Array(#"{"task":"echo"}"#.utf8))
        let response = try await node.client.fetch(request)
        #expect(response.status == 403)
        #expect(try JSONValue.parse(response.body)["detail"]?.string?.contains("http://evil.example") == true)
      }
      #expect(node.pool.registry.running == 1 && node.pool.registry.retained == 0 && node.drainRequests == 0)
    }
  }

  @Test("an array with more tasks than the node has capacity for is rejected before it is fully parsed")
  func longArray() async throws {
    try await withNode(capacity: 2) { node async throws in
      let tasks = Array(repeating: #"{"task":"echo"}"#, count: 5_000).joined(separator: ",")
      // The array ends in a syntax error, so parsing all of it would give 400 instead of 503.
      #expect(try await node.ask("POST", "/tasks", "[\(tasks),x").status == 503)
      #expect(node.pool.registry.running + node.pool.registry.retained == 0)
    }
  }

  @Test("an array that is parsed in several slices is registered atomically, and its errors have the correct positions")
  func slices() async throws {
    try await withNode(capacity: 5_000) { node async throws in
      var tasks = (0..<2_500).map { #"{"task":"echo","args":\#($0)}"# }
      let response = try await node.ask("POST", "/tasks?wait=60", "[\(tasks.joined(separator: ","))]")
      #expect(response.status == 200)
      #expect(response.json["tasks"]?.elements?.map { $0["value"]?.int } == Array(0..<2_500))
      tasks[2_300] = #"{"task":"nope"}"#
      let refused = try await node.ask("POST", "/tasks", "[\(tasks.joined(separator: ","))]")
      #expect(refused.status == 400 && refused.json["pointer"]?.string == "/2300/task")
      let broken = try await node.ask("POST", "/tasks", "[\(tasks[..<2_000].joined(separator: ",")),\n}")
      #expect(broken.status == 400 && broken.json["line"]?.int == 2)
      #expect(node.pool.registry.retained == 2_500)
    }
  }

  @Test("an unknown path gets 404, and an unsupported method gets 405 with an Allow header")
  func routes() async throws {
    try await withNode { node async throws in
      for path in ["/", "/nothing", "/tasks/a/b", "/tasks/not-an-id", "/tasks/0197a000-0000-7000-8000-000000000000"] {
        #expect(try await node.ask("GET", path).status == 404)
      }
      #expect(try await node.ask("DELETE", "/shards/0197a000-0000-7000-8000-000000000000").status == 404)
      for (method, path, allow) in [
        ("PUT", "/tasks", "GET, HEAD, POST"), ("POST", "/tasks/x", "GET, HEAD, DELETE"),
        ("PUT", "/shards", "GET, HEAD, POST, PATCH"),
        ("GET", "/drain", "POST"), ("POST", "/healthz", "GET, HEAD"), ("POST", "/shards/x", "GET, DELETE"),
      ] {
        let response = try await node.ask(method, path)
        #expect(response.status == 405)
        #expect(response.headers["allow"] == allow)
      }
    }
  }

  @Test("a wait parameter that is not a valid number of seconds is rejected")
  func badWait() async throws {
    try await withNode { node async throws in
      for wait in ["x", "-1", "nan", "inf", ""] {
        let response = try await node.ask("POST", "/tasks?wait=\(wait)", #"{"task":"echo"}"#)
        #expect(response.status == 400)
      }
      #expect(node.pool.registry.retained == 0)
    }
  }
}
