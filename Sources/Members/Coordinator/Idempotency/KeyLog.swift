import Batch
import Clockwork
import Loop
import Net

/// A durable log of the idempotency keys of some closed segments of one queue. The journal stores it as a pool, whose
/// items are `KeyPage`s. The origin of a segment's last items names that segment, which marks its keys as complete.
///
/// Guarded by: the loop's thread.
final class KeyLog {
  let name: KeyLogName
  /// The time of its newest page that was read or written. Nil if there is none.
  private(set) var newestTime: Int64?
  /// The segments whose keys were complete in this log at startup.
  private(set) var restoredSegments: [UUIDv7] = []
  private let journal: PoolJournal
  private let writer: JournalWriter

  private init(_ name: KeyLogName, _ journal: PoolJournal, _ writer: JournalWriter) {
    self.name = name
    self.journal = journal
    self.writer = writer
    // A segment cannot be deleted before its keys are stored.
    journal.grantReserve()
  }

  convenience init(creating name: KeyLogName, in journal: Journal) {
    var random = SystemRandomNumberGenerator()
    let now = WallClock.now
    let manifest = PoolManifest(id: UUIDv7(at: now, using: &random), name: name.text, createdAt: now, use: .once)
    self.init(name, journal.createPool(manifest), journal.writer)
  }

  /// Nil if the pool is not a key log.
  convenience init?(restoring recovery: PoolRecovery, in journal: Journal) {
    guard let manifest = recovery.manifest, let name = KeyLogName(manifest.name) else { return nil }
    self.init(name, journal.restorePool(manifest.id, recovery), journal.writer)
    if recovery.corruptionReports.isEmpty { restoredSegments = Array(recovery.resultsThrough.keys) }
  }

  /// The ID of the pool that stores the log.
  var id: UUIDv7 { journal.id }
  var byteCount: Int { journal.byteCount }

  /// - Parameters:
  ///   - segment: the segment whose keys are complete with these pages, if any.
  ///   - then: called with nil once the pages are durable, or with an error if none was stored.
  func append(_ pages: ArraySlice<KeyPage>, completing segment: UUIDv7?, _ then: @escaping (Problem?) -> Void) {
    for page in pages { include(page.time) }
    let offer = ItemOffer(pages.map { $0.bytes[...] }, .once, from: segment.map { .results(of: $0, through: 0) })
    PoolIntake(id: id, name: name.text, writer: writer).add(offer) { [self] failure in
      // The table has these keys too, and they must not take their memory twice.
      journal.dropCachedItems()
      then(failure)
    }
  }

  /// Reads a bounded number of pages, of which it skips the corrupt ones.
  ///
  /// - Parameters:
  ///   - load: adds a page to the table, and returns the time that it has there.
  ///   - then: receives the number of the page to continue with, or nil at the end of the log.
  func read(
    from first: Int, load: @escaping (KeyPage) -> Int64, _ then: @escaping (Result<Int?, UnreadableLog>) -> Void
  ) {
    let numbers = Array((first..<writer.machine.offered(to: id)).prefix(CoordinatorLimits.keyPagesPerTurn))
    guard !numbers.isEmpty else { return then(.success(nil)) }
    journal.read(numbers, upTo: .max) { [self] read in
      guard case .success(let (items, _)) = read else { return then(.failure(UnreadableLog())) }
      for page in numbers.compactMap({ items[$0].flatMap(KeyPage.init) }) { include(load(page)) }
      then(.success(first + numbers.count))
    }
  }

  func remove() { writer.feed(.removePool(id, writer.request { _ in })) }

  private func include(_ time: Int64) { newestTime = max(newestTime ?? time, time) }
}
