import Batch
import Clockwork
import Net

/// A durable log of dead letters, which are copies of failed tasks that a user can inspect, retry or discard. A queue
/// is a chain of batches (segments), and each segment has its own log.
///
/// The journal stores the log as a pool (a durable list of numbered items), with one item for each dead letter. An item
/// is pending until it is settled, that is, marked as retried or dismissed. `DeadLetterIndex` tracks these states in
/// memory, and this class performs the reads and writes.
///
/// Guarded by: the loop's thread.
final class DeadLetterLog {
  /// Items in ascending order. `bytes` is nil for a corrupt item.
  typealias Items = [(item: Int, bytes: ArraySlice<UInt8>?)]

  let name: DeadLetterLogName
  /// Whether the log is corrupt. A dead letter that was already retried may then appear as pending again.
  let isCorrupt: Bool
  private(set) var index: DeadLetterIndex
  private(set) var isRemoved = false
  /// Called when the last pin is removed, after which the log may be deleted.
  var onUnpinned: (DeadLetterLog) -> Void = { _ in }
  /// Called when dead letters were added or settled.
  var onChanged: (DeadLetterLog) -> Void = { _ in }
  private let journal: PoolJournal
  private let writer: JournalWriter
  /// The number of calls to `pin` that have no matching `unpin` yet.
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
    // Its segment cannot be deleted before the copies are stored, nor the log before they are settled.
    journal.grantReserve()
  }

  /// The ID of the pool that stores the log.
  var id: UUIDv7 { journal.id }
  var byteCount: Int { journal.byteCount }
  var isPinned: Bool { pins > 0 }

  /// Prevents deletion of the log until `unpin` is called. Hold a pin while writing, because a deletion calls the
  /// completions of pending writes although they never became durable.
  func pin() { pins += 1 }

  func unpin() {
    pins -= 1
    if pins == 0 { onUnpinned(self) }
  }

  /// Appends dead letters, and records that the segment's results were examined up to sequence number `seq`.
  ///
  /// - Parameters:
  ///   - items: the encoded dead letters.
  ///   - time: the total time that coordinators have run on this journal, in milliseconds.
  ///   - then: called with nil once the items are durable, or with an error if none was stored.
  func append(_ items: [ArraySlice<UInt8>], through seq: Int, at time: Int64, _ then: @escaping (Problem?) -> Void) {
    // The origin (`from`) is stored with the items, so that copying resumes after `seq` following a restart.
    let offer = ItemOffer(items, .once, from: .results(of: name.segment, through: seq, uptime: time))
    PoolIntake(id: id, name: name.text, writer: writer).add(offer) { [self, count = items.count] problem in
      if problem == nil { index.append(count, through: seq, at: time) }
      onChanged(self)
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
    onChanged(self)
    if !settlements.isEmpty { writer.feed(.itemsSettled(id, settlements)) }
    let request = writer.request { [self] _ in
      unpin()
      then()
    }
    // The barrier completes the request once all earlier writes to this pool are durable.
    writer.feed(.barrier(id, request))
  }

  /// Reads the items with these ascending numbers. Stops after about `bytes` bytes, but reads at least one item.
  func read(_ items: [Int], upTo bytes: Int, _ then: @escaping (Result<Items, UnreadableLog>) -> Void) {
    journal.read(items, upTo: bytes) { read in
      then(
        read.map { bytesByItem, isCut in
          // `isCut` means that the read stopped at the byte limit. The items after the last one found are then unread,
          // not corrupt, so omit them. `.max` omits nothing.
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
