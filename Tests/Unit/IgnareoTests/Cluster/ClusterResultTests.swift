import Clockwork
import FakeCoordinators
import HTTP
import Ignareo
import IgnareoClient
import Loop
import Net
import Testing

@Suite(.timeLimit(.minutes(2))) struct ClusterResultTests {
  private static let results = [
    #"{"seq":1,"index":4,"id":"a","status":"ok","value":8,"field_of_a_later_release":1}"#,
    #"{"seq":2,"index":3,"status":"cancelled","error":{"code":"deadline","message":"too late"}}"#,
    #"{"seq":3,"index":2,"status":"ok","value":"text"}"#,
    #"{"seq":4,"index":1,"status":"expired"}"#,
    #"{"seq":5,"index":0,"status":"ok","value":0}"#,
  ]

  private static func describe(_ result: Cluster.Outcome<Int>) -> String {
    do { return "\(result.index) \(result.status) \(try result.value)" } catch {
      return "\(result.index) \(error.status) \(error.code)"
    }
  }

  @Test("only the value of a failed or undecodable result throws, and the sequence continues")
  func values() async throws {
    try await FakeCoordinator.serveCluster { exchange, _ in
      let isStream = exchange.request.path.hasSuffix("results")
      exchange.respond(
        text: isStream ? Self.results.joined(separator: "\n") + "\n" : FakeCoordinator.status("done", ok: 5))
    } _: { cluster, _ in
      let batch = try await cluster.batch(id: FakeCoordinator.batchID, of: FakeCoordinator.double)
      var results: [Cluster.Outcome<Int>] = []
      for try await result in batch.results { results.append(result) }
      #expect(
        results.map(Self.describe) == [
          "4 ok 8", "3 cancelled deadline", "2 ok invalid_value", "1 expired expired", "0 ok 0",
        ])
      #expect(results.map(\.id) == ["a", nil, nil, nil, nil])
      // A second iteration starts over, also on the global executor.
      #expect(try await Task.detached { try await batch.results.reduce(0) { count, _ in count + 1 } }.value == 5)
    }
  }

  @Test("leaving the loop or cancelling it ends the transfer, and not the batch", arguments: [false, true])
  func leaving(isCancelled: Bool) async throws {
    try await FakeCoordinator.serveOnThread { exchange, _ in
      guard exchange.request.path.hasSuffix("results") else { return exchange.respond(text: FakeCoordinator.status()) }
      exchange.startStream(status: 200)
      if !isCancelled { exchange.write(Array("\(Self.results[0])\n".utf8)) }
    } _: { client, fake in
      let batch = try await Cluster(client.group.text).batch(id: FakeCoordinator.batchID)
      let reading = client.loop.spawn { try await batch.results.first { _ in true }?.index }
      try await client.loop.yield(until: { fake.targets.count >= 2 })
      if isCancelled {
        reading.cancel()
        await #expect(throws: CancellationError.self) { try await reading.value }
      } else {
        #expect(try await reading.value == 4)
      }
      try await client.loop.yield(until: { fake.connectionCount <= 1 })
      #expect(fake.targets.count == 2)
      #expect(try await batch.status().state == "running")
    }
  }

  @Test("a queue's pages follow their cursors, and end after an empty one")
  func pages() async throws {
    try await FakeCoordinator.serveCluster { exchange, _ in
      let result = #"{"batch":"s","seq":1,"index":7,"status":"ok","value":14}"#
      let isFirst = exchange.request.query["after"] == "a"
      exchange.respond(text: isFirst ? #"{"results":[\#(result)],"cursor":"b"}"# : #"{"results":[],"cursor":"c"}"#)
    } _: { cluster, fake in
      var seen: [String] = []
      for try await page in cluster.queue("q").pages(of: FakeCoordinator.double, after: "a", follow: false) {
        seen += page.results.map { "\($0.batch) \(Self.describe($0))" } + [page.cursor]
      }
      #expect(seen == ["s 7 ok 14", "b", "c"])
      #expect(fake.targets == ["a", "b"].map { "/queues/q/results?wait=0&after=\($0)" })
    }
  }
}
