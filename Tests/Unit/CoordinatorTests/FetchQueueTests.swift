import Batch
import Clockwork
import Testing

@testable import Coordinator

@Suite struct FetchQueueTests {
  private let large = LogID(JournalEngineTests.batch, .tasks)
  private let other = LogID(JournalEngineTests.batch, .results)

  @Test("fetches start in order within the byte limit, and another log does not wait for them")
  func bounded() {
    let queue = FetchQueue(byteLimit: 100)
    var ends: [String: () -> Void] = [:]
    for (name, bytes) in [("a", 40), ("b", 40), ("c", 500), ("d", 1)] {
      queue.add(to: large, bytes: bytes) { ends[name] = $0 }
    }
    queue.add(to: other, bytes: 90) { ends["other"] = $0 }
    #expect(ends.keys.sorted() == ["a", "b", "other"])
    for name in ["a", "other"] { ends.removeValue(forKey: name)?() }
    #expect(ends.keys.sorted() == ["b"])
    ends.removeValue(forKey: "b")?()
    #expect(ends.keys.sorted() == ["c"])
    ends.removeValue(forKey: "c")?()
    #expect(ends.keys.sorted() == ["d"])
  }

  @Test("fetches that complete synchronously do not recurse")
  func synchronous() {
    let queue = FetchQueue(byteLimit: 0)
    var endFirst = {}
    var count = 0
    queue.add(to: large, bytes: 1) { endFirst = $0 }
    for _ in 0..<50_000 {
      queue.add(to: large, bytes: 1) { end in
        count += 1
        end()
      }
    }
    endFirst()
    #expect(count == 50_000)
  }
}
