import Clockwork
import HTTP
import Loop
import Testing

@testable import Net

@Suite("Connection slots shared by several clients")
struct SharedSlotsTests {
  /// A fixture with a server that delays each response, and several clients. Each runs on its own event loop.
  private final class Bench: @unchecked Sendable {
    let home: EventLoop
    let loops: [EventLoop]
    private(set) var clients: [HTTPClient] = []
    private(set) var shared: SharedSlots?
    private(set) var server: ScriptedServer!
    // Guarded by: the home loop's thread.
    private(set) var running = 0
    private(set) var peak = 0
    private(set) var order: [String] = []
    /// The responses that are withheld until the test releases them, or nil if responses are not withheld.
    private var heldBack: [() -> Void]?

    init(clients count: Int) throws {
      home = try EventLoop.start(name: "places-home")
      loops = try (0..<count).map { try EventLoop.start(name: "places-\($0)") }
    }

    func open(limit: Int, holding: Duration) async throws {
      var configuration = HTTPClientConfiguration()
      (configuration.maxConnectionsPerHost, shared) = SharedSlots.divide(limit, among: loops.count, on: home)
      configuration.sharedSlots = shared
      for loop in loops {
        clients.append(
          await loop.spawn { [configuration] in HTTPClient(loop: loop, configuration: configuration) }.value)
      }
      try await home.spawn { [self] in
        server = try ScriptedServer(home) { [unowned self] connection, request in
          running += 1
          peak = max(peak, running)
          order.append(request.target)
          let response = { [unowned self] in
            running -= 1
            connection.send(body: "x")
          }
          if heldBack == nil { home.schedule(after: holding, response) } else { heldBack?.append(response) }
        }
      }.value
    }

    func holdBack() { heldBack = [] }

    func letGo() {
      let responses = heldBack ?? []
      heldBack = nil
      for response in responses { response() }
    }

    func fetch(_ count: Int, by number: Int) -> Task<Int, Never> {
      let loop = loops[number]
      let client = clients[number]
      let url = server.url("/\(number)")
      return loop.spawn {
        await withUnsafeContinuation { (continuation: UnsafeContinuation<Int, Never>) in
          var left = count
          var succeeded = 0
          for _ in 0..<count {
            client.start(HTTPClientRequest(url), onBody: { _ in }) {
              if case .success = $0 { succeeded += 1 }
              left -= 1
              if left == 0 { continuation.resume(returning: succeeded) }
            }
          }
        }
      }
    }

    func close() async {
      for (loop, client) in zip(loops, clients) { await loop.spawn { client.close() }.value }
      await home.spawn { [self] in server?.close() }.value
      for loop in loops + [home] { loop.stop() }
    }

    func onHome<Value: Sendable>(_ body: @escaping @Sendable (Bench) -> Value) async -> Value {
      await home.spawn { body(self) }.value
    }
  }

  @Test(
    "the per-host limit holds across all clients, whether or not it divides evenly among them",
    arguments: [1, 2, 3, 5, 6])
  func limit(limit: Int) async throws {
    let bench = try Bench(clients: 3)
    try await bench.open(limit: limit, holding: .milliseconds(1))
    let fetches = (0..<3).map { bench.fetch(20, by: $0) }
    for fetch in fetches { #expect(await fetch.value == 20) }
    #expect(await bench.onHome { $0.peak } <= limit)
    // Every borrowed slot must be returned.
    let deadline = MonotonicClock.now + .seconds(10)
    while await bench.onHome({ $0.shared?.hostCount ?? 0 }) > 0 { #expect(MonotonicClock.now < deadline) }
    await bench.close()
  }

  @Test("a busy client does not starve another client of a shared slot")
  func turns() async throws {
    let bench = try Bench(clients: 2)
    try await bench.open(limit: 1, holding: .milliseconds(1))
    await bench.onHome { $0.holdBack() }
    let busy = bench.fetch(40, by: 0)
    // The first response is withheld until both clients are waiting for the shared slot.
    while await bench.onHome({ $0.shared?.waitingCount ?? 0 }) < 1 {}
    let other = bench.fetch(1, by: 1)
    while await bench.onHome({ $0.shared?.waitingCount ?? 0 }) < 2 {}
    await bench.onHome { $0.letGo() }
    #expect(await busy.value == 40)
    #expect(await other.value == 1)
    #expect(await bench.onHome { $0.order.firstIndex(of: "/1") } == 2)
    await bench.close()
  }

  @Test("a client that closes returns the slots that it holds and those granted to it later")
  func closed() async throws {
    let bench = try Bench(clients: 2)
    try await bench.open(limit: 1, holding: .seconds(30))
    let held = bench.fetch(1, by: 0)
    while await bench.onHome({ $0.order.isEmpty }) {}
    let waiting = bench.fetch(1, by: 1)
    let loops = bench.loops
    let clients = bench.clients
    await loops[1].spawn { clients[1].close() }.value
    #expect(await waiting.value == 0)
    await loops[0].spawn { clients[0].close() }.value
    #expect(await held.value == 0)
    let deadline = MonotonicClock.now + .seconds(10)
    while await bench.onHome({ $0.shared?.hostCount ?? 0 }) > 0 { #expect(MonotonicClock.now < deadline) }
    await bench.close()
  }

  @Test("a limit that divides evenly among the clients leaves no shared slots")
  func even() throws {
    let loop = try EventLoop.start(name: "places-even")
    defer { loop.stop() }
    #expect(SharedSlots.divide(256, among: 2, on: loop).perClient == 128)
    #expect(SharedSlots.divide(256, among: 2, on: loop).shared == nil)
    #expect(SharedSlots.divide(7, among: 1, on: loop).shared == nil)
    #expect(SharedSlots.divide(7, among: 2, on: loop).perClient == 3)
  }
}
