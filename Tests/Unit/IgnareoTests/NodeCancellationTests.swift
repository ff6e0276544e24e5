import Glibc
import Loop
import Net
import Testing

@testable import Ignareo

private func flags(http: UInt16 = 0, gossip: UInt16 = 0) -> [String] {
  ["--http", "127.0.0.1:\(http)", "--gossip", "127.0.0.1:\(gossip)", "--loops", "2", "--log-level", "error"]
}

/// A TCP socket that holds a free port of the loopback address, without listening.
private struct HeldPort: ~Copyable {
  private let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
  private(set) var number: UInt16 = 0

  init() {
    var address = sockaddr_in()
    address.sin_family = sa_family_t(AF_INET)
    address.sin_addr.s_addr = UInt32(0x7f00_0001).bigEndian
    var length = socklen_t(MemoryLayout<sockaddr_in>.size)
    withUnsafeMutablePointer(to: &address) { [descriptor] in
      $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
        precondition(bind(descriptor, $0, length) == 0 && getsockname(descriptor, $0, &length) == 0)
      }
    }
    number = UInt16(bigEndian: address.sin_port)
  }

  deinit { close(descriptor) }
}

/// Returns whether a node's HTTP API listens on the port.
private func isListening(_ port: UInt16) async throws -> Bool {
  try await TaskContext.run { context in
    do { return try await context.session().get("http://127.0.0.1:\(port)/healthz").isOK } catch let failure
      as TaskFailure
      where failure.code == .connect
    {
      return false
    }
  }
}

@Suite("Cancelling Node.main", .serialized, .timeLimit(.minutes(2)))
struct NodeCancellationTests {
  @Test("a running node finishes its tasks, and then main returns")
  func running() async throws {
    let (addresses, ready) = AsyncStream<String>.makeStream()
    let (starts, started) = AsyncStream<Void>.makeStream()
    let (releases, release) = AsyncStream<Void>.makeStream()
    var tasks = TaskTypes()
    tasks.register(TaskDefinition<Void, Bool>("wait", repeatable: true, summary: "waits")) { _, _ in
      started.yield()
      for await _ in releases { return true }
      return false
    }
    let main = Task { [tasks] in try await Node.main(tasks, arguments: flags()) { ready.yield($0.httpAddress) } }
    let address = try #require(await addresses.first { _ in true })
    let value = try await TaskContext.run { context in
      let session = context.session(Session.Options(baseURL: "http://\(address)"))
      let result = context.spawn { _ in try await session.post("/tasks?wait=60", json: ["task": "wait"]).json() }
      for await _ in starts { break }
      main.cancel()
      while try await session.get("/readyz").isOK { try await context.sleep(.milliseconds(1)) }
      release.yield()
      return try await result.value.at(pointer: "/tasks/0/value")?.bool
    }
    #expect(value == true)
    try await main.value
  }

  @Test("a task that is already cancelled returns too")
  func cancelledBefore() async throws {
    try await Task {
      withUnsafeCurrentTask { $0?.cancel() }
      try await Node.main(arguments: flags())
    }.value
  }

  @Test("a node that still waits for its gossip port gives up, and closes its HTTP port")
  func starting() async throws {
    let gossip = HeldPort()
    let http = HeldPort().number
    let arguments = flags(http: http, gossip: gossip.number)
    let main = Task { try await Node.main(arguments: arguments) { _ in Issue.record("the node has started") } }
    while try await !isListening(http) { try await TaskContext.run { try await $0.sleep(.milliseconds(1)) } }
    main.cancel()
    try await main.value
    #expect(try await !isListening(http))
    _ = consume gossip
  }
}
