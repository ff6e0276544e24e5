import Clockwork
import Foundation
import HTTP
import JSON
import Loop
import Net
import Testing

/// An HTTP server that records when requests arrive. It can listen on further loopback addresses, whose URLs only
/// redirect to the main URL.
private final class CountingSite: HTTPHandler, @unchecked Sendable {
  // Guarded by: the loop's thread.
  private let loop: EventLoop
  private var servers: [HTTPServer] = []
  private var inFlight = 0
  private(set) var arrivals: [Instant] = []
  private(set) var peakInFlight = 0

  static func run(
    nodes: Int, flags: [String] = [],
    _ body: @escaping @Sendable (CountingSite, RestartableCluster) async throws -> Void
  ) async throws {
    let loop = try EventLoop.start(name: "site")
    defer { loop.stop() }
    try await loop.spawn {
      let site = CountingSite(loop)
      _ = try site.listen(on: "127.0.0.1")
      defer { for server in site.servers { server.close() } }
      try await RestartableCluster.run(on: loop, nodes: nodes, nodeFlags: flags) { try await body(site, $0) }
    }.value
  }

  private init(_ loop: EventLoop) { self.loop = loop }

  var url: String { "http://\(servers[0].localAddress)/" }

  func listen(on host: String) throws -> String {
    let server = try HTTPServer(loop: loop, address: SocketAddress(ip: host, port: 0)!, handler: self)
    servers.append(server)
    return "http://\(server.localAddress)/moved"
  }

  func accepts(redirectMark: String) -> Bool { true }

  func handle(_ exchange: HTTPExchange) {
    guard exchange.request.path == "/" else { return exchange.respond(status: 301, headers: ["Location": url]) }
    arrivals.append(MonotonicClock.now)
    inFlight += 1
    peakInFlight = max(peakInFlight, inFlight)
    loop.schedule(after: .milliseconds(30)) { [self] in
      inFlight -= 1
      exchange.respond(json: Array("{}".utf8))
    }
  }

  func wait(for count: Int) async throws { try #require(try await Program.wait { arrivals.count >= count }) }

  func sleep(_ duration: Duration) async throws { try await loop.sleep(for: duration) }

  /// The largest number of requests in any 800 ms window. The window is shorter than a second to allow for delays in
  /// this process on a busy machine.
  var busiestWindow: Int {
    arrivals.map { first in arrivals.count { $0 >= first && $0 < first + .milliseconds(800) } }.max() ?? 0
  }
}

@Suite("Limits, measured at the target server", .serialized, .timeLimit(.minutes(5))) struct LimitTests {
  private func get(_ url: String, _ limit: String) -> String {
    #"{"task":"http","args":{"url":"\#(url)"},"key":"@host","limit":\#(limit)}"#
  }

  private func expectOK(_ count: Int, _ batch: String, _ crew: RestartableCluster) async throws {
    #expect(try await Program.wait { await crew.json(batch)?["ok"]?.int == count })
  }

  @Test func redirectsFromSeveralNodesShareTheTargetsLimit() async throws {
    try await CountingSite.run(nodes: 3) { site, crew in
      let urls = try (1...30).map { try site.listen(on: "127.0.1.\($0)") }
      let slots = try await crew.submit(urls.map { get($0, #"{"rate_per_s":15,"concurrency":1}"#) + "\n" }.joined())
      try await expectOK(30, slots, crew)
      #expect(site.busiestWindow <= 16)
      #expect(site.peakInFlight == 1)
    }
  }

  @Test func flowStepsAreRateLimitedWithoutTimingOut() async throws {
    try await CountingSite.run(nodes: 1) { site, crew in
      let steps = Array(repeating: #"{"get":"\#(site.url)"}"#, count: 7).joined(separator: ",")
      let flow = #"{"task":"flow","args":{"steps":[\#(steps)]},"timeout_s":2,"key":"@host","limit":{"rate_per_s":2}}"#
      try await expectOK(1, try await crew.submit(flow), crew)
      #expect(site.busiestWindow <= 3)
    }
  }

  @Test func sharedLimitSurvivesNodeStallAndCoordinatorRestart() async throws {
    try await CountingSite.run(nodes: 1) { site, crew in
      let first = try await crew.submit(lines(30, get(site.url, #"{"rate_per_s":15}"#)))
      let second = try await crew.submit(lines(30, get(site.url, #"{"rate_per_s":14}"#)))
      try await site.wait(for: 10)
      crew.members[1].program.send(SIGSTOP)
      try await site.sleep(.seconds(1))
      crew.members[1].program.send(SIGCONT)
      try await site.wait(for: 30)
      try await crew.kill(RestartableCluster.coordinator)
      try await crew.restart(RestartableCluster.coordinator)
      try await expectOK(30, first, crew)
      try await expectOK(30, second, crew)
      #expect(site.busiestWindow <= 16)
    }
  }

  @Test func liftedLimitReachesARunningFlow() async throws {
    try await CountingSite.run(nodes: 1) { site, crew in
      let step = #"{"get":"\#(site.url)"}"#
      let flow = #"{"task":"flow","args":{"steps":[\#(step),\#(step)]},"key":"@host","limit":{"rate_per_s":0.001}}"#
      let batch = try await crew.submit(lines(3, flow))
      try await site.wait(for: 1)
      let id = String(batch.dropFirst("/batches/".count))
      let change = try Program(["change", id, "--limit", "127.0.0.1=none", "--coordinator", crew.coordinatorURL])
      #expect(try await change.exitStatus() == 0)
      try await expectOK(3, batch, crew)
    }
  }

  @Test func limitOfARedirectsTargetCanBeChanged() async throws {
    try await CountingSite.run(nodes: 1) { site, crew in
      let urls = try (1...5).map { try site.listen(on: "127.0.1.\($0)") }
      let batch = try await crew.submit(urls.map { get($0, #"{"rate_per_s":0.001}"#) + "\n" }.joined())
      try await site.wait(for: 1)
      let id = String(batch.dropFirst("/batches/".count))
      let change = try Program(["change", id, "--limit", "127.0.0.1=50/s", "--coordinator", crew.coordinatorURL])
      #expect(try await change.exitStatus() == 0)
      try await expectOK(5, batch, crew)
    }
  }

  @Test func batchWithoutKeysAcceptsAFirstLimit() async throws {
    try await CountingSite.run(nodes: 1, flags: ["--connections-per-host", "2"]) { site, crew in
      let batch = try await crew.submit(lines(2_000, #"{"task":"http","args":{"url":"\#(site.url)"}}"#))
      try await site.wait(for: 10)
      let id = String(batch.dropFirst("/batches/".count))
      let change = try Program(["change", id, "--limit", "127.0.0.1=5/s", "--coordinator", crew.coordinatorURL])
      #expect(try await change.exitStatus() == 0)
      #expect(try await Program.wait { await crew.json(batch)?["waiting_for"]?.string == "limit" })
      let first = site.arrivals.count + 4
      try await site.wait(for: first + 6)
      #expect(site.arrivals[first + 5] - site.arrivals[first] > .milliseconds(700))
    }
  }

  @Test func workerThatLoadsSlowlyGetsNoBurst() async throws {
    let worker = """
      import json, sys, time, http.client
      time.sleep(2.5)
      for line in sys.stdin:
          task = json.loads(line)
          site = http.client.HTTPConnection(task["args"].split("/")[2])
          site.request("GET", "/")
          print(json.dumps(dict(id=task["id"], value=site.getresponse().status)), flush=True)
      """
    let flags = ["--worker", "w=python3 -c '\(worker)'", "--worker-processes", "w=1", "--worker-tasks", "w=50"]
    try await CountingSite.run(nodes: 1, flags: flags) { site, crew in
      let task = #"{"task":"w","args":"\#(site.url)","repeatable":true,"key":"api","limit":{"rate_per_s":8}}"#
      try await expectOK(16, try await crew.submit(lines(16, task)), crew)
      #expect(site.busiestWindow <= 9)
    }
  }
}
