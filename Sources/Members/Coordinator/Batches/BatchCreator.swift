import Batch
import Clockwork
import Loop
import Messages
import Net

/// Assigns IDs to new batches, and registers the batches once they are durable. Until then, a batch is a draft, whose
/// tasks are written to the journal as they arrive.
///
/// Guarded by: the loop's thread.
final class BatchCreator {
  private let registry: BatchRegistry
  private let journal: Journal
  private let secrets: SecretStore
  private let loop: EventLoop
  private let log: Log
  private var random = SystemRandomNumberGenerator()
  /// The drafts that have been committed but are not durable yet, with the time of each commit.
  private var drafts: [UUIDv7: (draft: BatchDraft, since: Instant)] = [:]
  /// The most recently issued ID and its timestamp.
  private var latest: (time: Timestamp, id: UUIDv7)?

  init(registry: BatchRegistry, journal: Journal, secrets: SecretStore, loop: EventLoop, log: Log) {
    self.registry = registry
    self.secrets = secrets
    self.loop = loop
    self.log = log
    self.journal = journal
    journal.writer.onAccepted = { [weak self] in self?.register($0) }
  }

  /// The caller must commit the draft, or drop it from the journal.
  func makeDraft() -> BatchDraft {
    let id = nextID()
    return BatchDraft(id: id, journal: journal.createBatch(id))
  }

  /// - Parameter completion: receives the batch once it is durable, or an error once all its records have been removed
  ///   from the journal.
  func commit(
    _ draft: BatchDraft, as manifest: BatchManifest, _ completion: @escaping (Result<BatchRecord, Problem>) -> Void
  ) {
    drafts[draft.id] = (draft, loop.now)
    let request = journal.writer.request { [self] refusal in
      drafts[draft.id] = nil
      guard refusal == nil, let batch = registry[draft.id] else {
        return completion(.failure(.noSpace(journal.writer.lastFailure)))
      }
      completion(.success(batch))
    }
    if IdempotencyKey(manifest)?.run != nil || !RetryRecord(manifest).sources.isEmpty {
      journal.engine.markAsIndispensable(draft.id)
    }
    let tasks = draft.journal.takeDraft()
    let table = draft.takeTable(isOpen: manifest.isOpen)
    journal.writer.feed(.submit(JournalMachine.Submission(manifest, tasks, table, change: draft.change), request))
  }

  /// Makes the batch's secrets durable first, so that no accepted batch lacks them.
  func commit(
    _ draft: BatchDraft, as manifest: BatchManifest, secrets values: Secrets,
    _ completion: @escaping (Result<BatchRecord, Problem>) -> Void
  ) {
    secrets.store(values, for: draft.id) { [self] failure in
      if let failure { return journal.drop(draft.id) { completion(.failure(.secretsNotStored(failure))) } }
      commit(draft, as: manifest) { [secrets] created in
        if case .failure = created { secrets.erase(draft.id) }
        completion(created)
      }
    }
  }

  /// Returns an ID that is greater than all earlier ones, even within one millisecond, by letting the timestamp run
  /// ahead of the clock if necessary (see RFC 9562, section 6.2).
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

  /// Called when the batch has become durable, just before the scheduler receives it.
  private func register(_ manifest: BatchManifest) {
    guard let (draft, instant) = drafts[manifest.id] else { return }
    let batch = BatchRecord(manifest, journal: draft.journal, instant: instant)
    batch.change = draft.change
    if let trace = manifest.trace {
      log.info("batch_traced", ["batch": batch.id.text, "trace": trace.traceID])
    }
    registry.add(batch)
    if manifest.isOpen { batch.intake = BatchIntake(batch, journal.writer, on: loop) }
  }
}
