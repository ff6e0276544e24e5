import Batch
import Clockwork
import Loop

/// Parses the logs of running batches in a standby coordinator's cache (its local copy of the journal) as changes
/// arrive, so that failover time does not grow with batch size. This is only an optimization. If the scan of a batch is
/// abandoned, the batch is read from the beginning at failover.
///
/// Guarded by: `thread`.
final class ReadAhead: @unchecked Sendable {
  /// The lengths up to which a batch's logs may be read. The files may already be longer, but bytes past these lengths
  /// may still be overwritten.
  private struct Lengths {
    var tasks = 0
    var results = 0
  }

  /// The maximum number of bytes read in one step, which bounds how long `didApply` waits for the thread.
  private static let stepBytes = 4 << 20

  private let directory: JournalDirectory
  private let thread: BackgroundThread
  private var lengths: [UUIDv7: Lengths] = [:]
  private var scans: [UUIDv7: BatchScan] = [:]
  /// Batches whose scans may not have reached `lengths` yet.
  private var unread: Set<UUIDv7> = []
  private var isStepQueued = false

  /// The cache must not change until this initializer returns. After that, every change must be passed to `didApply`.
  init(_ directory: JournalDirectory, on loop: EventLoop) async throws(LoopError) {
    self.directory = directory
    thread = try BackgroundThread("cache-read")
    await thread.run(on: loop) { [self] in
      for id in (try? directory.owners) ?? [] {
        func length(_ kind: LogID.Kind) -> Int {
          (try? directory.byteCount(of: LogID(id, kind))) ?? 0
        }
        guard length(.ended) == 0, case let tasks = length(.tasks), tasks > 0 else { continue }
        lengths[id] = Lengths(tasks: tasks, results: length(.results))
        unread.insert(id)
      }
      queueStep()
    }
  }

  /// - Parameter changes: changes that have already been applied to the cache.
  func didApply(_ changes: [JournalChange]) {
    // Capture only offsets and lengths, because the bytes would pile up while the thread is busy.
    let summaries = changes.map { (owner: $0.owner, write: $0.write.map { ($0.log.kind, $0.offset, $0.byteCount) }) }
    thread.run { [self] in
      for summary in summaries {
        // Any other change is a deletion, the end of a batch, or a write to a pool, none of which needs a scan.
        guard let (kind, offset, count) = summary.write, kind == .tasks || kind == .results else {
          forget(summary.owner)
          continue
        }
        recordWrite(offset..<offset + count, to: kind, of: summary.owner)
      }
      queueStep()
    }
  }

  /// Reads all remaining bytes, and returns the scans.
  func finish(on loop: EventLoop) async -> [UUIDv7: BatchScan] {
    await thread.run(on: loop) { [self] in
      while !unread.isEmpty { step() }
      lengths = [:]
      return exchange(&scans, with: [:])
    }
  }

  private func recordWrite(_ range: Range<Int>, to kind: LogID.Kind, of id: UUIDv7) {
    let isNew = kind == .tasks && range.lowerBound == 0
    guard isNew || lengths[id] != nil else { return }
    var readable = lengths[id] ?? Lengths()
    // A write that overwrites bytes which were already scanned invalidates the scan.
    if let scan = scans[id], range.lowerBound < (kind == .tasks ? scan.tasks : scan.results).bytes { scans[id] = nil }
    if kind == .tasks { readable.tasks = range.upperBound } else { readable.results = range.upperBound }
    lengths[id] = readable
    unread.insert(id)
  }

  private func forget(_ id: UUIDv7) {
    lengths[id] = nil
    scans[id] = nil
    unread.remove(id)
  }

  private func queueStep() {
    guard !isStepQueued, !unread.isEmpty else { return }
    isStepQueued = true
    thread.run { [weak self] in
      self?.isStepQueued = false
      self?.step()
      self?.queueStep()
    }
  }

  private func step() {
    guard let id = unread.first, let readable = lengths[id] else { return }
    var scan = scans.removeValue(forKey: id) ?? BatchScan(noteLimit: CoordinatorLimits.maxRecordedAttempts)
    // Read tasks first, because results refer to them.
    let readsTasks = scan.tasks.bytes < readable.tasks
    let unreadBytes = readsTasks ? scan.tasks.bytes..<readable.tasks : scan.results.bytes..<readable.results
    let log = LogID(id, readsTasks ? .tasks : .results)
    let range = unreadBytes.prefix(Self.stepBytes)
    let reached = try? directory.readPieces(of: log, range) {
      if readsTasks { scan.feedTasks($0) } else { scan.feedResults($0) }
      return true
    }
    // A log that is shorter than expected was just truncated or deleted, and `didApply` will report that change. A scan
    // that is not exact has met corrupt or skipped records, and is abandoned until failover.
    guard range.isEmpty || reached == range.upperBound, scan.isExact else {
      unread.remove(id)
      if !scan.isExact { lengths[id] = nil }
      return
    }
    if !readsTasks, range == unreadBytes { unread.remove(id) }
    scans[id] = scan
  }
}
