import Batch
import Clockwork
import Loop

/// A journal engine that keeps its logs only in memory, so they are lost when the process exits.
///
/// Guarded by: the loop's thread.
final class MemoryEngine: JournalEngine, @unchecked Sendable {
  private let loop: EventLoop
  /// Processes large reads off the event loop.
  private let memoryReader: BackgroundThread
  private var logs: [LogID: LogPieces] = [:]
  /// The number of background reads in progress for each log. Later reads queue up after them, to complete in order.
  private var reads: [LogID: Int] = [:]
  /// For each task log, the completion of its latest commit, until the loop has handled its current events.
  private var pendingCommits: [LogID: () -> Void] = [:]
  private(set) var byteCount = 0

  let isDurable = false
  let fetches = FetchQueue()
  let failure: JournalFailure? = nil
  var onFailureChanged: () -> Void = {}

  /// - Throws: `exhausted` if the background thread cannot be created.
  init(on loop: EventLoop) throws(LoopError) {
    self.loop = loop
    memoryReader = try BackgroundThread("journal-look")
  }

  func create(_ log: LogID) {
    precondition(logs[log] == nil, "\(log) is there already")
    logs[log] = LogPieces()
  }

  /// Must not be called, because no log survives from an earlier process.
  func adopt(_ log: LogID, bytes: Int) { preconditionFailure("nothing of \(log) outlives a process") }

  func append(_ records: [UInt8], to log: LogID) -> Int {
    guard let end = logs[log]?.end else { return 0 }
    byteCount += records.count
    logs[log]?.append(records)
    return end
  }

  func end(of log: LogID) -> Int { logs[log]?.end ?? 0 }
  func pendingBytes(of log: LogID) -> Int { 0 }
  let pendingBytes = 0
  func makeDurable(_ log: LogID, _ then: @escaping () -> Void) { then() }

  /// The additions that the loop reads together share a commit, as they would on a disk, and therefore their shards.
  func makeDurableCumulatively(_ log: LogID, _ then: @escaping () -> Void) {
    guard log.kind == .tasks else { return then() }
    guard pendingCommits.updateValue(then, forKey: log) == nil else { return }
    loop.execute { [self] in pendingCommits.removeValue(forKey: log)?() }
  }

  func read<Found: Sendable>(
    _ log: LogID, _ ranges: [Range<Int>], transform: @escaping @Sendable (LogRanges) -> Found,
    then: @escaping (Found) -> Void
  ) {
    let excerpt = logs[log].map { LogExcerpt(ranges, of: $0) }
    let work: @Sendable () -> Found = { transform { excerpt?.bytes(of: $0) } }
    // A small read runs synchronously, unless it would overtake an earlier read.
    guard logs[log]?.isQuick(toRead: ranges) == false || reads[log] != nil else { return then(work()) }
    reads[log, default: 0] += 1
    memoryReader.run(on: loop, work) { [self] found in
      reads[log] = reads[log].flatMap { $0 > 1 ? $0 - 1 : nil }
      then(found)
    }
  }

  func truncate(_ log: LogID, at offset: Int, _ then: @escaping () -> Void) {
    if let end = logs[log]?.end, offset < end {
      byteCount -= end - offset
      logs[log]?.truncate(at: offset)
    }
    then()
  }

  func close(_ then: @escaping () -> Void) { memoryReader.run(on: loop, {}, then: then) }

  // These do nothing, because there is no disk to evict logs to and no later process to read saved state.
  func release(_ batch: UUIDv7) -> [LogID.Kind: Int]? { nil }
  func readEnded(_ batch: UUIDv7, _ then: @escaping (StoredEndedBatch?) -> Void) { then(nil) }
  func save(uptime: Int64) {}

  func drop(_ batch: UUIDv7, leavesTombstone: Bool, _ then: @escaping () -> Void) {
    for kind in LogID.Kind.allCases {
      byteCount -= logs.removeValue(forKey: LogID(batch, kind))?.end ?? 0
    }
    then()
  }
}
