import Clockwork
import Testing

@testable import Swim

@Suite("the broadcast queue")
struct BroadcastQueueTests {
  private func news(_ name: String, _ metaBytes: Int = 0) -> Message {
    .alive(
      Alive(
        incarnation: 1, node: name, address: Lab.home, meta: Array(repeating: 7, count: metaBytes),
        versions: .memberlistDefault))
  }

  private func names(_ messages: [Message]) -> [String] {
    messages.compactMap { if case .alive(let claim) = $0 { claim.node } else { nil } }
  }

  @Test("a newer broadcast about a member replaces the queued one")
  func replaced() {
    var queue = BroadcastQueue()
    queue.enqueue(news("a"), about: "a")
    queue.enqueue(.dead(Lab.accusation("a", by: "x")), about: "a")
    #expect(queue.dequeue(capacity: 1400, maxMessages: 127, transmitLimit: 4) == [.dead(Lab.accusation("a", by: "x"))])
    #expect(queue.count == 1)
  }

  @Test("a broadcast is removed when it reaches the retransmit limit")
  func limit() {
    var queue = BroadcastQueue()
    queue.enqueue(news("a"), about: "a")
    queue.enqueue(news("b"), about: "b")
    for _ in 0..<3 { #expect(queue.dequeue(capacity: 1400, maxMessages: 127, transmitLimit: 3).count == 2) }
    #expect(queue.isEmpty)
    #expect(!queue.contains("a"))
  }

  @Test("broadcasts are ordered by fewest transmissions, then largest size, then newest")
  func order() {
    var queue = BroadcastQueue()
    for name in ["a", "b"] { queue.enqueue(news(name), about: name) }
    #expect(names(queue.dequeue(capacity: 1400, maxMessages: 127, transmitLimit: 9)) == ["b", "a"])
    for (name, size) in [("c", 0), ("d", 40), ("e", 0)] { queue.enqueue(news(name, size), about: name) }
    #expect(names(queue.dequeue(capacity: 1400, maxMessages: 127, transmitLimit: 9)) == ["d", "e", "c", "b", "a"])
  }

  @Test("a broadcast that does not fit stays queued, and smaller ones are sent instead")
  func fit() {
    var queue = BroadcastQueue()
    queue.enqueue(news("long", 300), about: "long")
    queue.enqueue(news("s1"), about: "s1")
    queue.enqueue(news("s2"), about: "s2")
    let size = news("s1").encoded.count + Packet.partLengthBytes
    #expect(names(queue.dequeue(capacity: 2 * size, maxMessages: 127, transmitLimit: 9)) == ["s2", "s1"])
    #expect(names(queue.dequeue(capacity: 1400, maxMessages: 1, transmitLimit: 9)) == ["long"])
  }

  @Test("ten thousand broadcasts are each transmitted up to the limit before the queue is empty")
  func many() {
    var queue = BroadcastQueue()
    for number in 0..<10_000 { queue.enqueue(news("n\(number)", number % 7), about: "n\(number)") }
    var taken = 0
    while !queue.isEmpty { taken += queue.dequeue(capacity: 1398, maxMessages: 127, transmitLimit: 2).count }
    #expect(taken == 20_000)
  }
}
