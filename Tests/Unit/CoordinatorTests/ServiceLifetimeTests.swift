import Batch
import Clockwork
import Gossip
import HTTP
import Loop
import Net
import Testing

@testable import Coordinator
@testable import Journals

/// A coordinator that returns to standby closes its service while the process keeps running, so the service must not
/// leak.
@Suite(.timeLimit(.minutes(2))) struct ServiceLifetimeTests {
  private struct Watched {
    let name: String
    weak var object: AnyObject?
  }

  private static let submissions = [
    ("/batches", #"{"tasks":[{"task":"echo"}],"callback_url":"http://127.0.0.1:1/"}"#),
    ("/batches", #"{"open":true}"#),
    ("/pools/a/items", "[1,2,3]"),
    ("/batches", #"{"template":{"task":"echo","args":"{{a}}"},"take":["a"],"results_to":"b"}"#),
  ]

  @Test("a closed service is freed, with its unfinished batches, pools and journal")
  func freed() async throws {
    let directory = TemporaryDirectory()
    let loop = try EventLoop.start(name: "lifetime")
    defer {
      loop.stop()
      directory.remove()
    }
    let leaked = try await loop.spawn { () async throws -> [String] in
      var options = MembershipOptions()
      options.name = "c1"
      let address = SocketAddress(ip: "127.0.0.1", port: 0)!
      let membership = try await Membership.start(
        options, role: .coordinator, http: address, gossip: .loopback(port: 0), on: loop, log: .silent)
      defer { membership.close() }
      let watched = try await Self.serve(in: directory.path, at: address, membership)
      for _ in 0..<2_000 where watched.contains(where: { $0.object != nil }) {
        try await loop.sleep(for: .milliseconds(10))
      }
      return watched.filter { $0.object != nil }.map(\.name)
    }.value
    #expect(leaked == [])
  }

  private static func serve(
    in path: String, at address: SocketAddress, _ membership: Membership
  ) async throws -> [Watched] {
    let loop = membership.loop
    let opening = try JournalOpening(path)
    defer { opening.close() }
    let engine = try DurableEngine(directory: opening.directory, on: loop, log: .silent)
    let service = CoordinatorService(loop: loop, journal: Journal(engine), log: .silent, keep: .standard)
    let http = try service.listen(address)
    let view = ClusterView(service: service, membership: membership)
    service.serve(
      view.apiEnvironment, term: .transient(identity: "c1", now: WallClock.now, token: 1), raiseEpoch: { $1(nil) })
    let client = HTTPClient(loop: loop)
    defer { client.close() }
    for (path, body) in submissions {
      let request = HTTPClientRequest(
        "http://\(http)\(path)", method: "POST", headers: ["Content-Type": "application/json"],
        body: .bytes(Array(body.utf8)))
      #expect(try await client.fetch(request).status == 202, "\(body)")
    }
    var objects: [AnyObject] = [service, view, service.dispatcher, service.pools, service.journal.writer, engine]
    objects += [service.registry, service.keeper, service.fencing, service.leases, service.transport, service.queues]
    objects += [service.retention, service.keys, service.retries, service.runs, service.callbacks]
    for batch in service.registry.all { objects.append(batch) }
    view.close()
    await service.close()
    return objects.map { Watched(name: "\(type(of: $0))", object: $0) }
  }
}
