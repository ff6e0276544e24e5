import Batch
import Clockwork
import Net

/// The dead letters (copies of failed tasks) of one segment, which is one of the batches that make up a queue.
///
/// The journal stores the log as a pool (a durable list of numbered items). This class performs the reads and writes,
/// and `DeadLetterIndex` tracks each item's state.
///
/// Guarded by: the loop's thread.
final class DeadLetterLog {
  /// Items in ascending order. `bytes` is nil for a corrupt item.
  typealias Items = [(item: Int, bytes: ArraySlice<UInt8>?)]

  let name: DeadLetterLogName
  /// Whether the log is corrupt, in which case some records of retries may be lost.
  let isCorrupt: Bool
  private(set) var index: DeadLetterIndex
  private(set) var isRemoved = false
  var onUnpinned: (DeadLetterLog) -> Void = { _ in }
  private let journal: PoolJournal
  private let writer: JournalWriter
  private var pins = 0

  init(
    _ name: DeadLetterLogName, _ index: DeadLetterIndex, isCorrupt: Bool, _ journal: PoolJournal,
    _ writer: JournalWriter
  ) {
    self.name = name
    self.index = index
    self.isCorrupt = isCorrupt
    self.journal = journal
    self.writer = writer
  }

  /// The ID of the pool that stores the log.
  var id: UUIDv7 { journal.id }
  var byteCount: Int { journal.byteCount }
  var isPinned: Bool { pins > 0 }

  /// Prevents deletion of the log until `unpin` is called. A deletion would complete pending writes without making them
  /// durable.
  func pin() { pins += 1 }

  func unpin() {
    pins -= 1
    if pins == 0 { onUnpinned(self) }
  }

  /// Appends the failures among the segment's results up to sequence number `seq`.
  ///
  /// - Parameters:
  ///   - time: the total time that coordinators have run on this journal, in milliseconds.
  ///   - then: called with nil once the items are durable, or with an error if none was stored.
  func append(_ items: [ArraySlice<UInt8>], through seq: Int, at time: Int64, _ then: @escaping (Problem?) -> Void) {
    let offer = ItemOffer(items, .once, from: .results(of: name.segment, through: seq, uptime: time))
    PoolIntake(id: id, name: name.text, writer: writer).add(offer) { [self, count = items.count] problem in
      if problem == nil { index.append(count, through: seq, at: time) }
      then(problem)
    }
  }

  /// Records that the segment's results up to `seq` contain no more failures to copy.
  func skip(through seq: Int) { index.skip(through: seq) }

  /// Moves pending items to a final state. The change takes effect immediately, and `then` is called once it is
  /// durable.
  func settle(_ items: [Int], as state: DeadLetterIndex.State, _ then: @escaping () -> Void = {}) {
    let settlements = index.settle(items, as: state)
    pin()
    if !settlements.isEmpty { writer.feed(.itemsSettled(id, settlements)) }
    let request = writer.request { [self] _ in
      unpin()
      then()
    }
    // The barrier completes the request once all earlier writes to this pool are durable.
    writer.feed(.barrier(id, request))
  }

  /// Reads a prefix of `items`: at least one item, and up to about `bytes` bytes.
  func read(_ items: [Int], upTo bytes: Int, _ then: @escaping (Result<Items, UnreadableLog>) -> Void) {
    journal.read(items, upTo: bytes) { read in
      then(
        read.map { bytesByItem, isCut in
          // If the read stopped at the byte limit, the items after the last one found are unread, not corrupt.
          let last = isCut ? bytesByItem.keys.max() ?? .max : .max
          return items.prefix { $0 <= last }.map { ($0, bytesByItem[$0]) }
        })
    }
  }

  func remove() {
    isRemoved = true
    writer.feed(.removePool(id, writer.request { _ in }))
  }
}
