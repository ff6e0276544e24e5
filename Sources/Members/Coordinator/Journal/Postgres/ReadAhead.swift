import Batch
import Clockwork
import Loop

/// Parses the running batches in a standby's cache while it follows, so that the time of a takeover does not grow with
/// their size. It is only a head start: a batch that it gives up on is read from its beginning at the takeover.
///
/// Guarded by: `thread`.
final class ReadAhead: @unchecked Sendable {
  /// The cache may be longer already, but it may also be rewritten there.
  private struct Lengths {
    var tasks = 0
    var results = 0
  }

  /// Notes wait for at most one step.
  private static let stepBytes = 4 << 20

  private let folder: JournalFolder
  private let thread: BackgroundThread
  private var lengths: [UUIDv7: Lengths] = [:]
  private var scans: [UUIDv7: BatchScan] = [:]
  /// Batches whose scan may not have reached their lengths.
  private var unread: Set<UUIDv7> = []
  private var isStepQueued = false

  /// Nothing may change the cache until this returns. From then on, `note` must get every change.
  init(_ folder: JournalFolder, on loop: EventLoop) async throws(LoopError) {
    (self.folder, thread) = (folder, try BackgroundThread("cache-read"))
    await thread.run(on: loop) { [self] in
      for id in (try? folder.owners) ?? [] {
        func length(_ kind: LogID.Kind) -> Int {
          (try? folder.byteCount(of: LogID(id, kind))) ?? 0
        }
        guard length(.ended) == 0, case let tasks = length(.tasks), tasks > 0 else { continue }
        lengths[id] = Lengths(tasks: tasks, results: length(.results))
        unread.insert(id)
      }
      queueStep()
    }
  }

  /// - Parameter changes: the cache has them.
  func note(_ changes: [JournalChange]) {
    // Without their bytes, which would pile up while the thread is busy.
    let notes = changes.map { (owner: $0.owner, write: $0.write.map { ($0.log.kind, $0.offset, $0.byteCount) }) }
    thread.run { [self] in
      for note in notes {
        guard let (kind, offset, count) = note.write, kind == .tasks || kind == .results else {
          forget(note.owner)
          continue
        }
        noteWrite(offset..<offset + count, to: kind, of: note.owner)
      }
      queueStep()
    }
  }

  /// Reads the rest, and hands the scans over.
  func finish(on loop: EventLoop) async -> [UUIDv7: BatchScan] {
    await thread.run(on: loop) { [self] in
      while !unread.isEmpty { step() }
      lengths = [:]
      return exchange(&scans, with: [:])
    }
  }

  private func noteWrite(_ range: Range<Int>, to kind: LogID.Kind, of id: UUIDv7) {
    let isNew = kind == .tasks && range.lowerBound == 0
    guard isNew || lengths[id] != nil else { return }
    var known = lengths[id] ?? Lengths()
    if let scan = scans[id], range.lowerBound < (kind == .tasks ? scan.tasks : scan.results).bytes { scans[id] = nil }
    if kind == .tasks { known.tasks = range.upperBound } else { known.results = range.upperBound }
    lengths[id] = known
    unread.insert(id)
  }

  private func forget(_ id: UUIDv7) {
    (lengths[id], scans[id]) = (nil, nil)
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
    guard let id = unread.first, let known = lengths[id] else { return }
    var scan = scans.removeValue(forKey: id) ?? BatchScan(noteLimit: CoordinatorLimits.attemptsNoted)
    // Tasks first, because results refer to them.
    let readsTasks = scan.tasks.bytes < known.tasks
    let unreadBytes = readsTasks ? scan.tasks.bytes..<known.tasks : scan.results.bytes..<known.results
    let log = LogID(id, readsTasks ? .tasks : .results)
    let range = unreadBytes.prefix(Self.stepBytes)
    let reached = try? folder.readPieces(of: log, range) {
      if readsTasks { scan.takeTasks($0) } else { scan.takeResults($0) }
      return true
    }
    // A log that is too short was just truncated or dropped, and the note of that follows.
    guard range.isEmpty || reached == range.upperBound, scan.isExact else {
      unread.remove(id)
      if !scan.isExact { lengths[id] = nil }
      return
    }
    if !readsTasks, range == unreadBytes { unread.remove(id) }
    scans[id] = scan
  }
}
