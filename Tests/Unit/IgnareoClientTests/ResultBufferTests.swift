import Clockwork
import FakeCoordinators
import HTTP
import Loop
import Net
import Testing

@testable import IgnareoClient

@Suite struct ResultBufferTests {
  private static func line(seq: Int, index: Int, padding: Int = 0) -> String {
    #"{"seq":\#(seq),"index":\#(index),"status":"ok","value":"\#(String(repeating: "x", count: padding))"}"# + "\n"
  }

  private static func status(_ state: String, ok: Int) -> String { #"{"id":"b","state":"\#(state)","ok":\#(ok)}"# }

  /// Responds with the results after the request's cursor, from a journal whose results have these indexes.
  private static func respond(_ exchange: HTTPExchange, indexes: [Int], padding: Int = 0) {
    let after = exchange.request.query["after"].flatMap { Int($0) } ?? 0
    let lines = indexes.enumerated().dropFirst(after).map { line(seq: $0 + 1, index: $1, padding: padding) }
    exchange.respond(text: lines.joined())
  }

  private static func takeAll(_ buffer: ResultBuffer, _ client: CoordinatorClient) async -> ([Int?], ClientError?) {
    var indexes: [Int?] = []
    do {
      while case let lines = try await buffer.take(using: client), !lines.isEmpty {
        indexes += lines.map(ResultReader.index)
      }
    } catch { return (indexes, error) }
    return (indexes, nil)
  }

  @Test("a slow consumer pauses the transfer, and still gets each result once", arguments: [false, true])
  func backpressure(losesConnection: Bool) throws {
    let count = 2_000
    try FakeCoordinator.serve { exchange, _ in
      guard exchange.request.path.hasSuffix("results") else {
        return exchange.respond(text: Self.status("done", ok: count))
      }
      Self.respond(exchange, indexes: Array(0..<count), padding: 10_000)
    } _: { client, fake in
      let buffer = ResultBuffer(batch: "b")
      let first = try await buffer.take(using: client).map(ResultReader.index)
      try await client.loop.yield(until: { buffer.unreadBytes >= ResultBuffer.highWatermark })
      if losesConnection { fake.cutConnections() }
      for _ in 0..<1_000 { await client.loop.yield() }
      #expect(buffer.unreadBytes < 2 * ResultBuffer.highWatermark && fake.targets.count == 1)
      let (rest, error) = await Self.takeAll(buffer, client)
      #expect(first + rest == Array(0..<count) && error == nil)
    }
  }

  @Test("after a takeover that lost commits, each task still has one result")
  func lostCommits() throws {
    let (indexes, error) = try FakeCoordinator.serve { exchange, fake in
      let isOld = fake.targets.count < 3
      guard exchange.request.path.hasSuffix("results") else {
        return exchange.respond(text: isOld ? Self.status("running", ok: 2) : Self.status("done", ok: 4))
      }
      Self.respond(exchange, indexes: isOld ? [0, 1] : [0, 2, 1, 3])
    } _: { client, _ in
      await Self.takeAll(ResultBuffer(batch: "b"), client)
    }
    #expect(indexes == [0, 1, 3, 2] && error == nil)
  }

  @Test("a batch that was deleted or lacks results throws after the results that were read", arguments: [true, false])
  func incomplete(isDeleted: Bool) throws {
    let (indexes, error) = try FakeCoordinator.serve { exchange, _ in
      if exchange.request.path.hasSuffix("results") { return Self.respond(exchange, indexes: [1, 0]) }
      guard isDeleted else { return exchange.respond(text: Self.status("done", ok: 3)) }
      exchange.respond(Problem(status: 404, code: "no_batch", title: "No such batch", detail: "b"))
    } _: { client, _ in
      await Self.takeAll(ResultBuffer(batch: "b"), client)
    }
    #expect(indexes == [1, 0])
    #expect(error?.kind == (isDeleted ? .rejected : .resultsMissing))
  }
}
