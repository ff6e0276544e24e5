import Batch
import Clockwork

/// The in-memory index of one pool's logs. A pool is a collection of input values (items) from which batches build
/// tasks. One log holds the items, numbered from 0, and the other records each finished use of an item by a task.
///
/// The logs are separate because the item log is truncated when a request fails for lack of space, while a recorded use
/// must never be rolled back.
///
/// Guarded by: the loop's thread.
final class PoolJournal: LogIndex {
  let id: UUIDv7
  private let engine: any JournalEngine
  private let itemLog: LogID
  /// A sparse index from item numbers to offsets, with one entry for every 2 to 8 KiB of the item log.
  private var offsets: SparseIndex
  /// The pool's storage usage. It is zero once the pool is closed and used up, because retention may then delete the
  /// pool.
  let account = StorageAccount()

  init(_ id: UUIDv7, _ engine: any JournalEngine, offsets: SparseIndex = SparseIndex()) {
    self.id = id
    self.engine = engine
    itemLog = LogID(id, .items)
    self.offsets = offsets
    account.footprint.stored = byteCount
  }

  var byteCount: Int { engine.end(of: itemLog) + engine.end(of: LogID(id, .uses)) }

  /// Lets the pool use the disk's reserve for as long as it exists.
  func grantReserve() { for kind in [LogID.Kind.items, .uses] { engine.grantReserve(to: LogID(id, kind)) } }

  func dropCachedItems() { engine.dropCache(of: itemLog) }

  func appended(_ chunk: LogChunk, at offset: Int) {
    offsets.addSamples(chunk, at: offset)
    account.footprint.stored += chunk.bytes.count
  }

  func truncated(by bytes: Int, at offset: Int, total: Int) {
    offsets.truncate(at: offset)
    account.footprint.stored -= bytes
  }

  /// Updates the storage usage, including the space reserved for items that have yet to become tasks. Items are taken
  /// in order, so the estimate assumes that those items are the last ones in the log.
  func updateAccount(for pool: Pool) {
    guard !pool.isExhausted else { return account.footprint = .zero }
    let end = SparseIndex.Entry(number: pool.count, offset: engine.end(of: itemLog))
    let bytes = end.offset - offsets.estimatedOffset(of: pool.count - pool.pending, end: end)
    account.footprint = Footprint(
      stored: byteCount, reserved: Footprint.reserved(forItems: pool.pending, recordBytes: bytes))
  }

  /// Reads items by number. `numbers` must be ascending. Items whose records are lost are omitted. Reading stops after
  /// about `bytes` bytes, in which case `isCut` is true.
  func read(
    _ numbers: [Int], upTo bytes: Int,
    _ then: @escaping (Result<(items: [Int: ArraySlice<UInt8>], isCut: Bool), UnreadableLog>) -> Void
  ) {
    RecordFetch(engine, itemLog, .item, numbers, byteLimit: bytes, in: offsets) { records, isCutShort in
      var items: [Int: ArraySlice<UInt8>] = [:]
      for case .item(let number, let bytes) in records { items[Int(number)] = bytes }
      return (items: items, isCut: isCutShort)
    }.start(then)
  }
}
