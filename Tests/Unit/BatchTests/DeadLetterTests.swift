import Clockwork
import JSON
import Testing

@testable import Batch

@Suite("Dead letters") struct DeadLetterTests {
  private static func id(_ number: Int) -> UUIDv7 { UUIDv7(at: Timestamp(milliseconds: Int64(number)), random: 0, 0) }

  private static func name(_ queue: Int, _ segment: Int) -> DeadLetterLogName {
    DeadLetterLogName(queue: id(queue), segment: id(segment))
  }

  @Test("a retried task is unchanged, except that it loses its delay and its deduplication key")
  func taskToRetry() throws {
    let task = #"{"task":"http","id":"a","delay_s":60,"once":"k","attempts":2,"args":{"body":"b","url":"http://a/"}}"#
    let line = ResultLine(
      seq: 7, status: .error, bytes: Array((#"{"seq":7,"index":4,"status":"error"}"# + "\n").utf8)[...])
    let letter = DeadLetter(DeadLetter.item(task: Array(task.utf8)[...], result: line))
    #expect(letter.seq == 7 && letter.index == 4 && letter.status == .error)
    let retried = String(decoding: try #require(letter.taskToRetry(timeout: nil)).bytes, as: UTF8.self)
    #expect(retried == #"{"task":"http","id":"a","attempts":2,"args":{"body":"b","url":"http://a/"}}"#)
    #expect(DeadLetter(DeadLetter.item(task: nil, result: line)).taskToRetry(timeout: nil) == nil)
  }

  @Test(
    "only a task that has timed out gets the queue's changed timeout, and only a longer one",
    arguments: [("timeout", 5_000, true), ("timeout", 60_000, false), ("internal", 5_000, false)])
  func changedTimeout(code: String, milliseconds: Int, isChanged: Bool) throws {
    let result = #"{"status":"error","error":{"code":"\#(code)"},"duration_ms":\#(milliseconds)}"#
    let letter = DeadLetter(Array(#"{"task":{"task":"echo"},"result":\#(result)}"#.utf8)[...])
    let retried = try #require(letter.taskToRetry(timeout: .int(20)))
    #expect(String(decoding: retried.bytes, as: UTF8.self).contains(#""timeout_s":20"#) == isChanged)
  }

  @Test("stored log names and keys keep their format, and a client's names and keys are never parsed as such")
  func spelling() {
    let queue = Self.id(1).text
    let segment = Self.id(2).text
    #expect(DeadLetterLogName("dead letters \(queue) \(segment)") == Self.name(1, 2))
    #expect(DeadLetterLogName(Self.name(1, 2).text) == Self.name(1, 2) && DeadLetterLogName("dead-letters") == nil)
    let key = DeadLetterKey(segment: Self.id(2), items: [0, 1, 2, 5, 7, 8])
    #expect(key.text == "dead letters\n\(segment)\n0-2,5,7-8" && DeadLetterKey(key.text) == key)
    #expect(DeadLetterKey("dead letters \(segment) 1") == nil)
    #expect(DeadLetterKey("dead letters\n\(segment)\n0-999")?.items.count == 1_000)
    for items in ["0-1000", "0-999,1001", "3,2", "2-1", "1,1", "1-2-3", "a", "4294967296"] {
      #expect(DeadLetterKey("dead letters\n\(segment)\n\(items)") == nil, "\(items)")
    }
  }

  @Test("an item is retried or dismissed only once, and a restart recovers the same states, position and age")
  func recovery() {
    let name = Self.name(1, 2)
    var index = DeadLetterIndex()
    index.append(4, through: 90, at: 5_000)
    #expect(index.uncopied(of: 6, among: 100) == 2 && index.uncopied(of: 6, among: 90) == 0)
    let settlements = index.settle([1, 9], as: .removed) + index.settle([1, 2], as: .dismissed)
    #expect(settlements.map(\.use.item) == [1, 2])

    func payload(_ record: JournalRecord) -> ArraySlice<UInt8> {
      var writer = RecordWriter()
      record.write(into: &writer)
      return writer.bytes.dropFirst(RecordFrame.headerBytes)
    }
    var recovery = PoolRecovery()
    let origin = ItemOrigin.results(of: name.segment, through: 90, uptime: 5_000)
    recovery.applyItemRecord(payload(.itemsAccepted(total: 4, origin: origin.bytes[...])), at: 0)
    recovery.applyUseRecord(payload(.itemsSettled(settlements)))
    for each in [index, DeadLetterIndex(recovery, of: name)] {
      #expect(each.items(.pending, from: 0, upTo: 9) == [0, 3] && each.items(.removed, from: 0, upTo: 9) == [1])
      #expect(each.pending == 2 && each.removed == 1 && each.lastExaminedSeq == 90 && each.copiedAt == 5_000)
    }
  }

  @Test("dead letters are counted by queue, however many logs they fill, and never dropped for space")
  func counts() {
    var retention = DeadLetterRetention(age: 20_000)
    for segment in 1...10_001 { retention.update(Self.name(1, segment), Self.log(at: Int64(segment))) }
    retention.update(Self.name(2, 20_000), Self.log(at: 0))
    #expect(retention.nextExpired(at: 20_000) == nil)
    retention.update(Self.name(1, 7), Self.log(pending: 1, at: 7))
    retention.update(Self.name(1, 8), nil)
    #expect(retention.pending(in: Self.id(1)) == 9_999 * 3 + 1 && retention.pending(in: Self.id(2)) == 3)
    #expect(retention.bytes(of: Self.id(1)) == 10_000 << 30 && retention.bytes == 10_001 << 30)
  }

  @Test("a log expires at the age limit unless it is still needed, and is announced in the last fifth of that")
  func age() {
    var retention = DeadLetterRetention(age: 1_000)
    retention.update(Self.name(1, 3), Self.log(at: 30))
    retention.update(Self.name(1, 1), Self.log(at: 10, mayExpire: false))
    retention.update(Self.name(1, 2), Self.log(at: 20))
    #expect([810, 811, 831].map { retention.expiringSoon(in: Self.id(1), at: $0) } == [0, 3, 9])
    #expect(retention.nextExpired(at: 1_020) == nil && retention.nextExpired(at: 1_021) == Self.name(1, 2))
    retention.exemptQueues = [Self.id(1)]
    #expect(retention.nextExpired(at: 2_000) == nil)
  }

  private static func log(pending: Int = 3, at time: Int64, mayExpire: Bool = true) -> DeadLetterRetention.Log {
    DeadLetterRetention.Log(pending: pending, bytes: 1 << 30, copiedAt: time, mayExpire: mayExpire)
  }

  @Test("a segment whose failures are not copied yet is not released, and does not block other segments")
  func release() {
    var chain = QueueChain(id: Self.id(1), holdsResults: false, limits: .init(storageBytes: 1 << 20), generation: 1)
    for number in 1...4 { chain.insert(Self.id(number), number: number) }
    for number in 1...3 { chain.finish(number, .init(counts: TaskCounts(), isCancelled: false, bytes: 1)) }
    #expect(chain.release(upTo: 1, at: 0) { $0.number != 1 } == [Self.id(2)])
    #expect(chain.releasable(at: 0).map(\.number) == [1, 3] && chain.release(upTo: 9, at: 0) == [1, 3].map(Self.id))
  }

  @Test("the range of segments whose dead letters may be stale is stored with the journal's term, and never shrinks")
  func doubt() {
    var doubt = DataDoubt(lastSegment: Self.id(5))
    doubt.widen(to: DataDoubt(lastSegment: Self.id(3)))
    let stored = DataDoubt(term: .object { doubt.write(into: &$0) })
    #expect(
      stored.covers(segment: Self.id(5)) && !stored.covers(segment: Self.id(6)) && !stored.covers(pool: Self.id(1)))
  }
}
