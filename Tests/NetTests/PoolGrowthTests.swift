import Clockwork
import Testing

@testable import Net

@Suite("When a TLS pool grows")
struct PoolGrowthTests {
  private let now = Instant.zero + .seconds(100)

  /// The size that the pool has grown to, after one response with that latency and then so much silence.
  private func size(requests: Int, latency: Duration, load: Int, silence: Duration = .zero) -> Int {
    var growth = PoolGrowth()
    growth.responseDidEnd(latency: latency, at: now)
    let isEnough = { growth.nextDial(queued: requests - $0, connections: $0, load: load) > now + silence }
    return (1..<requests).first(where: isEnough) ?? requests
  }

  @Test("a fast host among many gets few connections, and a slow one on its own gets one per request")
  func latency() {
    #expect(size(requests: 100, latency: .milliseconds(50), load: 2000) <= 4)
    #expect(size(requests: 100, latency: .seconds(1), load: 100) == 100)
  }

  @Test("requests never wait long for connections that have stopped responding")
  func stalled() {
    #expect(size(requests: 100, latency: .milliseconds(1), load: 100_000, silence: .seconds(4)) == 100)
  }

  @Test("a host in steady use gets all the connections that it can use")
  func steady() {
    var growth = PoolGrowth()
    for _ in 0..<5000 { growth.responseDidEnd(latency: .microseconds(100), at: now) }
    #expect(growth.nextDial(queued: 1, connections: 255, load: 10_000) <= now)
  }
}
