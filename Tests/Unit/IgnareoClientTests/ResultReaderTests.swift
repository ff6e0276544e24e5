import Clockwork
import FakeCoordinators
import HTTP
import IgnareoClient
import JSON
import Loop
import Net
import Testing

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
      await #expect(throws: ClientError.self) {
        try await ResultReader(client, "b", after: 0) { _ in }.read(follow: true)
      }
    }
    #expect(failure?.kind == .rejected && failure?.code == "not_found" && failure?.causes == ["No such batch: b"])
  }

  /// Guarded by: the loop's thread.
  private final class Seen: @unchecked Sendable {
    var lines: [Int] = []
  }
}
