import Clockwork
import Glibc
import Testing

@testable import Loop

@Suite(.timeLimit(.minutes(1))) struct UrgentWatchTests {
  enum Backlog: CaseIterable { case timers, jobs }

  /// Guarded by: the loop's thread.
  private final class Seen: @unchecked Sendable {
    var events: [String] = []
  }

  @Test(
    "an urgent descriptor is served in the middle of a long iteration, and an ordinary one after it",
    arguments: Backlog.allCases)
  func interrupts(backlog: Backlog) async throws {
    let loop = try EventLoop.start(name: "urgent")
    defer { loop.stop() }
    let events = try await loop.spawn { () async throws -> [String] in
      var ends: [Int32] = [0, 0]
      try #require(pipe(&ends) == 0)
      let readEnds = [ends[0], dup(ends[0]), dup(ends[0])]
      let writeEnd = ends[1]
      let seen = Seen()
      defer { for descriptor in readEnds + [writeEnd] { close(descriptor) } }
      var watches: [Watch] = []
      for (offset, name) in ["ordinary", "urgent", "cancelled"].enumerated() {
        let watch = try loop.watch(readEnds[offset], .read) { _ in
          seen.events.append(name)
          watches[offset].cancel()
        }
        if name != "ordinary" { watch.makeUrgent() }
        watches.append(watch)
      }
      watches[2].cancel()
      let long: @Sendable () -> Void = {
        #expect(write(writeEnd, "x", 1) == 1)
        while MonotonicClock.now < loop.now + LoopLimits.urgentPollInterval {}
      }
      await withUnsafeContinuation { (continuation: UnsafeContinuation<Void, Never>) in
        let last: @Sendable () -> Void = {
          seen.events.append("rest of the turn")
          loop.schedule(after: .zero) { loop.schedule(after: .zero) { continuation.resume() } }
        }
        // Start from a later timer, so that no urgent poll in the current iteration has postponed the next poll.
        loop.schedule(after: LoopLimits.urgentPollInterval * 10) {
          for work in [long, last] {
            if backlog == .jobs { loop.execute(work) } else { loop.schedule(at: loop.now, work) }
          }
        }
      }
      return seen.events
    }.value
    #expect(events == ["urgent", "rest of the turn", "ordinary"])
  }
}
