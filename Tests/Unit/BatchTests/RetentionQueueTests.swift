import Batch
import Clockwork
import Testing

@Suite struct RetentionQueueTests {
  private final class Store {
    var queue: RetentionQueue
    var batches: [UUIDv7: RetentionQueue.Usage] = [:]

    init(headroom: Int = .max) { queue = RetentionQueue(limit: 100, headroom: headroom) }

    /// Adds a finished batch. IDs descend with `time`, so that ID order never matches the order of finishing.
    func end(
      at time: Int64, bytes: Int, streams: Int = 0, awaitsCallback: Bool = false,
      isRead: Bool = false
    )
      -> UUIDv7
    {
      let id = UUIDv7(at: Timestamp(milliseconds: 1_000 - time), random: 0, 0)
      var reads = RetentionQueue.Reads()
      reads.streams = streams
      batches[id] = RetentionQueue.Usage(bytes: bytes, reads: reads, awaitsCallback: awaitsCallback)
      queue.recordEnd(of: id, at: time, bytes: bytes, isRead: isRead)
      return id
    }

    func decide(_ bytes: Int, deadLetters: Int = 0, at now: Int64 = 100_000) -> RetentionQueue.Decision {
      let decision = queue.decide(bytes: bytes, deadLetterBytes: deadLetters, at: now) { batches[$0] }
      if case .delete(let id) = decision { delete(id) }
      return decision
    }

    func expire(at now: Int64) -> [UUIDv7] {
      let ids = queue.takeExpired(before: 5, count: 10, at: now) { batches[$0] }
      ids.forEach(delete)
      return ids
    }

    func deleteOldestRead(at now: Int64 = 100_000, graceBytes: Int = 10) -> UUIDv7? {
      let id = queue.oldestRead(at: now, graceBytes: graceBytes) { batches[$0] }
      if let id { delete(id) }
      return id
    }

    private func delete(_ id: UUIDv7) {
      batches[id] = nil
      queue.recordDeletion(of: id)
    }
  }

  @Test("unread batches are skipped while they take less than half, even if the journal is then full")
  func skipsUnread() {
    let store = Store()
    let ids = (1...4).map { store.end(at: $0, bytes: 20, isRead: $0 == 4) }
    store.queue.recordSubmission(at: 5)
    #expect(store.queue.protectedBytes == 50)
    #expect((0..<2).map { _ in store.decide(101) } == [.delete(ids[0]), .delete(ids[3])])
    #expect(store.decide(101, deadLetters: 1) == .fits && store.queue.protectedBytes == 40)
    store.queue.recordRead(of: ids[2])
    store.queue.compact { store.batches[$0] != nil }
    #expect((0..<3).map { _ in store.decide(101) } == [.delete(ids[2]), .full, .full])
    #expect(store.queue.unreadBytes == 20 && store.expire(at: 10) == [ids[1]])
  }

  @Test("an unread batch with a pending webhook is skipped too, once the unread ones take less than half")
  func skipsDeferred() {
    let store = Store()
    let ids = (1...2).map { store.end(at: $0, bytes: 30, awaitsCallback: $0 == 1) }
    store.queue.recordSubmission(at: 3)
    #expect((0..<2).map { _ in store.decide(101) } == [.delete(ids[1]), .full])
  }

  @Test("the batch that was just read stays for its client, and stops no other work")
  func justRead() {
    let store = Store()
    let first = store.end(at: 1, bytes: 20, isRead: true)
    #expect(store.decide(120, at: 10) == .fits)
    let second = store.end(at: 2, bytes: 20, isRead: true)
    #expect([140, 120].map { store.decide($0, at: 10) } == [.delete(first), .fits])
    #expect(store.decide(120, at: RetentionQueue.sparedFor + 2) == .delete(second))
  }

  @Test("no limit deletes a retry while its source is stored", arguments: [10, 150])
  func retry(bytes: Int) {
    let store = Store(headroom: 0)
    let id = store.end(at: 1, bytes: bytes, isRead: true)
    store.batches[id] = RetentionQueue.Usage(bytes: bytes, hasSource: true)
    #expect(store.decide(200) == .full && store.expire(at: 10).isEmpty)
    store.batches[id] = RetentionQueue.Usage(bytes: bytes)
    #expect(store.decide(200) == .delete(id))
  }

  @Test("a journal of old unread batches keeps a new one that has been read")
  func keepsNewest() {
    let store = Store()
    let old = (1...9).map { store.end(at: $0, bytes: 11) }
    let new = store.end(at: 10, bytes: 11)
    store.queue.recordSubmission(at: 10)
    store.queue.recordRead(of: new)
    #expect(store.decide(110) == .delete(old[0]))
  }

  @Test("a small disk costs only batches that have been read and are not in use, the oldest first")
  func smallDisk() {
    let store = Store()
    let unread = store.end(at: 1, bytes: 90)
    let busy = store.end(at: 2, bytes: 1, streams: 1, isRead: true)
    let read = (3...4).map { store.end(at: $0, bytes: 1) }
    for id in read.reversed() { store.queue.recordRead(of: id) }
    #expect((0..<3).map { _ in store.deleteOldestRead() } == read + [nil])
    store.batches[busy] = RetentionQueue.Usage(bytes: 1)
    #expect(store.deleteOldestRead() == busy && store.expire(at: 10) == [unread])
  }

  @Test("a small disk spares the latest batches that were just read, but no segment, and nothing if it is full")
  func grace() {
    let store = Store()
    let ids = zip(1..., [50, 6, 6, 50]).map { store.end(at: $0, bytes: $1, isRead: true) }
    store.batches[ids[3]] = RetentionQueue.Usage(bytes: 50, isSegment: true)
    #expect((0..<3).map { _ in store.deleteOldestRead(at: 10) } == [ids[3], ids[0], nil])
    #expect(store.deleteOldestRead(at: RetentionQueue.blocksFor + 2) == ids[1])
    #expect(store.deleteOldestRead(at: 10) == nil && store.deleteOldestRead(at: 10, graceBytes: 0) == ids[2])
  }

  @Test("batches are deleted in the order in which they finished, those with a pending webhook last")
  func order() {
    let store = Store()
    let ids = (1...3).map { store.end(at: $0, bytes: 10, awaitsCallback: $0 == 1, isRead: true) }
    store.queue.recordSubmission(at: 4)
    #expect(store.decide(100) == .fits)
    #expect((0..<4).map { _ in store.decide(101) } == [.delete(ids[1]), .delete(ids[2]), .delete(ids[0]), .full])
  }

  @Test("a batch that has just finished may exceed the limit for a while", arguments: [50, 150])
  func spared(bytes: Int) {
    let store = Store()
    let id = store.end(at: 1, bytes: bytes)
    #expect(store.decide(bytes + 90) == .fits)
    store.queue.recordSubmission(at: 11)
    #expect(store.decide(bytes + 100, at: RetentionQueue.sparedFor) == .fits)
    #expect(store.decide(bytes + 101, at: RetentionQueue.sparedFor) == .full)
    #expect(store.decide(bytes + 90, at: RetentionQueue.sparedFor + 1) == .delete(id))
  }

  @Test("unread batches beyond the headroom block new work only briefly", arguments: [0, Int.max])
  func backpressure(headroom: Int) {
    let store = Store(headroom: headroom)
    let ids = (1...2).map { store.end(at: $0, bytes: 150) }
    #expect(store.decide(300, at: 10) == .full)
    #expect(store.decide(300, at: RetentionQueue.blocksFor + 1) == .delete(ids[0]))
    #expect(store.decide(150, at: RetentionQueue.blocksFor + 2) == (headroom == 0 ? .delete(ids[1]) : .fits))
  }

  @Test("neither the size limit nor the age limit deletes a batch that is being read, unless the reader stalls")
  func reader() {
    let store = Store()
    let ids = [1, 2, 3, 6].map { store.end(at: $0, bytes: 10, streams: $0 == 1 ? 1 : 0, isRead: true) }
    store.queue.recordSubmission(at: 7)
    #expect(store.decide(120) == .delete(ids[1]))
    #expect(store.expire(at: 10) == [ids[2]])
    #expect(store.expire(at: RetentionQueue.sparedFor + 1) == [ids[0]])
  }
}
