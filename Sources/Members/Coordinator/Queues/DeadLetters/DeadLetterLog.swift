import Batch
import Clockwork
import Net

/// The dead letters of one segment, stored as a pool: the shell of a `DeadLetterIndex`.
///
/// Guarded by: the loop's thread.
final class DeadLetterLog {
  /// Items in ascending order. One without bytes is corrupt.
  typealias Items = [(item: Int, bytes: ArraySlice<UInt8>?)]

  let name: DeadLetterLogName
  /// Some records of what was retried may be lost.
  let isDamaged: Bool
  private(set) var index: DeadLetterIndex
  private(set) var isRemoved = false
  var onUnpinned: (DeadLetterLog) -> Void = { _ in }
  private let journal: PoolJournal
  private let writer: JournalWriter
  private var pins = 0

  init(
    _ name: DeadLetterLogName, _ index: DeadLetterIndex, isDamaged: Bool, _ journal: PoolJournal,
    _ writer: JournalWriter
  ) {
    self.name = name
    self.index = index
    self.isDamaged = isDamaged
    self.journal = journal
    self.writer = writer
  }

  /// That of its pool.
  var id: UUIDv7 { journal.id }
  var byteCount: Int { journal.byteCount }
  var isPinned: Bool { pins > 0 }

  /// Keeps it from being deleted. A deletion would complete its writes without making them durable.
  func pin() { pins += 1 }

  func unpin() {
    pins -= 1
    if pins == 0 { onUnpinned(self) }
  }

  /// - Parameter then: called once the items are durable, or none of them is kept.
  func append(_ items: [ArraySlice<UInt8>], through seq: Int, at time: Int64, _ then: @escaping (Problem?) -> Void) {
    let offer = ItemOffer(items, .once, from: .results(of: name.segment, through: seq, workedAt: time))
    PoolIntake(id: id, name: name.text, writer: writer).add(offer) { [self, count = items.count] problem in
      if problem == nil { index.append(count, through: seq, at: time) }
      then(problem)
    }
  }

  func skip(through seq: Int) { index.skip(through: seq) }

  /// Takes effect at once, and calls `then` when it is durable.
  func settle(_ items: [Int], as state: DeadLetterIndex.State, _ then: @escaping () -> Void = {}) {
    let settlements = index.settle(items, as: state)
    pin()
    if !settlements.isEmpty { writer.feed(.itemsSettled(id, settlements)) }
    let request = writer.request { [self] _ in
      unpin()
      then()
    }
    writer.feed(.barrier(id, request))
  }

  /// Reads the first of these items, and more up to about so many bytes.
  func read(_ items: [Int], upTo bytes: Int, _ then: @escaping (Result<Items, UnreadableLog>) -> Void) {
    journal.read(items, upTo: bytes) { read in
      then(
        read.map { found, isCut in
          let last = isCut ? found.keys.max() ?? .max : .max
          return items.prefix { $0 <= last }.map { ($0, found[$0]) }
        })
    }
  }

  func remove() {
    isRemoved = true
    writer.feed(.removePool(id, writer.request { _ in }))
  }
}
