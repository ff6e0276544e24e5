import Batch
import Clockwork

/// The index of one pool's logs: the log of its items, numbered from 0, and the log of the uses that are over.
///
/// Two logs, for what comes of a call that finds no room is taken back from the first one; a use never is. Memory holds
/// a place for each 8 KiB of items.
/// Guarded by: the loop's thread.
final class PoolJournal: LogIndex {
  let id: UUIDv7
  private let engine: any JournalEngine
  private let items: LogID
  private var places: SparsePlaces
  /// Empty once the pool is exhausted, because retention may then delete it.
  let account = StorageAccount()

  init(_ id: UUIDv7, _ engine: any JournalEngine, places: SparsePlaces = SparsePlaces()) {
    (self.id, self.engine, items, self.places) = (id, engine, LogID(id, .items), places)
    account.footprint.stored = byteCount
  }

  var byteCount: Int { engine.end(of: items) + engine.end(of: LogID(id, .uses)) }

  func appended(_ chunk: LogChunk, at offset: Int) {
    places.note(chunk, at: offset)
    account.footprint.stored += chunk.bytes.count
  }

  func truncated(by bytes: Int, at offset: Int, total: Int) {
    places.cut(at: offset)
    account.footprint.stored -= bytes
  }

  /// Items are taken in order, so the pending ones count as the last of the log.
  func updateAccount(for pool: Pool) {
    guard !pool.isExhausted else { return account.footprint = .zero }
    let end = SparsePlaces.Place(number: pool.count, offset: engine.end(of: items))
    let bytes = end.offset - places.estimatedOffset(of: pool.count - pool.pending, end: end)
    account.footprint = Footprint(
      stored: byteCount, reserved: Footprint.reserved(forItems: pool.pending, recordBytes: bytes))
  }

  /// Items by their numbers, ascending; one whose record is lost is left out, and all that come after so many bytes.
  func read(
    _ numbers: [Int], upTo bytes: Int,
    _ then: @escaping (Result<(items: [Int: ArraySlice<UInt8>], isCut: Bool), UnreadableLog>) -> Void
  ) {
    RecordFetch(engine, items, .item, numbers, byteLimit: bytes, in: places) { records, isCutShort in
      var found: [Int: ArraySlice<UInt8>] = [:]
      for case .item(let number, let bytes) in records { found[Int(number)] = bytes }
      return (items: found, isCut: isCutShort)
    }.start(then)
  }
}
