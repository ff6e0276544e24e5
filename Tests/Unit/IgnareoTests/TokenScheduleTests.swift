import Clockwork
import Testing

@testable import Ignareo

@Suite struct TokenScheduleTests {
  private let down = TaskFailure(.connect, "refused")

  /// Returns how long a task waits for an OAuth token endpoint that keeps failing.
  private func wait(_ schedule: inout TokenSchedule, from start: Instant, _ failure: TaskFailure) -> Duration {
    var now = start
    for _ in 0..<100 {
      switch schedule.step(at: now) {
      case .request: schedule.failed(failure, at: now)
      case .wait(let pause): now = now + pause
      case .fail: return now - start
      }
    }
    Issue.record("the wait does not end")
    return now - start
  }

  @Test("tasks wait only once for each outage of the token endpoint, for two minutes")
  func outage() {
    var schedule = TokenSchedule()
    _ = schedule.received(expiresIn: 1, sentAt: .zero, at: .zero)
    let waits = [1, 130, 1_000].map { wait(&schedule, from: Instant.zero + .seconds($0), down) }
    #expect(waits == [.milliseconds(119_750), .zero, .milliseconds(119_750)])
  }

  @Test("a task waits briefly for an endpoint that was never reachable, and not after a rejection or long Retry-After")
  func hopeless() {
    var throttled = down
    throttled.retryAfter = .seconds(600)
    let waits = [down, TaskFailure(.httpStatus, "invalid_client"), throttled].map { failure in
      var schedule = TokenSchedule()
      return wait(&schedule, from: .zero, failure)
    }
    #expect(waits == [.milliseconds(11_750), .zero, .zero])
  }

  @Test("only a repeated lifetime of zero means that tokens do not expire")
  func zeroLifetime() {
    var schedule = TokenSchedule()
    let lifetimes: [Double] = [0, 0, 0, 3_600, 0]
    let renewals = lifetimes.map { seconds in
      schedule.received(expiresIn: seconds, sentAt: .zero, at: .zero).map { $0.renewAt - Instant.zero }
    }
    #expect(renewals == [nil, .seconds(4), .seconds(16), .seconds(3_540), nil])
    let step = schedule.step(at: .zero)
    #expect(step == .wait(.seconds(1)))
  }
}
