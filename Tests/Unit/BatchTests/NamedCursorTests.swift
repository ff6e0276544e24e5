import Clockwork
import JSON
import Testing

@testable import Batch

@Suite("The cursors for which a queue keeps results") struct NamedCursorTests {
  /// A queue whose segments have two results each, and what it stores of its cursors.
  private struct Queue {
    /// Late enough that no segment is kept for its idempotency keys.
    static let now: Int64 = 1_000_000

    var chain: QueueChain
    private var stored = BatchChange()
    private(set) var writes = 0

    /// Segment `n` ends at the time `n`, except for the last one and those in `unfinished`.
    init(segments: Int, unfinished: Set<Int> = [], holds: Bool = false, maxAge: Int64 = .max) {
      chain = QueueChain(
        id: Self.id(1), holdsResults: holds, limits: .init(storageBytes: 1 << 20, maxUnreadAge: maxAge), generation: 1)
      for number in 1...segments {
        chain.insert(Self.id(number), number: number)
        chain.publish(number, results: 2)
        if number < segments, !unfinished.contains(number) { finish(number) }
      }
    }

    static func id(_ number: Int) -> UUIDv7 { UUIDv7(at: Timestamp(milliseconds: 1), random: 0, UInt64(number) << 2) }

    mutating func finish(_ number: Int) {
      chain.finish(number, .init(counts: TaskCounts(), isCancelled: false, bytes: 1, at: Int64(number)))
    }

    /// Acknowledges the queue's first `results` results.
    mutating func acknowledge(_ results: Int, as name: String) throws {
      var cursor = chain.oldestCursor
      for _ in 0..<results {
        let read = try #require(try chain.nextRead(&cursor))
        chain.advance(&cursor, in: read, through: read.after + 1, line: [])
      }
      try chain.acknowledge(cursor, as: name, at: Self.now)
      try store()
    }

    mutating func store() throws {
      var change = BatchChange()
      change.queue = stored.queue.change(storing: chain.cursors)
      if !change.isEmpty { writes += 1 }
      stored.merge(try BatchChange(try JSONValue.parse(change.bytes)))
    }

    /// Continues with a chain that has only the stored cursors, and has released nothing.
    mutating func restart(as fresh: Queue) throws {
      chain = fresh.chain
      chain.restore(try BatchChange(try JSONValue.parse(stored.bytes)).queue.cursors)
    }

    mutating func release(at time: Int64 = now) -> [Int] {
      chain.release(upTo: .max, at: time).map { Int($0.low & 0xffff) }
    }
  }

  @Test("a segment is released once every cursor has passed it or is forgotten", arguments: [false, true])
  func slowest(holds: Bool) throws {
    var queue = Queue(segments: 1, holds: holds)
    for name in ["fast", "slow"] { try queue.acknowledge(0, as: name) }
    try queue.restart(as: Queue(segments: 5, holds: holds))
    try queue.acknowledge(8, as: "fast")
    #expect(queue.release().isEmpty)
    try queue.acknowledge(3, as: "slow")
    #expect(queue.release() == [1] && queue.chain.unreadCounts.map(\.unread) == [2, 7])
    #expect(queue.chain.slowestCursor?.name == "slow" && queue.chain.finished.unacknowledgedBytes == 3)
    queue.chain.forgetCursor(named: "slow")
    try queue.store()
    try queue.restart(as: Queue(segments: 5, holds: holds))
    #expect(queue.release() == [1, 2, 3, 4] && queue.chain.slowestCursor == nil)
  }

  @Test("without a cursor, only a queue with hold keeps results", arguments: [false, true])
  func none(holds: Bool) {
    var queue = Queue(segments: 3, holds: holds)
    #expect(queue.release() == (holds ? [] : [1, 2]))
  }

  @Test("a cursor is stored when it is new or reaches another segment, and not for each page")
  func writes() throws {
    var queue = Queue(segments: 2, unfinished: [1])
    for results in 1...2 { try queue.acknowledge(results, as: "c") }
    #expect(queue.writes == 1 && queue.chain.unreadCounts.map(\.unread) == [2])
    queue.finish(1)
    try queue.acknowledge(2, as: "c")
    try queue.restart(as: Queue(segments: 2))
    #expect(queue.writes == 2 && queue.release() == [1])
  }

  @Test("a new or rewound cursor takes no released segment back, also after a restart", arguments: [false, true])
  func released(isReleasedFirst: Bool) throws {
    var queue = Queue(segments: 5, unfinished: [2])
    try queue.acknowledge(10, as: "rewound")
    if isReleasedFirst { #expect(queue.release() == [1, 3, 4]) }
    for name in ["new", "rewound"] { try queue.acknowledge(0, as: name) }
    #expect(queue.chain.unreadCounts.map(\.unread) == [10, 10])
    try queue.restart(as: Queue(segments: 7))
    #expect(queue.release() == [1, 3, 4])
  }

  @Test("the age limit ends a cursor's hold, but not in a queue with hold", arguments: [false, true])
  func age(holds: Bool) throws {
    var queue = Queue(segments: 1)
    try queue.acknowledge(0, as: "c")
    try queue.restart(as: Queue(segments: 4, holds: holds, maxAge: Queue.now))
    #expect(queue.release().isEmpty && queue.release(at: Queue.now + 3) == (holds ? [] : [1, 2]))
  }

  @Test("a cursor whose results were deleted does not become a new one, which could never advance")
  func expired() throws {
    var queue = Queue(segments: 3)
    let cursor = queue.chain.oldestCursor
    queue.chain.remove(1)
    #expect(throws: QueueChain.CursorError.self) { try queue.chain.acknowledge(cursor, as: "c", at: Queue.now) }
    #expect(queue.chain.cursors.isEmpty)
  }

  @Test("a queue has at most 100 cursors, and those continue")
  func limit() throws {
    var queue = Queue(segments: 1)
    for number in 1...100 { try queue.acknowledge(0, as: "c\(number)") }
    #expect(throws: QueueChain.CursorError.tooMany) { try queue.acknowledge(0, as: "c101") }
    try queue.acknowledge(1, as: "c100")
  }
}
