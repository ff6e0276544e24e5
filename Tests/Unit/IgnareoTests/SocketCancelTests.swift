import JSON
import Loop
import Testing

@testable import Ignareo

@Suite("Cancelling tasks over a WebSocket", .timeLimit(.minutes(2)))
struct SocketCancelTests {
  @Test("cancelling a running task is acknowledged first, and the result follows after the task's cleanup")
  func running() async throws {
    try await withNode { node async throws in
      let client = try await SocketClient.open(node)
      let id = try await client.register(#"{"task":"sleep","args":{"seconds":60},"id":"mine"}"#)
      try await eventually(node.loop, "it runs") { node.pool.registry.running == 1 }
      let cancelled = try await client.ask("{\"cancel\":\"\(id)\"}")["cancelled"]
      #expect(
        cancelled?.text == #"{"id":"\#(id)","href":"/tasks/\#(id)","submitted_id":"mine","state":"running"}"#)
      let result = try await client.result()
      #expect(result["id"]?.string == id && result["status"]?.string == "cancelled")
      let again = try await client.ask("{\"cancel\":\"\(id)\"}")["cancelled"]
      #expect(again?["state"]?.string == "cancelled" && client.texts.count == 4)
    }
  }

  @Test("a queued task is cancelled immediately, and its result follows the response to the cancel message")
  func queued() async throws {
    try await withNode(capacity: 1) { node async throws in
      let client = try await SocketClient.open(node)
      _ = try await client.register(#"{"task":"sleep","args":{"seconds":60}}"#)
      let id = try await client.register(#"{"task":"sleep","args":{"seconds":60}}"#)
      client.say("{\"cancel\":\"\(id)\"}")
      #expect(try await client.next()["cancelled"]?["state"]?.string == "cancelled")
      #expect(try await client.next()["result"]?["id"]?.string == id)
    }
  }

  @Test("cancelling a finished task does not change its state")
  func ended() async throws {
    try await withNode { node async throws in
      let client = try await SocketClient.open(node)
      let id = try await client.register(#"{"task":"echo"}"#)
      _ = try await client.result()
      #expect(try await client.ask("{\"cancel\":\"\(id)\"}")["cancelled"]?["state"]?.string == "ok")
    }
  }

  @Test("a client can cancel another client's task, and only the owner receives the result")
  func foreign() async throws {
    try await withNode { node async throws in
      let owner = try await SocketClient.open(node)
      let client = try await SocketClient.open(node)
      let owned = try await owner.register(#"{"task":"sleep","args":{"seconds":60}}"#)
      let posted = try await node.add(#"{"task":"sleep","args":{"seconds":60}}"#)
      for id in [owned, String(posted.dropFirst("/tasks/".count))] {
        let response = try await client.ask("{\"cancel\":\"\(id)\"}")
        #expect(response["cancelled"]?["id"]?.string == id)
      }
      #expect(try await owner.result()["status"]?.string == "cancelled")
      #expect(try await node.ask("GET", posted + "?wait=30").json["state"]?.string == "cancelled")
      // A result that was wrongly sent to this client would have arrived before this response.
      #expect(try await client.ask("[")["error"] != nil && client.texts.count == 3)
    }
  }

  @Test("a task that is cancelled with DELETE sends its result to the WebSocket that registered it")
  func deleted() async throws {
    try await withNode { node async throws in
      let client = try await SocketClient.open(node)
      let id = try await client.register(#"{"task":"sleep","args":{"seconds":60}}"#)
      #expect(try await node.ask("DELETE", "/tasks/\(id)").json["state"]?.string == "cancelled")
      #expect(try await client.result()["status"]?.string == "cancelled")
    }
  }
}
