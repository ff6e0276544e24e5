import Clockwork
import Testing

@testable import Net

@Suite("When a pool grows")
struct PoolGrowthTests {
  private let now = Instant.zero + .seconds(100)

  /// Returns the size that the pool grows to after one response with the given `latency`, followed by no response for
  /// `silence`.
  private func size(requests: Int, latency: Duration, timeout: Duration, silence: Duration = .zero) -> Int {
    var growth = PoolGrowth()
    growth.responseDidEnd(latency: latency, at: now)
    let isEnough = { growth.nextDial(queued: requests - $0, connections: $0, maxWait: timeout) > now + silence }
    return (1..<requests).first(where: isEnough) ?? requests
  }

  @Test("a fast host gets few connections, and a slow one gets one per request")
  func latency() {
    #expect(size(requests: 100, latency: .milliseconds(50), timeout: .seconds(2)) <= 4)
    #expect(size(requests: 100, latency: .seconds(1), timeout: .milliseconds(200)) == 100)
  }

  @Test("requests never wait long for connections that have stopped responding")
  func stalled() {
    #expect(size(requests: 100, latency: .milliseconds(1), timeout: .seconds(4), silence: .seconds(4)) == 100)
  }

  @Test("while handshakes inflate the latency, only a stall makes a pool grow")
  func busy() {
    var growth = PoolGrowth()
    growth.responseDidEnd(latency: .seconds(3), at: now)
    #expect(growth.nextDial(queued: 50, connections: 2, maxWait: .seconds(4)) <= now)
    #expect(
      growth.nextDial(queued: 50, connections: 2, maxWait: .seconds(4), load: .handshaking) == now + .seconds(4))
  }

  @Test("while the consumer is congested, a slow host's pool grows, but a silent fast host's growth is delayed")
  func congested() {
    var slow = PoolGrowth()
    var fast = PoolGrowth()
    slow.responseDidEnd(latency: .seconds(1), at: now)
    fast.responseDidEnd(latency: .milliseconds(50), at: now)
    #expect(slow.nextDial(queued: 30, connections: 1, maxWait: .seconds(5), load: .congested) <= now)
    #expect(fast.nextDial(queued: 30, connections: 1, maxWait: .seconds(5), load: .congested) == now + .seconds(5))
    #expect(fast.nextDial(queued: 30, connections: 1, maxWait: .seconds(5)) < now + .seconds(1))
  }

  @Test("one fast host does not keep a proxy's pool small")
  func forwarded() {
    var growth = PoolGrowth()
    growth.responseDidEnd(latency: .milliseconds(1), isForwarded: true, at: now)
    for _ in 0..<50 { growth.responseDidEnd(latency: .seconds(1), isForwarded: true, at: now) }
    #expect(growth.nextDial(queued: 1000, connections: 100, maxWait: .seconds(1)) <= now)
  }

  @Test(
    "a TLS pool needs more responses than a plaintext pool to justify another connection", arguments: [false, true])
  func price(isTLS: Bool) {
    var growth = PoolGrowth(isTLS: isTLS)
    for _ in 0..<30 { growth.responseDidEnd(latency: .milliseconds(50), at: now) }
    #expect((growth.nextDial(queued: 10, connections: 1, maxWait: .seconds(5)) > now) == isTLS)
  }

  @Test("a host in steady use gets all the connections that it can use")
  func steady() {
    var growth = PoolGrowth()
    for _ in 0..<5000 { growth.responseDidEnd(latency: .microseconds(100), at: now) }
    #expect(growth.nextDial(queued: 1, connections: 255, maxWait: .seconds(5)) <= now)
  }
}
