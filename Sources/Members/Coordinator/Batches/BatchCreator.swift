import Batch
import Clockwork
import Loop
import Messages
import Net

/// Gives new batches their IDs, and registers them once they are durable.
///
/// Guarded by: the loop's thread.
final class BatchCreator {
  private let registry: BatchBook
  private let journal: Journal
  private let callbacks: Callbacks
  private let loop: EventLoop
  private let log: Log
  private var random = SystemRandomNumberGenerator()
  /// Submissions that wait for the disk.
  private var drafts: [UUIDv7: (draft: BatchDraft, since: Instant)] = [:]
  private var latest: (time: Timestamp, id: UUIDv7)?

  init(registry: BatchBook, callbacks: Callbacks, loop: EventLoop, log: Log) {
    self.registry = registry
    self.callbacks = callbacks
    self.loop = loop
    self.log = log
    journal = registry.journal
    journal.writer.onAccepted = { [weak self] in self?.register($0) }
  }

  /// The caller must commit the draft, or drop it from the journal.
  func makeDraft() -> BatchDraft {
    let id = nextID()
    return BatchDraft(id: id, journal: journal.begin(id))
  }

  /// - Parameter completion: gets the batch once it is durable, or a problem once nothing of it is left in the journal.
  func commit(
    _ draft: BatchDraft, as manifest: BatchManifest, _ completion: @escaping (Result<BatchRecord, Problem>) -> Void
  ) {
    drafts[draft.id] = (draft, loop.now)
    let request = journal.writer.request { [self] refusal in
      drafts[draft.id] = nil
      guard refusal == nil, let batch = registry[draft.id] else {
        return completion(.failure(.noSpace(journal.writer.lastTrouble)))
      }
      completion(.success(batch))
    }
    let tasks = draft.journal.takeDraft()
    let table = draft.takeTable(isOpen: manifest.isOpen)
    journal.writer.feed(.submit(JournalMachine.Submission(manifest, tasks, table, change: draft.change), request))
  }

  /// Later batches have greater ids, also within a millisecond: RFC 9562, section 6.2, method 3 (the time runs ahead).
  private func nextID() -> UUIDv7 {
    var time = max(WallClock.now, latest?.time ?? Timestamp(milliseconds: 0))
    var id = UUIDv7(at: time, using: &random)
    while let latest, id <= latest.id {
      time.milliseconds += 1
      id = UUIDv7(at: time, using: &random)
    }
    latest = (time, id)
    return id
  }

  /// The batch is durable, and the scheduler is about to get it.
  private func register(_ manifest: BatchManifest) {
    guard let (draft, instant) = drafts[manifest.id] else { return }
    let batch = BatchRecord(manifest, journal: draft.journal, instant: instant)
    batch.change = draft.change
    if let trace = manifest.trace {
      log.info("batch_traced", ["batch": batch.id.text, "trace": trace.traceID])
    }
    registry.add(batch)
    registry.bindKey(of: manifest)
    callbacks.watch(batch)
    if manifest.isOpen { batch.intake = BatchIntake(batch, journal.writer, on: loop) }
  }
}
