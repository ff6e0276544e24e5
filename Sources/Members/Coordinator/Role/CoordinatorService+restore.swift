import Batch
import Clockwork
import Loop

/// Startup recovery: rebuilds the service's state from the journal that an earlier coordinator left. That state
/// includes batches, pools (lists of items from which batches build tasks), and the dead letters (stored failed tasks)
/// of queues.
extension CoordinatorService {
  func restore(_ contents: JournalOpening.Contents) {
    loop.assertCurrent()
    // Retention measures age by the cumulative running time of all coordinators, not by the wall clock.
    uptime.resume(at: contents.uptime)
    journal.unreadablePaths = contents.unreadable.map(\.path)
    for entry in contents.unreadable {
      let path = entry.path
      let reason = entry.reason
      let effect = "it is left as it is and not served"
      switch entry.kind {
      case .batch: log.error("batch_unreadable", ["path": path, "cause": reason, "effect": effect])
      case .pool: log.error("pool_unreadable", ["path": path, "cause": reason, "effect": effect])
      }
    }
    // Recovery has truncated these logs. A copy of the removed bytes exists if they were corrupt.
    for truncation in contents.truncations {
      let fields: Log.Fields = [
        "path": truncation.path, "from_byte": "\(truncation.offset)", "cut_bytes": "\(truncation.bytes)",
        "copy": truncation.copy ?? "none",
      ]
      if truncation.copy == nil { log.warning("log_tail_cut", fields) } else { log.error("log_damage_cut", fields) }
    }
    for path in contents.removed {
      log.warning(
        "batch_removed",
        ["path": path, "cause": "it has no batch record: the submission was interrupted, or its files were deleted"])
    }
    if let change = contents.clockChange {
      log.warning(
        "clock_set",
        ["by_s": "\(change / 1_000)", "effect": "none for batches created since the machine booted"])
    }
    // Restore the `Retry-After` pauses and the rate limit intervals that have not elapsed yet. Each `key` is a rate
    // limit key, such as a host.
    for (key, remaining) in contents.pauses { dispatcher.feed(.keyPaused(key, left: remaining)) }
    for (key, remaining, interval) in contents.paces {
      dispatcher.feed(.keyPaced(key, left: remaining, interval: interval))
    }
    secrets.restore(
      Set(contents.batches.compactMap { if case .running = $0.state { $0.id } else { nil } }))
    restorePools(contents)
    for batch in contents.batches { restore(batch, contents) }
    pools.endRestoring()
    queues.restoreDeadLetters()
    let running = dispatcher.runningBatches
    if contents.batchCount > 0 {
      log.info("batches_restored", ["batches": "\(contents.batchCount)", "running": "\(running)"])
    }
    retention.deleteExpired()
  }

  /// Restores the pools. This must happen before the batches that take items from them are restored.
  private func restorePools(_ contents: JournalOpening.Contents) {
    for pool in contents.pools {
      guard let id = pool.recovery.manifest?.id else { continue }
      // `adopt` registers an existing log and its length with the engine.
      for (kind, bytes) in pool.bytes {
        journal.engine.adopt(LogID(id, kind), bytes: bytes)
      }
    }
    // Only batches with a `poolJoin` take items from pools.
    let running = contents.batches.compactMap { batch in
      if case .running(let recovery) = batch.state, recovery.manifest?.poolJoin != nil { recovery } else { nil }
    }
    queues.deadLetters.restore(contents.pools.map(\.recovery))
    queues.keyLogs.restore(contents.pools.map(\.recovery))
    pools.restore(
      contents.ordinaryPools, taken: contents.sourcePoolsOfEndedBatches, running,
      allBatchesAreReadable: contents.unreadable.allSatisfy { $0.kind != .batch })
  }

  private func restore(_ batch: JournalOpening.Batch, _ contents: JournalOpening.Contents) {
    for (kind, bytes) in batch.bytes {
      journal.engine.adopt(LogID(batch.id, kind), bytes: bytes)
    }
    switch batch.state {
    case .ended(let endedBatch):
      registry.add(BatchRecord(endedBatch, journal: journal.restore(endedBatch), now: loop.now))
    case .evicted(let evicted, let key, let retry, let segment):
      // The batch has ended, and stays evicted (on disk only) until a client requests it.
      let added = AddedBatch(id: batch.id, endedAt: evicted.endedAt, key: key, retry: retry, segment: segment)
      registry.add(added, evicted: evicted)
    case .deleted(let key, let endedAt):
      // The batch was deleted, and only its idempotency key remains.
      keys.submissions.remember(key.scoped, ofDeleted: batch.id, endedAt: endedAt)
    // The database has lost the request that used this idempotency key.
    case .lost(let key, let time): keys.lost.insert(key, record: batch.id, lostAt: time)
    case .running(let recovery):
      guard let manifest = recovery.manifest else { return }
      let batchJournal = journal.restore(batch.id, recovery)
      let time = contents.time(sinceCreation: manifest.createdAt)
      let record = BatchRecord(manifest, journal: batchJournal, recovered: recovery, now: loop.now, time: time)
      if let corruption = record.corruption {
        log.error("batch_damaged", ["batch": batch.id.text, "what": corruption])
      }
      registry.add(record)
      if manifest.isOpen { record.intake = BatchIntake(record, journal.writer, on: loop) }
      // A queue loads the keys of its segments itself.
      for addition in recovery.additions where !manifest.kind.isSegment {
        keys.additions.restore(addition, in: .batchOrPool(batch.id), destination: batch.id)
      }
      // Nodes remember how long a batch's results log was, and a shorter log shows that this journal is a stale copy.
      // If recovery has cut off a corrupt tail, count those bytes too, so that corruption is not mistaken for
      // staleness.
      let truncation = contents.truncations.first { $0.path.hasSuffix("\(batch.id.text)/results.log") }
      fencing.inherit(manifest, resultBytes: batch.bytes[.results, default: 0] + (truncation?.bytes ?? 0))
      dispatcher.restore(record, recovery)
      pools.restore(record, recovery)
    }
  }
}
