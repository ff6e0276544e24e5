import Clockwork
import FakeCoordinators
import HTTP
import Ignareo
import IgnareoClient
import Loop
import Net
import Testing

@Suite(.timeLimit(.minutes(2))) struct ClusterConnectionTests {
  private static let nodes = #"{"nodes":[{"name":"n1","state":"alive","tags":{"zone":"eu"},"task_types":["echo"]}]}"#

  @Test("a dropped cluster closes its connections")
  func dropping() async throws {
    try await FakeCoordinator.serveOnThread { exchange, _ in
      exchange.respond(text: Self.nodes)
    } _: { client, fake in
      var cluster: Cluster? = try Cluster(client.group.text)
      let node = try await cluster?.nodes().first
      #expect(node?.name == "n1" && node?.tags == ["zone": "eu"] && node?.taskTypes == ["echo"])
      #expect(withExtendedLifetime(cluster) { fake.connectionCount } == 1)
      cluster = nil
      try await client.loop.yield(until: { fake.connectionCount == 0 })
    }
  }

  @Test("calls work from a task's function, the main actor and the global executor, and fail over")
  func anyTask() async throws {
    try await FakeCoordinator.serveOnThread { exchange, _ in
      #expect(exchange.request.headers["Authorization"] == "Bearer secret")
      exchange.respond(text: Self.nodes)
    } _: { client, _ in
      let cluster = try Cluster(["127.0.0.1:1", client.group.text], token: "secret\n")
      async let inTask = TaskContext.run { _ in try await cluster.nodes().count }
      async let onMain = Task { @MainActor in try await cluster.nodes().count }.value
      async let detached = Task.detached { try await cluster.nodes().count }.value
      #expect(try await [inTask, onMain, detached] == [1, 1, 1])
    }
  }

  @Test("an address that has never responded fails at once, with the fix")
  func unreachable() async throws {
    let error = await #expect(throws: ClusterError.self) { try await Cluster("127.0.0.1:1").nodes() }
    #expect(error?.kind == .unreachable && error?.mayHaveArrived == false)
    #expect(error?.description.contains("Cluster(\"HOST:PORT\")") == true)
  }

  @Test("invalid settings throw, and no text shows a password")
  func settings() throws {
    let error = #expect(throws: ClusterError.self) { try Cluster("ann:secret@h:x") }
    #expect(error?.kind == .invalidInput && error?.description.contains("secret") == false)
    #expect(throws: ClusterError.self) { try Cluster("h:1", secure: "/no/such/directory") }
    #expect(try Cluster("ann:secret@h:1, b:2/").description == "https://h:1,http://b:2")
  }
}
