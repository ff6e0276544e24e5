import Batch
import Clockwork
import Loop

/// Stores the journal's logs as files, such as `DIR/batches/ID/tasks.log`. Each of the two commit lanes has its own
/// writer thread: `quick` for small writes, and `bulk` for large ones.
///
/// Guarded by: the loop's thread.
final class FileStore: JournalStore, @unchecked Sendable {
  let directory: JournalDirectory
  let groupBytes = JournalLimits.groupBytes
  private(set) var failure: JournalFailure?
  var onFailureChanged: () -> Void = {}

  /// Nil for a journal that is meant to be copied, such as a job's state.
  private let keeper: StampKeeper?
  private let loop: EventLoop
  private let log: Log
  private let quick: BackgroundThread
  private let bulk: BackgroundThread
  /// A separate thread for deletions, because deleting many batches is slow and must not delay results.
  private let remover: BackgroundThread
  /// The thread for periodic disk health checks.
  private let monitor: BackgroundThread
  /// Nil once the store is closed.
  private var monitorTimer: LoopTimer?
  /// The batches and pools whose deletion failed. The set is bounded, because each entry still has files on disk.
  private var undeleted: Set<UUIDv7> = []
  /// The new batches that become indispensable with their next write.
  private var indispensable: Set<UUIDv7> = []

  init(_ directory: JournalDirectory, keeper: StampKeeper? = nil, on loop: EventLoop, log: Log) throws(LoopError) {
    self.directory = directory
    self.keeper = keeper
    self.loop = loop
    self.log = log
    quick = try BackgroundThread("journal-quick")
    bulk = try BackgroundThread("journal-bulk")
    remover = try BackgroundThread("journal-remove")
    monitor = try BackgroundThread("journal-monitor")
    monitorDisk()
  }

  private func monitorDisk() {
    monitorTimer = loop.schedule(after: JournalLimits.diskCheckInterval) { [weak self] in
      guard let self else { return }
      let isFailing = failure != nil
      monitor.run(on: loop) { [directory, keeper] in
        keeper?.record([])
        return isFailing ? directory.probe() : directory.failure
      } then: { [weak self] found in
        guard let self, monitorTimer != nil else { return }
        // Only a successful probe (a test write) clears a failure. Do not overwrite a failure that a commit found
        // meanwhile.
        if isFailing || failure == nil { failure = found }
        onFailureChanged()
        monitorDisk()
      }
    }
  }

  func commit(_ group: [JournalWrite], in lane: CommitLane, _ then: @escaping ([JournalFailure?]) -> Void) {
    let wasFailing = failure != nil
    let indispensable = indispensable.intersection(group.lazy.map(\.log.owner))
    (lane == .quick ? quick : bulk).run(on: loop) { [directory, keeper] in
      let failures = keeper?.commit(group, indispensable: indispensable) ?? directory.write(group)
      // A batch whose write failed is rejected and dropped, which clears its own failure. So probe the disk to learn
      // whether the next write would fail too.
      let shouldProbe = wasFailing || failures.contains { $0 != nil }
      return (failures: failures, didProbe: shouldProbe, lasting: shouldProbe ? directory.probe() : nil)
    } then: { [weak self] outcome in
      if outcome.didProbe { self?.failure = outcome.lasting }
      if outcome.failures.allSatisfy({ $0 == nil }) { self?.indispensable.subtract(indispensable) }
      then(outcome.failures)
    }
  }

  func truncate(_ log: LogID, at offset: Int, _ then: @escaping () -> Void) {
    let truncate: @Sendable () -> Void = { [directory, keeper] in
      keeper?.willTruncate(log, at: offset)
      try? directory.truncate(log, at: offset)
    }
    afterWrites(truncate, then: then)
  }

  func drop(_ owner: UUIDv7, leavesTombstone: Bool, _ then: @escaping () -> Void) {
    indispensable.remove(owner)
    let remove: @Sendable () -> Bool = { [directory, keeper, log] in
      do throws(FileError) {
        // If even the tombstone cannot be written, delete everything. Free space matters more than remembering the
        // batch's idempotency key.
        if !leavesTombstone || (try? directory.deleteLeavingEndedLog(owner)) == nil {
          keeper?.record([.indispensable(owner, false)])
          try directory.remove(owner)
        }
        keeper?.record([.deleted(owner)])
        return true
      } catch {
        log.error(
          "removal_failed",
          ["batch": owner.text, "cause": error.text, "effect": "the next start finds it: delete its directory first"])
        return false
      }
    }
    afterWrites({}) { [self] in
      remover.run(on: loop, remove) { [self] isRemoved in
        if !isRemoved { undeleted.insert(owner) }
        then()
      }
    }
  }

  func hasFailedToDrop(_ owner: UUIDv7) -> Bool { undeleted.contains(owner) }

  func markAsIndispensable(_ batch: UUIDv7) { indispensable.insert(batch) }

  func save(uptime: Int64) {
    monitor.run { [directory, keeper] in
      directory.save(uptime: uptime)
      keeper?.renew()
    }
  }

  func close(_ then: @escaping () -> Void) {
    monitorTimer?.cancel()
    monitorTimer = nil
    afterWrites({}) { [self] in remover.run(on: loop, {}) { [self] in monitor.run(on: loop, {}, then: then) } }
  }

  /// Runs `body` once both lanes have finished the writes requested so far. Calls keep their order.
  private func afterWrites(_ body: @escaping @Sendable () -> Void, then: @escaping () -> Void) {
    quick.run(on: loop, {}) { [bulk, loop] in bulk.run(on: loop, body, then: then) }
  }
}

extension DurableEngine {
  convenience init(directory: JournalDirectory, keeper: StampKeeper? = nil, on loop: EventLoop, log: Log)
    throws(LoopError)
  {
    try self.init(try FileStore(directory, keeper: keeper, on: loop, log: log), on: loop, log: log)
  }
}
