import HTTP
import JSON
import Loop
import Net
import Testing

@testable import Ignareo

@Suite("WebSocket input validation and origin checks", .timeLimit(.minutes(2)))
struct SocketInputTests {
  /// An invalid message, and the fields that the error response must contain.
  struct InvalidMessage: CustomTestStringConvertible {
    let message: String
    let code: String
    var pointer: String?
    var submittedID: String?

    var testDescription: String { String(message.prefix(60)) }

    static let all = [
      InvalidMessage(message: "", code: "invalid_json"),
      InvalidMessage(message: "{\"register\":", code: "invalid_json"),
      InvalidMessage(message: "nonsense", code: "invalid_json"),
      InvalidMessage(message: #"{"register":{"task":"echo"}}{}"#, code: "invalid_json"),
      InvalidMessage(message: "7", code: "bad_message", pointer: ""),
      InvalidMessage(message: "[]", code: "bad_message", pointer: ""),
      InvalidMessage(message: "{}", code: "bad_message", pointer: ""),
      InvalidMessage(message: #"{"submit":{"task":"echo"}}"#, code: "bad_message", pointer: "/submit"),
      InvalidMessage(message: #"{"a/b~c":1}"#, code: "bad_message", pointer: "/a~1b~0c"),
      InvalidMessage(
        message: #"{"register":{"task":"echo","id":"x"},"more":1}"#, code: "bad_message", pointer: "/more",
        submittedID: "x"),
      InvalidMessage(
        message: #"{"register":{"task":"echo","id":"x"},"cancel":"y"}"#, code: "bad_message", pointer: "/cancel",
        submittedID: "x"),
      InvalidMessage(
        message: #"{"register":{"task":"echo"},"register":{"task":"echo"}}"#, code: "bad_message",
        pointer: "/register"),
      InvalidMessage(message: #"{"register":null}"#, code: "bad_arguments", pointer: "/register"),
      InvalidMessage(message: #"{"register":"echo"}"#, code: "bad_arguments", pointer: "/register"),
      InvalidMessage(message: #"{"register":{}}"#, code: "bad_arguments", pointer: "/register/task"),
      InvalidMessage(
        message: #"{"register":{"task":"nope","id":"x"}}"#, code: "unknown_task", pointer: "/register/task",
        submittedID: "x"),
      InvalidMessage(
        message: #"{"register":{"task":"echo","id":"x","odd":1}}"#, code: "bad_arguments", pointer: "/register/odd",
        submittedID: "x"),
      InvalidMessage(message: #"{"register":{"task":"echo","id":7}}"#, code: "bad_arguments", pointer: "/register/id"),
      InvalidMessage(message: #"{"register":[{"task":"echo"},7]}"#, code: "bad_arguments", pointer: "/register/1"),
      InvalidMessage(
        message: #"{"register":{"task":"echo","id":"x","args":""# + String(repeating: "a", count: 1 << 20) + "\"}}",
        code: "too_large", pointer: "/register", submittedID: "x"),
      InvalidMessage(
        message: #"{"register":[{"task":"echo","id":"x","args":""# + String(repeating: "a", count: 1 << 20) + "\"}]}",
        code: "too_large", pointer: "/register/0", submittedID: "x"),
      InvalidMessage(message: #"{"cancel":7}"#, code: "bad_message", pointer: "/cancel"),
      InvalidMessage(message: #"{"cancel":""}"#, code: "not_found", pointer: "/cancel"),
      InvalidMessage(message: #"{"cancel":"mine"}"#, code: "not_found", pointer: "/cancel"),
      InvalidMessage(
        message: #"{"cancel":"0197a000-0000-7000-8000-000000000000"}"#, code: "not_found", pointer: "/cancel"),
    ]
  }

  @Test("an invalid message gets an error response that identifies the problem, and the connection stays open")
  func bad() async throws {
    try await withNode { node async throws in
      let client = try await SocketClient.open(node)
      for bad in InvalidMessage.all {
        let response = try await client.ask(bad.message)
        let error = try #require(response["error"], "\(bad.testDescription)")
        #expect(error["type"]?.string == "urn:ignareo:problem:\(bad.code)", "\(bad.testDescription): \(error)")
        #expect(error["pointer"]?.string == bad.pointer, "\(bad.testDescription)")
        #expect(error["submitted_id"]?.string == bad.submittedID, "\(bad.testDescription)")
        #expect(error["detail"]?.string?.isEmpty == false && error["title"]?.string?.isEmpty == false)
        #expect((400..<500).contains(error["status"]?.int ?? 0))
      }
      #expect(
        client.texts.count == InvalidMessage.all.count && node.pool.registry.running + node.pool.registry.retained == 0)
      #expect(try await client.register(#"{"task":"echo"}"#).isEmpty == false)
    }
  }

  @Test("errors give the position of invalid JSON, the valid message types, and the kind of ID that cancel needs")
  func errorDetails() async throws {
    try await withNode { node async throws in
      let client = try await SocketClient.open(node)
      let torn = try await client.ask("{\"register\":\n{\"task\":}}")["error"]
      #expect(torn?["line"]?.int == 2 && torn?["detail"]?.string?.contains("line 2, column 9") == true)
      let unknown = try await client.ask(#"{"odd":1}"#)["error"]?["detail"]?.string
      #expect(unknown?.contains("register") == true && unknown?.contains("cancel") == true)
      let mine = try await client.ask(#"{"cancel":"mine"}"#)["error"]
      #expect(mine?["detail"]?.string?.contains("registered") == true && mine?["instance"]?.string == "/tasks/mine")
      let long = String(repeating: "long", count: 100_000)
      #expect(try await client.ask("{\"cancel\":\"\(long)\"}").bytes.count < 2_000)
    }
  }

  @Test("a binary message is rejected with 415, and the next text message is still processed")
  func binary() async throws {
    try await withNode { node async throws in
      let client = try await SocketClient.open(node)
      client.say(binary: Array(#"{"register":{"task":"echo"}}"#.utf8))
      #expect(try await client.nextResponse()["error"]?["status"]?.int == 415)
      #expect(try await client.register(#"{"task":"echo"}"#).isEmpty == false)
    }
  }

  @Test("a message over the size limit closes the socket with 1009")
  func tooBig() async throws {
    try await withNode { node async throws in
      let client = try await SocketClient.open(node)
      client.say(String(repeating: " ", count: WebSocketLimits.standard.maxMessageBytes + 1))
      try await eventually(node.loop, "the end") { client.isEnded }
      #expect(client.close?.code == .messageTooBig)
    }
  }

  @Test("a full node rejects a task with its submitted ID and a retry delay, then accepts tasks as capacity frees up")
  func full() async throws {
    let gate = TaskGate()
    try await withNode(capacity: 2, types: gate.types) { node async throws in
      let client = try await SocketClient.open(node)
      let three = try await client.ask(#"{"register":[{"task":"gated"},{"task":"gated"},{"task":"gated"}]}"#)
      #expect(three["registered"]?.elements?.count == 3)
      let two = try await client.ask(#"{"register":[{"task":"gated","id":"a"},{"task":"gated","id":"b"}]}"#)["error"]
      #expect(two?["type"]?.string == "urn:ignareo:problem:full" && two?["status"]?.int == 503)
      #expect(two?["pointer"]?.string == "/register" && two?["submitted_id"] == nil)
      _ = try await client.register(#"{"task":"gated"}"#)
      let one = try await client.ask(#"{"register":{"task":"gated","id":"mine"}}"#)["error"]
      #expect(one?["type"]?.string == "urn:ignareo:problem:full" && one?["retry_after_s"]?.int == 1)
      #expect(one?["submitted_id"]?.string == "mine")
      gate.open()
      for _ in 0..<4 { #expect(try await client.result()["status"]?.string == "ok") }
      #expect(try await client.register(#"{"task":"echo"}"#).isEmpty == false)
    }
  }

  @Test("a cross-origin handshake is rejected, and one from the same origin or without an Origin is accepted")
  func origins() async throws {
    try await withNode { node async throws in
      for origin in ["http://evil.example", "null", "http://127.0.0.1"] {
        let page = try await SocketClient.open(node, origin: origin)
        #expect(page.status == 403)
        var request = HTTPClientRequest(node.url + "/socket")
        request.headers.add("Origin", origin)
        let response = try await node.client.fetch(request)
        #expect(response.status == 403 && response.headers["content-type"] == "application/problem+json")
        #expect(try JSONValue.parse(response.body)["detail"]?.string?.contains(origin) == true)
      }
      for origin in [node.url, nil] {
        let client = try await SocketClient.open(node, origin: origin)
        #expect(client.status == 101)
        #expect(try await client.register(#"{"task":"echo"}"#).isEmpty == false)
      }
    }
  }

  @Test("other methods get 405 with Allow, a plain GET gets 426 with Upgrade, and a starting node returns 503")
  func methods() async throws {
    try await withNode { node async throws in
      for method in ["HEAD", "POST", "PUT", "DELETE"] {
        let response = try await node.ask(method, "/socket")
        #expect(response.status == 405 && response.headers["allow"] == "GET")
      }
      let plain = try await node.ask("GET", "/socket")
      #expect(plain.status == 426 && plain.headers["upgrade"] == "websocket")
      #expect(plain.json["type"]?.string == "urn:ignareo:problem:upgrade_required")
      #expect(try await node.ask("GET", "/socket/x").status == 404)
    }
    try await withNode(serves: false) { node async throws in
      #expect(try await SocketClient.open(node).status == 503)
    }
  }

  @Test("open sockets are counted in the status")
  func counted() async throws {
    try await withNode { node async throws in
      let before = try #require(try await node.ask("GET", "/status").json["connections"]?.int)
      var clients: [SocketClient] = []
      for _ in 0..<5 { clients.append(try await SocketClient.open(node)) }
      #expect(try await node.ask("GET", "/status").json["connections"]?.int == before + 5)
      for client in clients { client.end() }
      try await eventually(node.loop, "they are gone") { node.service.connections <= before }
    }
  }
}
