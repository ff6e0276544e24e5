import Contract
import Digests
import HTTP
import JSON
import Loop
import Net
import Testing

@testable import Ignareo

/// Sends real requests and validates the responses against the OpenAPI description. `NodeBench.ask` performs the same
/// validation in every other test.
@Suite("Responses conform to the OpenAPI description", .timeLimit(.minutes(2)))
struct DescribedResponseTests {
  private static let unknownID = "0197a000-0000-7000-8000-000000000000"

  @Test("the node serves its OpenAPI description as JSON, including the task types registered on it")
  func document() async throws {
    var types = TaskTypes.builtIn
    types.registerWorker("mine", command: "cat")
    try await withNode(types: types) { node async throws in
      let response = try await node.ask("GET", "/openapi.json")
      #expect(response.headers["content-type"] == "application/json")
      #expect(response.json == node.described.document && response.json["openapi"]?.string == "3.1.0")
      #expect(response.json.at(pointer: "/components/schemas/Task.mine") != nil)
      #expect(try await node.ask("HEAD", "/openapi.json").status == 200)
    }
  }

  @Test("the node actually returns every path-specific response in its OpenAPI description")
  func given() async throws {
    let seen = SeenResponses()
    try await withNode(capacity: 2) { node async throws in
      func ask(
        _ method: String, _ path: String, _ body: String? = nil, type: String? = "application/json", is expected: Int
      ) async throws {
        let response = try await node.ask(method, path, body, type: type)
        #expect(response.status == expected, "\(method) \(path): \(response.json)")
        seen.note(method, node.described.item(for: path)?.template, response.status)
      }
      let ndjson = "application/x-ndjson"
      let large = #"{"task":"echo","args":"\#(String(repeating: "x", count: mebibyte + 2_048))"}"#
      for path in [
        "/task-types", "/nodes", "/nodes/n", "/keys", "/status", "/healthz", "/readyz", "/tasks", "/openapi.json",
      ] {
        for method in ["GET", "HEAD"] { try await ask(method, path, is: 200) }
      }
      try await ask("HEAD", "/metrics", is: 200)
      try await ask("POST", "/tasks?wait=60", #"[{"task":"echo"},{"task":"fail"}]"#, is: 200)
      try await ask("POST", "/tasks?wait=0", #"{"task":"sleep","args":{"seconds":60}}"#, is: 202)
      try await ask("POST", "/tasks", "{", is: 400)
      try await ask("POST", "/tasks", large, is: 413)
      try await ask("POST", "/tasks", "x", type: "text/plain", is: 415)
      let task = try await node.add(#"{"task":"sleep","args":{"seconds":60}}"#)
      for method in ["GET", "HEAD", "DELETE"] {
        try await ask(method, "/tasks/\(Self.unknownID)", is: 404)
        try await ask(method, task, is: 200)
      }
      try await ask("GET", "/tasks?state=odd", is: 400)
      let poll = #"{"session":7,"received":0,"offset":0,"stamp":0}"#
      try await ask("POST", "/leases?coordinator=l&epoch=2&term=2", poll, is: 200)
      try await ask("POST", "/leases?coordinator=l&epoch=1&term=1", poll, is: 409)
      try await ask("PATCH", "/shards?coordinator=l&epoch=2&term=2", is: 204)
      try await ask("PATCH", "/shards?coordinator=l&epoch=1&term=1", is: 409)
      for method in ["GET", "PUT"] { try await ask(method, "/code/\(Digest.sha256([]))", is: 404) }
      try await ask("GET", "/claims?coordinator=l", is: 200)
      try await ask("POST", "/claims?coordinator=l&epoch=3&term=a&revision=0", is: 409)
      try await ask("POST", "/claims?coordinator=m&epoch=3&term=a", is: 204)
      try await ask("POST", "/leases", "{}", is: 400)
      try await ask("POST", "/leases", String(repeating: " ", count: 8 * mebibyte + 1), is: 413)
      try await ask("POST", "/leases", poll, type: "text/plain", is: 415)
      try await ask("POST", "/login", String(repeating: "x", count: 5_000), type: "text/plain", is: 413)
      try await ask("GET", "/socket", is: 426)
      let shard = "/shards?messages=19&id=\(Self.unknownID)"
      try await ask("POST", shard + "&epoch=x", "", type: ndjson, is: 400)
      try await ask("POST", shard, large, type: ndjson, is: 413)
      try await ask("POST", shard, "x", type: "text/plain", is: 415)
      let twice = #"{"index":1,"task":"echo"}"#
      try await ask("POST", shard, "\(twice)\n\(twice)", type: ndjson, is: 409)
      for method in ["GET", "DELETE"] { try await ask(method, "/shards/\(Self.unknownID)", is: 404) }
      for method in ["GET", "HEAD"] { try await ask(method, "/shards", is: 200) }
      try await ask("POST", "/nodes/n/drain", is: 202)
      try await ask("POST", "/drain", is: 202)
      node.unready = "the name is taken by a live member at 10.0.0.7:7946"
      let unready = try await node.ask("GET", "/readyz")
      #expect(unready.status == 503 && unready.json["detail"]?.string?.contains("10.0.0.7:7946") == true)
      for (method, path) in [("PUT", "/tasks"), ("GET", "/drain"), ("POST", "/openapi.json"), ("GET", "/nowhere")] {
        _ = try await node.ask(method, path)
      }
    }
    try expectAllDescribed(areIn: seen)
  }

  private func expectAllDescribed(areIn seen: SeenResponses) throws {
    // Other tests cover these responses: streaming and cancelling a shard, WebSocket handshakes, browser login, cluster
    // membership and keys, draining other members, and metrics.
    let elsewhere: Set = [
      "POST /shards 200", "GET /shards/{id} 200", "GET /shards/{id} 409", "DELETE /shards/{id} 200", "GET /socket 101",
      "GET /socket 403", "GET /nodes/{name} 404",
      "HEAD /nodes/{name} 404", "GET /metrics 200", "GET /keys 409", "HEAD /keys 409", "POST /keys 200",
      "POST /keys 409", "POST /nodes/{name}/drain 404", "POST /nodes/{name}/drain 409", "POST /nodes/{name}/drain 502",
      "DELETE /shards/{id} 409", "POST /login 303", "GET /login 200", "HEAD /login 200", "DELETE /login 204",
      // In PythonNodeTests.
      "GET /code/{hash} 204", "PUT /code/{hash} 204",
    ]
    let api = try DescribedAPI.of(.builtIn)
    let common = Set(["400", "401", "403", "408", "414", "417", "431", "501", "503", "505"])
    for (path, item) in api.items {
      for (method, operation) in item.members ?? [] {
        for status in (operation["responses"]?.members ?? []).map(\.key.string) {
          let name = "\(method.string.uppercased()) \(path) \(status)"
          if common.contains(status) || elsewhere.contains(name) { continue }
          #expect(seen.responses.contains(name), "\(name) is described and was not given")
        }
      }
    }
  }

  private final class SeenResponses: @unchecked Sendable {
    // Guarded by: the loop's thread. The test reads the set only after the loop has stopped.
    private(set) var responses: Set<String> = []
    func note(_ method: String, _ path: String?, _ status: Int) {
      responses.insert("\(method) \(path ?? "") \(status)")
    }
  }

  @Test(
    "a malformed or unsupported request gets one of the error responses that all paths declare",
    arguments: [
      (400, "GET /healthz HTTP/1.1\r\n\r\n"), (400, "GET  /healthz HTTP/1.1\r\nHost: a\r\n\r\n"),
      (414, "GET /healthz?\(String(repeating: "x", count: 9_000)) HTTP/1.1\r\nHost: a\r\n\r\n"),
      (417, "GET /healthz HTTP/1.1\r\nHost: a\r\nExpect: more\r\n\r\n"),
      (431, "GET /healthz HTTP/1.1\r\nHost: a\r\nX: \(String(repeating: "x", count: 70_000))\r\n\r\n"),
      (501, "POST /drain HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: gzip\r\n\r\n"),
      (505, "GET /healthz HTTP/2.0\r\nHost: a\r\n\r\n"),
      (403, "POST /drain HTTP/1.1\r\nHost: a\r\nOrigin: http://b\r\nConnection: close\r\n\r\n"),
    ])
  func noRequest(status: Int, text: String) async throws {
    try await withNode { node async throws in
      let response = try await node.sendRaw(text)
      #expect(response.status == status)
      let path = text.hasPrefix("POST") ? "/drain" : "/healthz"
      let described = DescribedAPI.Response(
        method: text.hasPrefix("POST") ? "POST" : "GET", path: path, status: response.status, headers: response.headers,
        body: response.body)
      #expect(node.described.violations(of: described) == [])
      #expect(node.drainRequests == 0)
    }
  }

  @Test("a starting or draining node responds with 503, as the OpenAPI description declares")
  func unavailable() async throws {
    try await withNode(serves: false) { node async throws in
      for path in ["/tasks", "/status", "/metrics", "/openapi.json", "/nodes/n"] {
        #expect(try await node.ask("GET", path).status == 503)
      }
    }
    try await withNode { node async throws in
      let drained = node.loop.spawn { await node.service.drain() }
      await drained.value
      #expect(try await node.ask("POST", "/tasks", #"{"task":"echo"}"#).status == 503)
      #expect(try await node.ask("GET", "/readyz").status == 503)
      #expect(try await node.ask("GET", "/openapi.json").status == 200)
    }
  }
}

/// The response that a server sent before it closed the connection.
private struct RawResponse: Sendable {
  let status: Int
  let headers: HTTPHeaders
  let body: [UInt8]
}

extension NodeBench {
  /// Sends `text` verbatim and reads until the connection closes.
  fileprivate func sendRaw(_ text: String) async throws -> RawResponse {
    let authority = try #require(Authority(url.dropFirst(7)))
    let address = try #require(SocketAddress(ip: authority.host, port: authority.port))
    let bytes = try await withUnsafeThrowingContinuation { (continuation: UnsafeContinuation<[UInt8], any Error>) in
      TCPConnection.connect(to: address, on: loop, timeout: .seconds(10)) { result in
        switch result {
        case .success(let connection):
          connection.delegate = ResponseCollector(connection, text) { continuation.resume(returning: $0) }
        case .failure(let error): continuation.resume(throwing: error)
        }
      }
    }
    let parts = String(decoding: bytes, as: UTF8.self).split(separator: "\r\n\r\n", maxSplits: 1)
    let lines = (parts.first ?? "").split(separator: "\r\n")
    var headers = HTTPHeaders()
    for line in lines.dropFirst() {
      let field = line.split(separator: ": ", maxSplits: 1)
      headers.add(String(field[0]), String(field.count > 1 ? field[1] : ""))
    }
    return RawResponse(
      status: Int(lines.first?.split(separator: " ")[1] ?? "") ?? 0, headers: headers,
      body: Array((parts.count > 1 ? parts[1] : "").utf8))
  }
}

/// Writes `text` to a connection, then collects all received bytes until the connection closes.
private final class ResponseCollector: TCPConnectionDelegate, @unchecked Sendable {
  // Guarded by: the loop's thread.
  private var receivedBytes: [UInt8] = []
  private let done: ([UInt8]) -> Void

  init(_ connection: TCPConnection, _ text: String, done: @escaping ([UInt8]) -> Void) {
    self.done = done
    connection.write(Array(text.utf8))
    connection.startReading()
  }

  func connection(_ connection: TCPConnection, received bytes: Span<UInt8>) {
    bytes.withUnsafeBufferPointer { receivedBytes.append(contentsOf: $0) }
  }

  func connectionDrained(_ connection: TCPConnection) {}

  func connection(_ connection: TCPConnection, endedWith error: LoopError?) {
    connection.close()
    done(receivedBytes)
  }
}
