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

  init(_ id: UUIDv7, _ engine: any JournalEngine, places: SparsePlaces = SparsePlaces()) {
    (self.id, self.engine, items, self.places) = (id, engine, LogID(id, .items), places)
  }

  var byteCount: Int { engine.end(of: items) + engine.end(of: LogID(id, .uses)) }

  func appended(_ chunk: LogChunk, at offset: Int) { places.note(chunk, at: offset) }
  func truncated(at offset: Int, total: Int) { places.cut(at: offset) }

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
