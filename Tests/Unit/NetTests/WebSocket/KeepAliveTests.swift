import Clockwork
import Testing

@testable import Net

@Suite("WebSocket keep-alive")
struct KeepAliveTests {
  private static let limits = {
    var limits = WebSocketConnectionLimits()
    limits.pingInterval = .seconds(30)
    limits.pongTimeout = .seconds(10)
    limits.writeTimeout = .seconds(60)
    return limits
  }()

  private func second(_ number: Int) -> Instant { Instant.zero + .seconds(number) }

  private func judge(
    _ keepAlive: inout KeepAlive, at number: Int, sent: Int = 0, queued: Int = 0, isReading: Bool = true
  ) -> KeepAlive.Verdict {
    keepAlive.check(at: second(number), sentBytes: sent, queuedBytes: queued, isReading: isReading)
  }

  @Test("a silent peer is pinged, and times out if it does not respond")
  func silent() {
    var keepAlive = KeepAlive(Self.limits, at: second(0))
    #expect(judge(&keepAlive, at: 0) == .wait(until: second(30)))
    #expect(judge(&keepAlive, at: 30) == .ping)
    #expect(judge(&keepAlive, at: 30) == .wait(until: second(40)))
    #expect(judge(&keepAlive, at: 40) == .pongTimedOut)
  }

  @Test("any received data resets the ping timer, before or after a ping")
  func trafficResetsTimer() {
    var keepAlive = KeepAlive(Self.limits, at: second(0))
    keepAlive.received(at: second(20))
    #expect(judge(&keepAlive, at: 30) == .wait(until: second(50)))
    #expect(judge(&keepAlive, at: 50) == .ping)
    keepAlive.received(at: second(59))
    #expect(judge(&keepAlive, at: 60) == .wait(until: second(89)))
  }

  @Test("after a pong, the next ping is sent on time even if the pong timeout exceeds the ping interval")
  func patient() {
    var limits = Self.limits
    limits.pongTimeout = .seconds(300)
    limits.writeTimeout = .seconds(900)
    var keepAlive = KeepAlive(limits, at: second(0))
    #expect(judge(&keepAlive, at: 30) == .ping)
    #expect(judge(&keepAlive, at: 30) == .wait(until: second(60)))
    keepAlive.received(at: second(31))
    #expect(judge(&keepAlive, at: 60) == .wait(until: second(61)))
    #expect(judge(&keepAlive, at: 61) == .ping)
    #expect(judge(&keepAlive, at: 91) == .wait(until: second(121)))
    #expect(judge(&keepAlive, at: 361) == .pongTimedOut)
  }

  @Test("the pong timeout does not expire while reading from the peer is paused")
  func notRead() {
    var keepAlive = KeepAlive(Self.limits, at: second(0))
    #expect(judge(&keepAlive, at: 30) == .ping)
    #expect(judge(&keepAlive, at: 40, isReading: false) == .wait(until: second(70)))
    #expect(judge(&keepAlive, at: 70) == .ping)
  }

  @Test("a peer that reads queued data, however slowly, is alive, and one that reads nothing has stalled")
  func stalled() {
    var keepAlive = KeepAlive(Self.limits, at: second(0))
    for number in stride(from: 0, through: 500, by: 50) {
      let verdict = judge(&keepAlive, at: number, sent: number + 1, queued: 9, isReading: false)
      #expect(verdict == .wait(until: second(number + 30)))
    }
    #expect(judge(&keepAlive, at: 530, sent: 501, queued: 9, isReading: false) == .wait(until: second(560)))
    #expect(judge(&keepAlive, at: 560, sent: 501, queued: 9, isReading: false) == .stalled)
  }

  @Test("the write timeout does not run while nothing is queued")
  func nothingQueued() {
    var keepAlive = KeepAlive(Self.limits, at: second(0))
    _ = judge(&keepAlive, at: 10, queued: 9)
    keepAlive.received(at: second(300))
    #expect(judge(&keepAlive, at: 300) == .wait(until: second(330)))
    #expect(judge(&keepAlive, at: 310, queued: 9) == .wait(until: second(330)))
  }
}
