import Batch
import Clockwork
import Loop

/// Performs the journal machine's effects for results: encodes them, shows them to readers, and counts them.
///
/// A few short ones are encoded at once. More than that are encoded off the event loop, which nodes, submitters and
/// readers need meanwhile.
/// Guarded by: the loop's thread.
final class ResultKeeper {
  private let loop: EventLoop
  private let log: Log
  private let writer: JournalWriter
  /// Nil where no thread is to be had: then the loop encodes all that is short.
  private let encoder = try? BackgroundThread("results")
  /// Told after each step that may have filled the room for results.
  var onStored: () -> Void = {}
  /// Told of each batch whose end is durable.
  var onEnded: (BatchRecord) -> Void = { _ in }
  /// The number of open result streams.
  var readers = 0
  private let worked: () -> Int64
  private(set) var tally: ResultTally
  /// By host or custom key.
  private(set) var keys = KeyTally()
  /// Batches whose end is on its way to the disk.
  private(set) var ending = 0
  private let coalescer: Coalescer
  let ids = TaskIDCache()
  private(set) var recent = RecentResults()
  /// Results that the loop encodes in a turn.
  private let budget: TurnBudget

  /// - Parameter worked: how long coordinators have worked with the journal.
  init(loop: EventLoop, log: Log, writer: JournalWriter, worked: @escaping () -> Int64) {
    (self.loop, self.log, self.writer, self.worked) = (loop, log, writer, worked)
    tally = ResultTally(since: loop.now)
    coalescer = Coalescer(interval: CoordinatorLimits.commitInterval, on: loop)
    budget = TurnBudget(of: CoordinatorLimits.resultsWrittenInTurn, on: loop)
    writer.onResultsAppended = { [weak self] in self?.onStored() }
  }

  /// Of values that have come and are not in the journal yet.
  var waitingBytes: Int { writer.machine.queued.bytes }
  /// Whether results have come that are not in the journal yet.
  var isWriting: Bool { writer.machine.queued.results > 0 }

  // MARK: Inputs

  func store(_ ends: [TaskEnd], of batch: BatchRecord) {
    let group = ResultGroup(ends)
    batch.hide(group.counts)
    batch.latestArrival = .milliseconds(group.latestArrivalMilliseconds)
    writer.feed(.results(batch.id, group))
    // Results count against `--keep` while they wait.
    if isWriting { onStored() }
  }

  /// Commits now what waits for more results.
  func flush(_ batch: BatchRecord) { writer.feed(.flush(batch.id)) }

  /// Calls `then` once all that came before of the batch is durable.
  func mark(_ batch: BatchRecord, _ then: @escaping () -> Void) {
    writer.feed(.barrier(batch.id, writer.request { _ in then() }))
  }

  func end(_ batch: BatchRecord, _ progress: BatchProgress) {
    ending += 1
    writer.feed(.batchEnded(batch.id, progress))
  }

  /// An attempt that is not its task's last.
  func note(_ failed: FailedAttempt, toldBy shard: UUIDv7?, of batch: BatchRecord) {
    let source = batch.note(failed, toldBy: shard)
    keys.note(failed, source)
    tally.noteRetry(source, of: BatchLabel(batch), at: loop.now)
  }

  /// A reader has stopped following the batch.
  func unfollowed(_ batch: BatchRecord) {
    if !batch.isFollowed { recent.forget(batch.id) }
  }

  /// A reader has no more use for the `recent` results through that `seq`.
  func didRead(_ batch: BatchRecord, through seq: Int) {
    if batch.reads.streams == 1 { recent.forget(batch.id, through: seq) }
  }

  // MARK: Effects

  func coalesce(_ batch: BatchRecord) {
    let waits = coalescer.postpone(for: batch, workSince: batch.createdInstant + batch.latestArrival) {
      [weak self, id = batch.id] in self?.writer.feed(.flush(id))
    }
    if !waits { flush(batch) }
  }

  func encode(_ records: ResultRecords, of batch: BatchRecord) {
    guard let echoes = batch.hasIDs ? ids.take(records.group.ends, of: batch.id) : [] else {
      return readEchoes(for: records, of: batch)
    }
    encode(records, echoes, of: batch)
  }

  /// Without the ids of its tasks a submitter could not tell results apart, so they wait until those can be read.
  private func readEchoes(for records: ResultRecords, of batch: BatchRecord) {
    let indexes = records.group.ends.map(\.index)
    batch.journal.readTasks(indexes, make: { TaskIDCache.ids(indexes, in: $0) }) { [self] read in
      if case .success(let echoes) = read { return encode(records, echoes, of: batch) }
      loop.schedule(after: CoordinatorLimits.readRetry) { [weak self] in self?.readEchoes(for: records, of: batch) }
    }
  }

  private func encode(_ records: ResultRecords, _ echoes: [TaskEcho], of batch: BatchRecord) {
    let work: @Sendable () -> (ResultRecords.Encoded, ResultSummary) = {
      let encoded = records.encode(echoes)
      return (encoded, ResultSummary(encoded.lines, of: records.group.ends))
    }
    let then = { [self] (done: (ResultRecords.Encoded, ResultSummary)) in
      count(records.group, of: batch)
      batch.hide(done.1)
      writer.feed(.encoded(done.0))
    }
    if records.group.byteCount > CoordinatorLimits.resultBytesAtOnce {
      // Not on the encoder's thread, where short results would wait for these.
      BackgroundThread.offloadIfLarge(records.group.byteCount, on: loop, work, then: then)
    } else if let encoder, !budget.take(records.group.ends.count) {
      encoder.run(on: loop, work, then: then)
    } else {
      then(work())
    }
  }

  private func count(_ group: ResultGroup, of batch: BatchRecord) {
    let now = loop.now
    tally.noteWaits(of: group.ends)
    keys.note(group.ends, at: now)
    batch.note(group.ends, group.counts, at: now) { end, source in
      tally.note(source, of: BatchLabel(batch), at: now)
      if end.attempts > 0, let key = end.target.subject { keys.noteFailure(at: key, status: source.httpStatus, now) }
    }
  }

  func publish(_ results: JournalMachine.PublishedResults, of batch: BatchRecord) {
    tally.count(results.counts, at: loop.now)
    if batch.isFollowed { recent.add(results.lines, bytes: results.byteCount, of: batch.id) }
    batch.publish(results.through, results.counts, at: loop.now)
    if !results.itemsEnds.isEmpty { batch.feeder?.ended(results.itemsEnds) }
  }

  func conclude(_ batch: BatchRecord, _ progress: BatchProgress) {
    batch.feeder?.endRest()
    let conclude = { [self] in
      writer.feed(.concluded(batch.id, batch.kept(progress, at: WallClock.now, worked: worked())))
    }
    if let delivery = batch.delivery { delivery.finish(conclude) } else { conclude() }
  }

  func publish(_ outcome: BatchOutcome, of batch: BatchRecord) {
    ending -= 1
    ids.forget(batch.id)
    batch.journal.ended()
    batch.finish(outcome.progress, at: outcome.finishedAt, worked: outcome.workedAt, growth: outcome.growth)
    onEnded(batch)
    let counts = outcome.progress.counts
    tally.noteEnd(of: BatchLabel(batch), counts, at: loop.now)
    log.info(
      "batch_ended",
      [
        "batch": batch.id.text, "ok": "\(counts.ok)", "error": "\(counts.error)",
        "cancelled": "\(counts.cancelled)", "unknown": "\(counts.unknown)",
      ])
  }
}
