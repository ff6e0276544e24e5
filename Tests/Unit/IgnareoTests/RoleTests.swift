import Contract
import Flags
import Gossip
import HTTP
import JSON
import Loop
import Net
import Role
import Testing

@testable import Ignareo

/// Runs a role (the blocking main function of a node) on a dedicated thread and returns its exit status. The result is
/// awaited on an event loop, because Thread Sanitizer cannot track a continuation that passes between threads.
private func runRole(_ body: @escaping @Sendable () -> Int32) async throws -> Int32 {
  let thread = try EventLoop.start(name: "role-test")
  let waiting = try EventLoop.start(name: "role-end")
  defer { for loop in [thread, waiting] { loop.stop() } }
  return await waiting.spawn {
    await withUnsafeContinuation { (continuation: UnsafeContinuation<Int32, Never>) in
      thread.execute {
        let status = body()
        waiting.execute { continuation.resume(returning: status) }
      }
    }
  }.value
}

private func configuration() -> NodeConfiguration {
  var configuration = NodeConfiguration()
  configuration.cluster.http = Authority(host: "127.0.0.1", port: 0)
  configuration.cluster.gossip = Authority(host: "127.0.0.1", port: 0)
  configuration.cluster.membership.profile = .local
  configuration.cluster.logLevel = .error
  configuration.loops = 2
  return configuration
}

@Suite("A node's process", .timeLimit(.minutes(2)))
struct RoleTests {
  @Test("a node starts, reports its name and address, and exits with status 0 after draining")
  func startAndDrain() async throws {
    let seen = Lock<[String]>([])
    let status = try await runRole { [configuration = configuration()] in
      var configuration = configuration
      configuration.cluster.membership.name = "role-test-node"
      return NodeRole.run(configuration, .builtIn) { node in
        seen.withLock { $0 += [node.name, node.httpAddress] }
        node.drain()
      }
    }
    #expect(status == 0)
    #expect(seen.withLock { $0.first } == "role-test-node")
    #expect(seen.withLock { $0.last?.hasPrefix("127.0.0.1:") } == true)
  }

  @Test("a full node's cluster endpoints match the OpenAPI description, and the node exits when asked to drain")
  func described() async throws {
    let loop = try EventLoop.start(name: "role-client")
    defer { loop.stop() }
    let address = Lock("")
    async let status = runRole { [configuration = configuration()] in
      NodeRole.run(configuration, .builtIn) { node in address.withLock { $0 = node.httpAddress } }
    }
    try await loop.spawn {
      try await eventually(loop, "the node is ready") { !address.withLock { $0.isEmpty } }
      let client = HTTPClient(loop: loop)
      defer { client.close() }
      let api = try DescribedAPI.of(.builtIn)
      func ask(_ method: String, _ path: String, accept: String = "*/*") async throws -> HTTPClientResponse {
        let url = "http://\(address.withLock { $0 })\(path)"
        let response = try await client.fetch(HTTPClientRequest(url, method: method, headers: ["Accept": accept]))
        let described = DescribedAPI.Response(
          method: method, path: path, status: response.status, headers: response.headers, body: response.body)
        #expect(api.violations(of: described) == [], "\(method) \(path)")
        return response
      }
      let nodes = try JSONValue.parse(try await ask("GET", "/nodes").body)
      let name = try #require(nodes.at(pointer: "/nodes/0/name")?.string)
      #expect(try await ask("GET", "/nodes/\(name)").status == 200)
      for path in ["/status", "/nodes?state=alive,dead&role=node", "/metrics"] {
        for method in ["GET", "HEAD"] { #expect(try await ask(method, path).status == 200) }
      }
      for (path, status) in [("/nodes/nobody", 404), ("/nodes?state=odd", 400), ("/nodes?tag=odd", 400)] {
        for method in ["GET", "HEAD"] { #expect(try await ask(method, path).status == status) }
      }
      #expect(
        try await ask("GET", "/nodes", accept: "text/html").headers["content-type"]?.hasPrefix("text/html") == true)
      let openMetrics = try await ask("GET", "/metrics", accept: "application/openmetrics-text")
      #expect(openMetrics.body.suffix(6).elementsEqual("# EOF\n".utf8))
      #expect(try await ask("POST", "/drain").status == 202)
    }.value
    #expect(try await status == 0)
  }

  @Test("a node exits with status 1 if its port is in use")
  func portTaken() async throws {
    let loop = try EventLoop.start(name: "port-holder")
    defer { loop.stop() }
    let site = try await loop.spawn { try Website(loop) { _, _ in } }.value
    var configuration = configuration()
    let address = try #require(Authority(site.authority))
    configuration.cluster.http = address
    let status = try await runRole { [configuration] in NodeRole.run(configuration, .builtIn) }
    #expect(status == 1)
    await loop.spawn { site.close() }.value
  }

  @Test(
    "the error for an invalid flag names the flag",
    arguments: [
      (["--loops", "0"], "--loops"), (["--capacity", "x"], "--capacity"), (["--tag", "odd"], "--tag"),
      (["--worker", "a="], "--worker"), (["--tag", "k=" + String(repeating: "v", count: 600)], "--tag"),
      (["--nonsense"], "--nonsense"), (["operand"], "operand"),
    ])
  func flags(arguments: [String], named: String) {
    do {
      _ = try NodeConfiguration.parse(arguments)
      Issue.record("\(arguments) were taken")
    } catch {
      #expect(error.text.contains(named))
    }
  }

  @Test("flags are parsed, and the default capacity scales with the number of loops")
  func goodFlags() throws {
    let configuration = try NodeConfiguration.parse([
      "--loops", "3", "--memory", "1GiB", "--tag", "zone=a", "--tag", "disk=ssd",
    ])
    #expect(configuration.loops == 3)
    #expect(configuration.capacity == 30_000)
    #expect(configuration.tags == ["zone": "a", "disk": "ssd"])
    #expect(try NodeConfiguration.parse(["--capacity", "7"]).capacity == 7)
  }

  @Test("closing a node cancels its remaining tasks, runs their cleanup and notifies waiting clients")
  func closing() async throws {
    let notebook = MessageRecorder()
    var types = TaskTypes()
    types.register("tidy", repeatable: true, summary: "cleans up") { (_: Int, context) in
      do { try await context.sleep(.seconds(60)) } catch {
        await notebook.note("cleaned up")
        throw error
      }
      return 1
    }
    try await withNode(types: types) { node async throws in
      let waiting = node.loop.spawn { try await node.ask("POST", "/tasks?wait=60", #"{"task":"tidy","args":1}"#) }
      try await eventually(node.loop, "it runs") { node.pool.registry.running == 1 }
      await node.service.close()
      let response = try await waiting.value
      #expect(response.json.at(pointer: "/tasks/0/state")?.string == "cancelled")
      #expect(await notebook.lines == ["cleaned up"])
    }
  }
}
