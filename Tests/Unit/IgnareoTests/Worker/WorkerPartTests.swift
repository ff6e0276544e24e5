import Clockwork
import JSON
import Testing

@testable import Ignareo

@Suite("Components of a worker pool") struct WorkerPartTests {
  private func cut(_ text: String, limit: Int, pieces size: Int) -> [String] {
    let bytes = Array(text.utf8)
    var lines = TruncatingLineSplitter(limit: limit)
    var found: [String] = []
    for start in stride(from: 0, to: bytes.count, by: size) {
      lines.feed(bytes[start..<min(start + size, bytes.count)].span) { found.append($0) }
    }
    lines.finish { found.append($0) }
    return found
  }

  @Test("lines are split and truncated the same way for any chunk size", arguments: [1, 2, 3, 100])
  func cutLines(_ size: Int) {
    #expect(cut("a\n\nbc\r\ndef", limit: 100, pieces: size) == ["a", "bc", "def"])
    #expect(cut("12345\n123456\n1234567890", limit: 5, pieces: size) == ["12345", "12345…", "12345…"])
    #expect(cut("", limit: 5, pieces: size) == [])
  }

  @Test("lines over the per-second limit are dropped and counted, and the count is due when the second ends")
  func allowance() {
    var allowance = LogRateLimiter(linesPerSecond: 2)
    let start = Instant.zero + .seconds(10)
    #expect(allowance.recordLine(at: start) == .allow)
    #expect(allowance.recordLine(at: start + .milliseconds(1)) == .allow)
    #expect(allowance.recordLine(at: start + .milliseconds(2)) == .drop(summaryDue: start + .seconds(1)))
    #expect(allowance.recordLine(at: start + .milliseconds(999)) == .drop(summaryDue: nil))
    #expect(allowance.takeDroppedCount() == 2 && allowance.takeDroppedCount() == 0)
    #expect(allowance.recordLine(at: start + .seconds(1)) == .allow)
  }

  @Test("the restart backoff doubles up to its maximum, with jitter, and a response resets it")
  func backoff() {
    var limits = WorkerLimits()
    limits.firstBackoff = .milliseconds(100)
    limits.longestBackoff = .seconds(30)
    var generator = SplitMix64(seed: 7)
    var longest = [Duration](repeating: .zero, count: 40)
    for _ in 0..<200 {
      var backoff = WorkerBackoff(limits)
      for death in longest.indices {
        #expect(backoff.isCrashLooping == (death >= Limits.maxWorkerCrashes))
        longest[death] = max(longest[death], backoff.recordCrash(&generator))
      }
      backoff.recordResponse()
      #expect(!backoff.isCrashLooping && backoff.recordCrash(&generator) <= .milliseconds(100))
    }
    for (death, pause) in longest.enumerated() {
      let bound = min(Duration.seconds(30), .milliseconds(100) * (1 << min(death, 20)))
      #expect(pause <= bound && pause > bound / 2)
    }
  }

  @Test("the queue returns requeued calls first, then the others in order, and skips removed calls")
  func queue() {
    var queue = WorkerQueue()
    let calls = (0..<5).map { _ in WorkerCall(.null) }
    let positions = calls.prefix(3).map { queue.append($0) }
    queue.remove(at: positions[1])
    _ = queue.prepend(calls[4])
    _ = queue.prepend(calls[3])
    #expect(queue.count == 4)
    for expected in [3, 4, 0, 2] { #expect(queue.popFirst() === calls[expected]) }
    #expect(queue.isEmpty && queue.popFirst() == nil)
    _ = queue.append(calls[1])
    #expect(queue.popFirst() === calls[1])
  }

  @Test("the calls of a process are split into read and unread by whether it read their entire line")
  func held() {
    var held = InFlightCalls()
    let calls = (0..<4).map { _ in WorkerCall(.null) }
    for (number, call) in calls.enumerated() { held.add(call, id: number + 1, lineEnd: 10 * (number + 1)) }
    #expect(held.take(2) === calls[1] && held.take(2) == nil && held.count == 3)
    let (read, unread) = held.takeAll(readBytes: 29)
    #expect(read.map(ObjectIdentifier.init) == [calls[0]].map(ObjectIdentifier.init))
    #expect(unread.map(ObjectIdentifier.init) == [calls[2], calls[3]].map(ObjectIdentifier.init))
    #expect(held.count == 0)
  }
}
