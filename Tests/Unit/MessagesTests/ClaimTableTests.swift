import Clockwork
import Testing

@testable import Messages

@Suite struct ClaimTableTests {
  private let first = ShardSender(name: "c", epoch: 5, token: 1)
  private let batch = UUIDv7("0197a000-0000-7000-8000-000000000001")!

  @Test("an older epoch is refused, and so is the same epoch from another process")
  func successors() {
    var table = ClaimTable(maxIdentities: 3)
    table.recordHolder(first, live: [])
    for sender in [ShardSender(name: "c", epoch: 4), ShardSender(name: "c", epoch: 5, token: 2)] {
      #expect(table.successor(of: sender) == ClaimHolder(epoch: 5, token: 1))
    }
    for sender in [first, ShardSender(name: "c", epoch: 6), ShardSender(name: "d", epoch: 1, token: 2)] {
      #expect(table.successor(of: sender) == nil)
    }
  }

  @Test("a process that raises its epoch keeps its record, and its in-flight requests are still accepted")
  func raisedEpoch() {
    var table = ClaimTable(maxIdentities: 3)
    table.recordHolder(first, live: [])
    table.recordProgress(durableBytes: 90, of: batch, from: first)
    table.recordHolder(ShardSender(name: "c", epoch: 9, token: 1), live: [])
    #expect(table.successor(of: first) == nil)
    table.recordHolder(first, live: [])
    table.recordProgress(durableBytes: 40, of: batch, from: first)
    #expect(table["c"]?.epoch == 9 && table.record(of: "c").durableBytes == [batch: 90])
  }

  @Test("a claim fails if the holder has made progress since it was checked, and may be repeated once granted")
  func conditionalClaim() {
    var table = ClaimTable(maxIdentities: 3)
    table.recordHolder(first, live: [])
    func claim(epoch: Int, _ revision: Int) -> Bool {
      table.claim(ClaimRequest(sender: ShardSender(name: "c", epoch: epoch, token: 2), revision: revision), live: [])
    }
    let checked = table.record(of: "c").revision
    table.recordProgress(durableBytes: 90, of: batch, from: first)
    let current = table.record(of: "c").revision
    #expect(!claim(epoch: 6, checked) && !claim(epoch: 5, current))
    #expect(claim(epoch: 6, current) && claim(epoch: 6, current))
    #expect(table.successor(of: first) != nil && table.record(of: "c").durableBytes.isEmpty)
  }

  @Test("the record keeps the latest batches, fits its limit, and survives a round trip")
  func bounded() {
    var table = ClaimTable(maxIdentities: 3)
    var generator = SplitMix64(seed: 1)
    table.recordHolder(first, live: [])
    let batches = (0..<5_000).map { UUIDv7(at: Timestamp(milliseconds: $0), using: &generator) }
    for batch in batches { table.recordProgress(durableBytes: .max, of: batch, from: first) }
    let record = table.record(of: "c")
    #expect(record.durableBytes.count <= 2 * ClaimTable.retainedBatchCount)
    #expect(batches.suffix(ClaimTable.retainedBatchCount).allSatisfy { record.durableBytes[$0] != nil })
    #expect(record.bytes.count < ClaimRecord.maxBytes && ClaimRecord(record.bytes) == record)
  }

  @Test("over the limit, the least recently active identity is evicted, but never one that has shards")
  func forgetting() {
    var table = ClaimTable(maxIdentities: 3)
    func note(_ name: String, _ epoch: Int, live: Set<String> = []) {
      table.recordHolder(ShardSender(name: name, epoch: epoch, token: UInt64(epoch)), live: live)
    }
    func epochs() -> [Int?] { ["a", "b", "c", "d", "e"].map { table[$0]?.epoch } }
    for (name, epoch) in [("a", 5), ("b", 6), ("c", 7), ("b", 8)] { note(name, epoch) }
    note("d", 1, live: ["a"])
    #expect(epochs() == [5, 8, nil, 1, nil])
    note("e", 2, live: ["a", "b", "d"])
    note("a", 9)
    #expect(epochs() == [9, 8, nil, 1, 2])
  }
}
