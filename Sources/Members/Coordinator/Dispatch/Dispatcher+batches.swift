import Batch
import Clockwork
import Loop
import Messages

/// Batches, as the API and the journal know them.
extension Dispatcher {
  /// A batch from the journal: it waits until the nodes have been asked.
  func restore(_ batch: BatchRecord, _ recovery: consuming BatchRecovery) {
    batch.last.counts = recovery.table.counts
    (batch.last.waitingFor, batch.last.isPaused) = (.capacity, recovery.isPaused)
    batch.restoredStopReason = recovery.stopReason
    let losses = recovery.losses.map { batch.noted($0) }
    writer.feed(
      .batchRestored(
        RestoredBatch(id: batch.id, recovery: recovery, acceptedAt: batch.createdInstant, losses: losses)))
    pauseIfSecretsAreMissing(batch)
  }

  func pauseIfSecretsAreMissing(_ batch: BatchRecord) {
    guard case let missing = missingSecrets(of: batch), !missing.isEmpty else { return }
    recordStop(of: batch, "the secrets \(missing.joined(separator: ", ")) are not stored; supply them again and resume")
    feed(.pause(batch.id, true))
  }

  func missingSecrets(of batch: BatchRecord, given: Secrets? = nil) -> [String] {
    let known = (secrets[batch.id]?.names ?? []) + (given?.names ?? [])
    return batch.manifest.secretNames.filter { !known.contains($0) }
  }

  /// The batch is paused, and not by its submitter.
  func recordStop(of batch: BatchRecord, _ reason: String) {
    let reason = Redactor().text(reason)
    log.warning("batch_stopped", ["batch": batch.id.text, "reason": reason])
    batch.journal.append(.suspended(true, reason: reason), commits: true)
    batch.last.isPaused = true
    batch.stopReason = reason
    batch.marks.add(Mark(at: loop.now, kind: .paused))
    batch.tellFollowers()
    book.queues?.batchStopped(batch.id)
  }

  /// - Parameters:
  ///   - batch: one that runs.
  ///   - then: called once a coordinator that is started again will know of it.
  func cancel(_ batch: BatchRecord, _ then: @escaping () -> Void) {
    writer.feed(.cancel(batch.id, writer.request { _ in then() }))
  }

  /// Gives a batch that runs new terms.
  ///
  /// - Parameters:
  ///   - isPaused: whether anything new of it is sent; nil leaves that as it is.
  ///   - then: called once a coordinator that is started again will know of it.
  func change(_ batch: BatchRecord, isPaused: Bool?, _ change: BatchChange, _ then: @escaping () -> Void) {
    if !change.isEmpty {
      batch.change.merge(change)
      if !change.limits.isEmpty { batch.marks.add(Mark(at: loop.now, kind: .limitChanged)) }
      changeCount += 1
      if let override = override(of: batch.id) { leases.send(override) }
    }
    if let isPaused {
      batch.last.isPaused = isPaused
      batch.stopReason = nil
      batch.restoredStopReason = nil
      batch.marks.add(Mark(at: loop.now, kind: isPaused ? .paused : .resumed))
    }
    writer.feed(.change(batch.id, change, isPaused: isPaused, writer.request { _ in then() }))
    batch.tellFollowers()
  }

  /// What nodes must know of the changes to a batch; nil if there are none.
  func override(of id: UUIDv7) -> BatchOverride? {
    guard let change = book[id]?.change, change.priority != nil || !change.limits.isEmpty else { return nil }
    return BatchOverride(batch: id.text, revision: changeCount, priority: change.priority, limits: change.limits)
  }

  func progress(of batch: BatchRecord) -> BatchProgress {
    if let outcome = batch.outcome { return outcome.progress }
    var progress = (machine.scheduler.progress(of: batch.id) ?? batch.last).adding(retried: batch.retriedBefore)
    // The scheduler gets a restored batch only once a node has responded.
    if progress.isPaused, progress.waitingFor == .capacity { progress.waitingFor = .paused }
    progress.counts.hide(batch.unseen)
    return progress
  }

  /// All running batches, at a fraction of the cost of their `progress`.
  var loads: [(batch: BatchRecord, load: BatchLoad)] {
    let known = machine.scheduler.loads
    return book.running.map { batch in
      var load = known[batch.id] ?? BatchLoad(counts: batch.last.counts, isCancelled: batch.last.isCancelled)
      load.counts.hide(batch.unseen)
      return (batch, load)
    }
  }

  /// How long the batch's oldest task has waited for its first attempt. Tasks with a delay do not count.
  func longestWait(in batch: BatchRecord) -> Duration {
    query { $0.oldestWaiting(in: batch.id) }.map { max(.zero, loop.now - $0) } ?? .zero
  }

  func task(_ index: Int, of batch: BatchRecord) -> TaskProgress? { machine.scheduler.task(index, of: batch.id) }
}
