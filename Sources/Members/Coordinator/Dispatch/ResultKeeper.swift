import Batch
import Clockwork
import Loop

/// Handles task results (`TaskEnd`) on their way through the journal. It passes them to the `JournalMachine`, the state
/// machine that orders journal writes. It then encodes them, updates statistics, and publishes them to readers once
/// they are durable.
///
/// A result's echo is the `id` and `meta` that the client gave its task, which the result repeats.
///
/// A few small results are encoded inline. Anything more is encoded off the event loop, so that the loop stays
/// responsive to nodes and clients.
/// Guarded by: the loop's thread.
final class ResultKeeper {
  private let loop: EventLoop
  private let log: Log
  private let writer: JournalWriter
  /// Nil if the thread could not be created. The event loop then encodes all small results itself.
  private let encoder = try? BackgroundThread("results")
  /// Called after each step that may have used up the storage for results.
  var onStored: () -> Void = {}
  /// Called for each batch once its end is durable.
  var onEnded: (BatchRecord) -> Void = { _ in }
  /// The number of open result streams.
  var openStreamCount = 0
  private let uptime: CumulativeUptime
  /// Statistics about the results of all batches, for the cluster's status.
  private(set) var tally: ResultTally
  /// Statistics by host or custom rate limit key.
  private(set) var keys = KeyTally()
  /// The number of batches whose end is not durable yet.
  private(set) var endingBatches = 0
  /// Delays commits briefly, so that several groups of results share one write.
  private let coalescer: Coalescer
  /// The echoes of tasks that were sent to nodes, cached to avoid reading them from the journal again.
  let ids = TaskEchoCache()
  /// The newest published results, cached for clients that stream them live.
  private(set) var recent = RecentResults()
  /// Limits how many results are encoded inline in one event loop iteration.
  private let budget: TurnBudget

  init(loop: EventLoop, log: Log, writer: JournalWriter, uptime: CumulativeUptime) {
    self.loop = loop
    self.log = log
    self.writer = writer
    self.uptime = uptime
    tally = ResultTally(since: loop.now)
    coalescer = Coalescer(interval: CoordinatorLimits.commitInterval, on: loop)
    budget = TurnBudget(of: CoordinatorLimits.resultsEncodedPerTurn, on: loop)
    writer.onResultsAppended = { [weak self] in self?.onStored() }
  }

  /// The size of the result values that have arrived but are not appended to the journal yet.
  var waitingBytes: Int { writer.machine.queued.bytes }
  /// Whether any results have arrived that are not appended to the journal yet.
  var isWriting: Bool { writer.machine.queued.results > 0 }

  // MARK: Inputs

  /// Passes new results to the journal. They count as unpublished (invisible to clients) until they are durable.
  func store(_ ends: [TaskEnd], of batch: BatchRecord) {
    let group = ResultGroup(ends)
    batch.addUnpublished(group.counts)
    batch.latestArrival = .milliseconds(group.latestArrivalMilliseconds)
    writer.feed(.results(batch.id, group))
    // Queued results already count against the `--keep` storage limit.
    if isWriting { onStored() }
  }

  /// Immediately commits the results that are being held back to be coalesced with later ones.
  func flush(_ batch: BatchRecord) { writer.feed(.flush(batch.id)) }

  /// Calls `then` once everything that was received for the batch so far is durable.
  func whenDurable(_ batch: BatchRecord, _ then: @escaping () -> Void) {
    writer.feed(.barrier(batch.id, writer.request { _ in then() }))
  }

  /// Called when all of the batch's tasks have ended. The `JournalMachine` later causes a call to `conclude`.
  func end(_ batch: BatchRecord, _ progress: BatchProgress) {
    endingBatches += 1
    writer.feed(.batchEnded(batch.id, progress))
  }

  /// Records a failed attempt that will be retried.
  func recordFailedAttempt(_ failed: FailedAttempt, reportedBy shard: UUIDv7?, of batch: BatchRecord) {
    let source = batch.recordFailedAttempt(failed, reportedBy: shard)
    keys.record(failed, source)
    tally.recordRetry(source, of: BatchLabel(batch), at: loop.now)
  }

  /// Called when a reader stops streaming the batch's results.
  func unfollowed(_ batch: BatchRecord) {
    if !batch.isFollowed { recent.forget(batch.id) }
  }

  /// Called when a reader has consumed the results up to sequence number `seq`. If it is the only reader, they are
  /// evicted from the `recent` cache.
  func didRead(_ batch: BatchRecord, through seq: Int) {
    if batch.reads.streams == 1 { recent.forget(batch.id, through: seq) }
  }

  // MARK: Effects

  /// Flushes the batch's results, after a short delay if more results may share the commit.
  func coalesce(_ batch: BatchRecord) {
    // `workSince` is the time at which the newest task among the pending results was added to the batch. The coalescer
    // derives the allowed delay from that time.
    let isPostponed = coalescer.postpone(for: batch, workSince: batch.createdInstant + batch.latestArrival) {
      [weak self, id = batch.id] in self?.writer.feed(.flush(id))
    }
    if !isPostponed { flush(batch) }
  }

  /// Encodes results as journal records. Their echoes come from the cache if possible, and otherwise from the journal.
  func encode(_ records: ResultRecords, of batch: BatchRecord) {
    // `remove` returns nil unless all echoes are cached. A batch without IDs has no echoes.
    guard let echoes = batch.hasIDs ? ids.remove(records.group.ends, of: batch.id) : [] else {
      return readEchoes(for: records, of: batch)
    }
    encode(records, echoes, of: batch)
  }

  /// Reads the echoes from the journal, and then encodes the results. Retries until the read succeeds, because a client
  /// needs the task IDs to identify results.
  private func readEchoes(for records: ResultRecords, of batch: BatchRecord) {
    let indexes = records.group.ends.map(\.index)
    batch.journal.readTasks(indexes, make: { TaskEchoCache.echoes(indexes, in: $0) }) { [self] read in
      if case .success(let echoes) = read { return encode(records, echoes, of: batch) }
      loop.schedule(after: CoordinatorLimits.readRetryDelay) { [weak self] in self?.readEchoes(for: records, of: batch)
      }
    }
  }

  /// Encodes results whose echoes are available, inline or on another thread, and passes them to the `JournalMachine`.
  private func encode(_ records: ResultRecords, _ echoes: [TaskEcho], of batch: BatchRecord) {
    let work: @Sendable () -> (ResultRecords.Encoded, ResultSummary) = {
      let encoded = records.encode(echoes)
      return (encoded, ResultSummary(encoded.lines, of: records.group.ends))
    }
    let then = { [self] (done: (ResultRecords.Encoded, ResultSummary)) in
      updateStatistics(records.group, of: batch)
      batch.addUnpublished(done.1)
      writer.feed(.encoded(done.0))
    }
    if records.group.byteCount > CoordinatorLimits.maxInlineResultGroupBytes {
      // Avoid the `encoder` thread, where these large results would delay small ones.
      BackgroundThread.offloadIfLarge(records.group.byteCount, on: loop, work, then: then)
    } else if let encoder, !budget.trySpend(records.group.ends.count) {
      encoder.run(on: loop, work, then: then)
    } else {
      then(work())
    }
  }

  private func updateStatistics(_ group: ResultGroup, of batch: BatchRecord) {
    let now = loop.now
    tally.recordWaits(of: group.ends)
    keys.record(group.ends, at: now)
    batch.recordResults(group.ends, group.counts, at: now) { end, source in
      tally.recordFailure(source, of: BatchLabel(batch), at: now)
      if end.attempts > 0, let key = end.target.effectiveKey {
        keys.recordFailure(at: key, status: source.httpStatus, now)
      }
    }
  }

  /// Makes results that have become durable visible to clients.
  func publish(_ results: JournalMachine.PublishedResults, of batch: BatchRecord) {
    tally.count(results.counts, at: loop.now)
    if batch.isFollowed { recent.add(results.lines, bytes: results.byteCount, of: batch.id) }
    batch.publish(results.through, results.counts, at: loop.now)
    // A batch may build its tasks from the items of a pool (a stored collection of inputs). Its feeder, which does
    // that, must learn the outcome for each item that these tasks used.
    if !results.itemOutcomes.isEmpty { batch.feeder?.tasksEnded(results.itemOutcomes) }
  }

  /// Records the batch's outcome in the journal, after its results have been delivered to its output pool (a stored
  /// collection of items for other batches), if any.
  func conclude(_ batch: BatchRecord, _ progress: BatchProgress) {
    // Return the items that wait for a retry to their input pools, because this batch will not retry them.
    batch.feeder?.endBackoff()
    let conclude = { [self] in
      writer.feed(.concluded(batch.id, batch.storedOutcome(progress, at: WallClock.now, uptime: uptime.now)))
    }
    if let delivery = batch.delivery { delivery.finish(conclude) } else { conclude() }
  }

  /// Makes the batch's end visible to clients, once the outcome is durable.
  func publish(_ outcome: BatchOutcome, of batch: BatchRecord) {
    endingBatches -= 1
    ids.forget(batch.id)
    batch.journal.ended()
    batch.finish(outcome.progress, at: outcome.finishedAt, uptime: outcome.uptimeAtEnd, growth: outcome.growth)
    onEnded(batch)
    guard !batch.manifest.kind.isDefinition else { return }
    let counts = outcome.progress.counts
    tally.recordEnd(of: BatchLabel(batch), counts, at: loop.now)
    log.info(
      "batch_ended",
      [
        "batch": batch.id.text, "ok": "\(counts.ok)", "error": "\(counts.error)",
        "cancelled": "\(counts.cancelled)", "unknown": "\(counts.unknown)",
      ])
  }
}
