import Clockwork
import FakeCoordinators
import HTTP
import Ignareo
import IgnareoClient
import Loop
import Net
import Testing

@Suite(.timeLimit(.minutes(2))) struct ClusterSubmissionTests {
  private static let double = FakeCoordinator.double

  private static func accept(_ exchange: HTTPExchange, _ fake: FakeCoordinator) {
    fake.collectBody(of: exchange) { exchange.respond(text: FakeCoordinator.status(), status: 202) }
  }

  @Test("a retry replays a sequence that can be read only once, with the same key", arguments: [1, 20_000])
  func replay(count: Int) async throws {
    try await FakeCoordinator.serveCluster { exchange, fake in
      switch fake.targets.count {
      case 1: exchange.respond(Problem(status: 503, code: "starting", title: "Starting", detail: "Wait."))
      case 2: fake.collectBody(of: exchange) { exchange.abort() }
      default: Self.accept(exchange, fake)
      }
    } _: { cluster, fake in
      var numbers = (0..<count).makeIterator()
      let batch = try await cluster.submit(Self.double, AnyIterator { numbers.next() })
      let expected = (0..<count).map { #"{"task":"double","args":\#($0)}"# + "\n" }.joined()
      #expect(batch.id == FakeCoordinator.batchID)
      #expect(fake.bodies.map { $0.text == expected } == [true, true])
      #expect(fake.bodies.first?.key != nil && fake.bodies.first?.key == fake.bodies.last?.key)
    }
  }

  @Test("an endless sequence is streamed, so a rejection ends it")
  func streams() async throws {
    try await FakeCoordinator.serveCluster { exchange, _ in
      exchange.respond(Problem(status: 422, code: "key_reused", title: "Reused", detail: "Use another key."))
    } _: { cluster, _ in
      let error = await #expect(throws: ClusterError.self) {
        try await cluster.submit(Self.double, 0..., idempotencyKey: "mine")
      }
      #expect(error?.kind == .rejected && error?.code == "key_reused" && error?.problem?["status"]?.int == 422)
      #expect(error?.idempotencyKey == "mine")
    }
  }

  @Test("the options become the query, and each task takes one line")
  func options() async throws {
    try await FakeCoordinator.serveCluster(Self.accept) { cluster, fake in
      var task = try NewTask("echo", AnyJSON(parsing: "[1,\n2]"))
      task.id = "a"
      _ = try await cluster.submit(
        [task], name: "a&b", attempts: 3, timeout: .milliseconds(1_500), limit: "2", idempotencyKey: "mine")
      #expect(
        fake.targets == ["/batches?name=a%26b&attempts=3&timeout_s=1.5&limit=%7B%22concurrency%22%3A2%7D&key=%40host"])
      #expect(fake.bodies.map(\.text) == [#"{"task":"echo","args":[1,2],"id":"a"}"# + "\n"])
      #expect(fake.bodies.map(\.key) == ["mine"])
    }
  }

  @Test("only a task type by name can request a secret")
  func secrets() async throws {
    try await FakeCoordinator.serveCluster(Self.accept) { cluster, fake in
      let echo = TaskDefinition<String, String>("echo", repeatable: true, summary: "its text")
      _ = try await cluster.submit([NewTask(echo, "{{$secret.KEY}}"), NewTask("echo", "{{$secret.KEY}}")])
      let lines = [#"{"task":"echo","args":"{{\u0024secret.KEY}}"}"#, #"{"task":"echo","args":"{{$secret.KEY}}"}"#]
      #expect(fake.bodies.map(\.text) == [lines.joined(separator: "\n") + "\n"])
    }
  }

  @Test("invalid input never completes a request")
  func invalidInput() async throws {
    try await FakeCoordinator.serveCluster(Self.accept) { cluster, fake in
      let halve = TaskDefinition<Double, Double>("halve", repeatable: true, summary: "halves a number")
      let cases = [
        ([], nil, "is empty"), ([1], "fast", "limit"),
        (Array(repeating: 1, count: 9_000) + [Double.nan], nil, "index 9000"),
      ]
      for (numbers, limit, cause) in cases {
        let error = await #expect(throws: ClusterError.self) { try await cluster.submit(halve, numbers, limit: limit) }
        #expect(error?.kind == .invalidInput && error?.description.contains(cause) == true)
      }
      await #expect(throws: ClusterError.self) { try await cluster.batch(id: "../nodes") }
      await #expect(throws: ClusterError.self) { try await cluster.queue("../batches").add(Self.double, 1) }
      #expect(fake.bodies.isEmpty && fake.targets.count <= 1)
    }
  }

  @Test("each call waits for the whole timeout, and reports the key of a submission that may have arrived")
  func lostResponse() async throws {
    try await FakeCoordinator.serveOnThread { exchange, fake in
      fake.collectBody(of: exchange) { exchange.abort() }
    } _: { client, fake in
      let cluster = try Cluster(client.group.text, timeout: .milliseconds(500))
      for _ in 0..<2 {
        let error = await #expect(throws: ClusterError.self) { try await cluster.submit(Self.double, [1]) }
        #expect(error?.kind == .unreachable && error?.mayHaveArrived == true)
        #expect(fake.bodies.count { $0.key == error?.idempotencyKey } >= 2)
      }
    }
  }

  @Test(
    "after a lost response, only a coordinator's verdict on the tasks shows that none was accepted",
    arguments: [(400, false), (422, false), (403, true), (200, true)])
  func verdict(status: Int, mayHaveArrived: Bool) async throws {
    try await FakeCoordinator.serveCluster { exchange, fake in
      fake.collectBody(of: exchange) {
        guard status != 200 else { return exchange.respond(text: "<html>") }
        guard fake.bodies.count > 1 else { return exchange.abort() }
        exchange.respond(Problem(status: status, code: "any", title: "No", detail: "No."))
      }
    } _: { cluster, _ in
      let error = await #expect(throws: ClusterError.self) { try await cluster.submit(Self.double, [1]) }
      #expect(error?.mayHaveArrived == mayHaveArrived)
    }
  }

  @Test("cancelling the caller ends a submission that waits for its response", arguments: [1, Int.max])
  func cancellation(count: Int) async throws {
    try await FakeCoordinator.serveOnThread { _, _ in
    } _: { client, fake in
      let submission = client.loop.spawn { try await Cluster(client.group.text).submit(Self.double, 0..<count) }
      try await client.loop.yield(until: { !fake.targets.isEmpty })
      submission.cancel()
      await #expect(throws: CancellationError.self) { try await submission.value }
    }
  }
}
