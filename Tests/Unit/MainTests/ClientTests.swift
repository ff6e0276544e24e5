import HTTP
import JSON
import Loop
import Net
import Testing

@testable import Main

@Suite struct ClusterClientTests {
  @Test("a successful response is returned as JSON, and an error response throws its problem details")
  func asking() throws {
    let failure = try FakeCoordinator.serve { exchange, _ in
      if exchange.request.path == "/nodes" { return exchange.respond(text: "{\"nodes\":[]}") }
      exchange.respond(Problem(status: 404, code: "not_found", title: "No such batch", detail: "b1 is not here"))
    } _: { client, _ in
      let nodes = try await client.fetchJSON("/nodes")
      #expect(nodes.text == "{\"nodes\":[]}")
      return await #expect(throws: Failure.self) { try await client.fetchJSON("/batches/b1") }
    }
    #expect(failure == Failure("No such batch: b1 is not here", code: "not_found"))
  }

  @Test("an unreachable coordinator is reported with its URL and a fix, and the exit status is 3")
  func unreachable() throws {
    let failure = try runOnLoop { loop in
      let http = HTTPClient(loop: loop)
      defer { http.close() }
      // Nothing listens on port 1, because binding it requires root and its service, tcpmux, is obsolete.
      let client = ClusterClient(loop: loop, http: http, base: "http://127.0.0.1:1")
      return await #expect(throws: Failure.self) { try await client.fetchJSON("/nodes") }
    }
    #expect(failure?.status == .unreachable)
    for part in ["http://127.0.0.1:1", "ignareo up", "--coordinator"] { #expect(failure?.text.contains(part) == true) }
  }

  @Test("a server that is not a coordinator counts as unreachable", arguments: ["<html>", ""])
  func somethingElse(_ body: String) throws {
    let failure = try FakeCoordinator.serve { exchange, _ in
      exchange.respond(text: body, status: exchange.request.path == "/nodes" ? 200 : 404)
    } _: { client, _ in
      _ = await #expect(throws: Failure.self) { try await client.fetchJSON("/batches") }
      return await #expect(throws: Failure.self) { try await client.fetchJSON("/nodes") }
    }
    #expect(failure?.status == .unreachable)
  }
}

@Suite struct ResultReaderTests {
  private static func line(_ seq: Int) -> [UInt8] {
    Array("{\"seq\":\(seq),\"index\":\(seq),\"status\":\"ok\"}\n".utf8)
  }

  @Test("reading resumes after the last complete result when the connection breaks in the middle of a line")
  func resumes() throws {
    let (seqs, targets) = try FakeCoordinator.serve { exchange, fake in
      guard exchange.request.path == "/batches/b/results" else {
        return exchange.respond(text: "{\"id\":\"b\",\"state\":\"done\",\"total\":5,\"ok\":5}")
      }
      let after = exchange.request.query["after"].flatMap { Int($0) } ?? 0
      exchange.startStream(status: 200)
      for seq in (after + 1)...5 {
        if after == 0, seq == 3 {
          exchange.write(Array(Self.line(3).prefix(9)))
          exchange.loop.schedule(after: .milliseconds(20)) { fake.cutConnections() }
          return
        }
        exchange.write(Self.line(seq))
      }
      exchange.finish()
    } _: { client, fake in
      let seen = Seen()
      let reader = ResultReader(client, "b", after: 0) {
        seen.lines.append((try? JSONValue.parse($0))?["seq"]?.int ?? -1)
      }
      try await reader.read(follow: true)
      return (seen.lines, fake.targets)
    }
    #expect(seqs == [1, 2, 3, 4, 5])
    #expect(
      targets == [0, 2].map { "/batches/b/results?after=\($0)&follow=true&heartbeat=true" } + ["/batches/b"])
  }

  @Test("lines that are not new results are skipped, with and without validation", arguments: [true, false])
  func skipsOtherLines(validates: Bool) throws {
    let lines = [#"{"seq":1,"a":1}"#, #"{"seq":1,"a":1}"#, #"{"seq":9,"a":"#, #"{"summary":{}}"#, #"{"a":1, "seq":2}"#]
    let seqs = try FakeCoordinator.serve { exchange, _ in
      exchange.respond(text: lines.joined(separator: "\n") + "\n")
    } _: { client, _ in
      let seen = Seen()
      try await ResultReader(client, "b", after: 0, validates: validates) {
        seen.lines.append((try? JSONValue.parse($0))?["seq"]?.int ?? -1)
      }.read(follow: false)
      return seen.lines
    }
    #expect(seqs == [1, 2])
  }

  @Test("the reader reconnects if the stream ends while the batch is still running")
  func readsOn() throws {
    let seqs = try FakeCoordinator.serve { exchange, fake in
      guard exchange.request.path == "/batches/b/results" else {
        let state = fake.targets.count < 4 ? "running" : "done"
        return exchange.respond(text: "{\"id\":\"b\",\"state\":\"\(state)\",\"total\":2,\"ok\":2}")
      }
      exchange.startStream(status: 200)
      exchange.write(Self.line(fake.targets.count == 1 ? 1 : 2))
      exchange.finish()
    } _: { client, _ in
      let seen = Seen()
      try await ResultReader(client, "b", after: 0) { seen.lines.append((try? JSONValue.parse($0))?["seq"]?.int ?? -1) }
        .read(follow: true)
      return seen.lines
    }
    #expect(seqs == [1, 2])
  }

  @Test("reading the results of an unknown batch fails immediately")
  func unknownBatch() throws {
    let failure = try FakeCoordinator.serve { exchange, _ in
      exchange.respond(Problem(status: 404, code: "not_found", title: "No such batch", detail: "b"))
    } _: { client, _ in
      await #expect(throws: Failure.self) { try await ResultReader(client, "b", after: 0) { _ in }.read(follow: true) }
    }
    #expect(failure == Failure("No such batch: b", code: "not_found"))
  }

  /// Guarded by: the loop's thread.
  private final class Seen: @unchecked Sendable {
    var lines: [Int] = []
  }
}

@Suite struct ProgressFollowerTests {
  @Test("a batch is polled until it has ended, even across a broken connection")
  func follows() throws {
    let (batch, asked) = try FakeCoordinator.serve { exchange, fake in
      switch fake.targets.count {
      case 1: exchange.respond(text: "{\"id\":\"b\",\"state\":\"running\",\"total\":2,\"ok\":1,\"running\":1}")
      case 2: fake.cutConnections()
      default: exchange.respond(text: "{\"id\":\"b\",\"state\":\"done\",\"total\":2,\"ok\":2}")
      }
    } _: { client, fake in
      let (_, batch) = try await ProgressFollower(client, "b", TerminalView()).follow()
      return (batch, fake.targets.count)
    }
    #expect(batch.ok == 2 && batch.hasEnded)
    #expect(asked >= 3)
  }

  @Test("polling stops when its Swift task is canceled")
  func cancelled() throws {
    try FakeCoordinator.serve { exchange, _ in
      exchange.respond(text: "{\"id\":\"b\",\"state\":\"running\",\"total\":2}")
    } _: { client, fake in
      let following = client.loop.spawn { try await ProgressFollower(client, "b", TerminalView()).follow().1 }
      while fake.targets.count < 2 { await client.loop.yield() }
      following.cancel()
      await #expect(throws: Failure.self) { try await following.value }
    }
  }
}
