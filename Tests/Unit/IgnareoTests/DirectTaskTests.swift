import HTTP
import JSON
import Net
import Testing

@testable import Ignareo

@Suite("Options that a node without a coordinator would not apply", .timeLimit(.minutes(1))) struct DirectTaskTests {
  @Test(
    "a field that only a coordinator applies is refused, in a document and in a stream",
    arguments: [
      ("limit", #""key":"k","limit":{"rate_per_s":1}"#), ("once", #""once":"a""#),
      ("where", #""where":{"zone":"us"}"#), ("where", #""where":{"zone":"eu","gpu":"yes"}"#),
    ])
  func refused(field: String, members: String) async throws {
    try await withNode { node in
      node.service.pool.tags = ["zone": "eu"]
      for type in ["application/json", "application/x-ndjson"] {
        let response = try await node.ask("POST", "/tasks", #"{"task":"echo",\#(members)}"#, type: type)
        #expect(response.status == 400 && response.json["pointer"]?.string == "/\(field)")
        #expect(response.json["detail"]?.string?.contains("coordinator") == true)
      }
      _ = try await node.add(#"{"task":"echo","key":"k","priority":1,"limit":null,"where":{"zone":"eu"}}"#)
    }
  }

  @Test("a request with a parameter or body that its route does not take is refused, and changes nothing")
  func routes() async throws {
    try await withNode { node in
      let task = try await node.add(#"{"task":"sleep","args":{"seconds":60}}"#)
      for (method, path, body) in [
        ("POST", "/tasks?attempts=3", #"{"task":"echo"}"#), ("DELETE", task + "?if=queued", nil),
        ("DELETE", task, #"{"if":"queued"}"#), ("POST", "/drain?after=60", nil), ("GET", "/tasks?status=ok", nil),
        ("GET", "/nodes?stat=alive", nil),
      ] {
        #expect(try await node.ask(method, path, body).status == 400, "\(method) \(path)")
      }
      let keyed = HTTPClientRequest(
        node.url + "/tasks", method: "POST", headers: ["Idempotency-Key": "k"],
        body: .bytes(Array(#"{"task":"echo"}"#.utf8)))
      #expect(try await node.client.fetch(keyed).status == 400)
      let tasks = try await node.ask("GET", "/tasks?_=1").json["tasks"]?.elements
      #expect(tasks?.count == 1 && tasks?.first?["status"] == nil)
    }
  }
}
