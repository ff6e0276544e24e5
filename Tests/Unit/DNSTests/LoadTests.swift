import Testing

@testable import DNS

@Suite("Thousands of lookups") struct LoadTests {
  @discardableResult
  private func flood(_ world: World, _ count: Int, _ prefix: String = "h") -> [WaiterID] {
    (0..<count).map { world.lookUp("\(prefix)\($0).test") }
  }

  @Test("thousands of queries are in flight at once when responses are slow")
  func slow() {
    let world = World { ($0.packet.found, 950) }
    flood(world, 6000)
    world.settle()
    #expect(world.successes == 6000 && world.sent.count == 6000 && world.sent.contains { $0.load >= 2000 })
  }

  @Test("queries that get no response do not delay later lookups by a timeout")
  func silent() {
    let world = World { $0.packet.host.hasPrefix("mute") ? nil : ($0.packet.found, 30) }
    flood(world, 200, "mute")
    flood(world, 1000)
    world.run(for: 2000)
    #expect(world.successes == 1000)
  }

  @Test(
    "with a low-capacity server, all lookups succeed, throughput stays high and retries are bounded",
    arguments: [true, false], [20, 150])
  func overload(refuses: Bool, capacity: Int) {
    let world = World { $0.load < capacity ? ($0.packet.found, 50) : refuses ? ($0.packet.refused, 0) : nil }
    flood(world, 5000)
    world.settle()
    #expect(world.successes == 5000)
    #expect(world.sent.count < (refuses ? 5500 : 7000))
    #expect(world.now < 5000 * 50 / capacity * 5 / 4 + 7000)
  }

  @Test("names that are always refused do not throttle the others for long")
  func policy() {
    let world = World { $0.packet.host.hasSuffix("0.test") ? ($0.packet.refused, 0) : ($0.packet.found, 50) }
    flood(world, 3000)
    world.run(for: 10_000)
    #expect(world.successes == 2700)
  }

  @Test("a small group's lookups overtake a large group's backlog, even for a name that both request")
  func fairness() {
    let world = World { ($0.packet.found, 100) }
    flood(world, 3000)
    let small = [world.lookUp("near.test", group: 1), world.lookUp("h2999.test", group: 1)]
    world.run(for: 200)
    #expect(small.allSatisfy { world.results[$0] != nil })
  }

  @Test("cancelled lookups send nothing more")
  func cancel() {
    let world = World { _ in nil }
    let waiters = flood(world, 1000)
    let sent = world.sent.count
    for waiter in waiters { world.handle(.cancel(waiter)) }
    world.settle()
    #expect(world.sent.count == sent && world.results.isEmpty && world.now <= 250)
  }

  @Test("getaddrinfo calls have bounded concurrency, are queued fairly and can be cancelled while queued")
  func system() {
    let world = World(.init(sources: "ldap")) { _ in nil }
    world.handle(.cancel(flood(world, 100)[32]))
    world.lookUp("near.test", group: 1)
    for host in ["h0.test", "h1.test"] { world.handle(.systemResponded(host: host, Resolution(.timeout))) }
    #expect(world.systemHosts.dropFirst(32) == ["h33.test", "near.test"])
  }

  @Test("truncated responses are retried over TCP with bounded concurrency, and queued queries do not time out")
  func truncation() {
    let world = World { $0.overTCP ? ($0.packet.found, 1000) : ($0.packet.truncated, 0) }
    flood(world, 50)
    world.settle()
    #expect(world.successes == 50 && world.now == 25_000)
  }
}
