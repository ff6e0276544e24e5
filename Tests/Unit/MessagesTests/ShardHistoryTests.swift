import Clockwork
import Messages
import Testing

@Suite struct ShardHistoryTests {
  private static func ids(_ count: Int) -> [UUIDv7] {
    var generator = SplitMix64(seed: 1)
    return (0..<count).map { UUIDv7(at: Timestamp(milliseconds: Int64($0)), using: &generator) }
  }

  @Test("a shard that was never accepted is proven missing until a shard with a later id is evicted")
  func missing() {
    var history = ShardHistory(id: 7, maxShardCount: 2)
    var ids = Self.ids(6)
    let missing = ids.remove(at: 1)
    for id in ids[..<3] { history.record(id) }
    #expect(history.proof(ofMissing: missing) == 7)
    history.record(ids[3])
    #expect(history.proof(ofMissing: missing) == nil && history.proof(ofMissing: ids[4]) == 7)
  }

  @Test(
    "an accepted shard is never proven missing, in whatever order the ids arrive",
    arguments: 1...10 as ClosedRange<UInt64>)
  func taken(seed: UInt64) {
    var history = ShardHistory(id: 7, maxShardCount: 5)
    var generator = SplitMix64(seed: seed)
    let ids = (Self.ids(40) + Self.ids(10)).shuffled(using: &generator)
    for (offset, id) in ids.enumerated() {
      history.record(id)
      #expect(ids[...offset].allSatisfy { history.proof(ofMissing: $0) == nil })
    }
  }
}
