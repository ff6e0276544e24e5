import Batch
import Clockwork
import Loop

/// Writes results and ends of batches into their journals and shows them once they are durable, those of one batch in
/// the order in which they came.
///
/// Few short ones are written at once. What is more than that is written beside the loop, which nodes, submitters and
/// readers need meanwhile.
/// Guarded by: the loop's thread.
final class ResultKeeper {
  private enum Entry {
    /// And what of them is hidden until they are durable.
    case results([TaskEnd], TaskCounts)
    case mark(() -> Void)
    case ended(BatchProgress)
  }

  private let loop: EventLoop
  private let log: Log
  /// Nil where no thread is to be had: then the loop writes all that is short.
  private let writer = try? SideThread("results")
  /// Told after each step that may have filled the room for results.
  var onStored: () -> Void = {}
  /// Told of each batch whose end is durable.
  var onEnded: (BatchRecord) -> Void = { _ in }
  private let worked: () -> Int64
  private(set) var tally: ResultTally
  /// By host or custom key.
  private(set) var keys = KeyTally()
  /// Batches whose end is on its way to the disk.
  private(set) var ending = 0
  /// What waits for a postponed commit, for a read of task ids, or for results that are being written off the loop.
  private var waiting: [UUIDv7: FIFO<Entry>] = [:]
  /// How much waits of batches whose next commit is postponed.
  private var postponed: [UUIDv7: (results: Int, bytes: Int)] = [:]
  private let coalescer: Coalescer
  let ids = TaskIDCache()
  private(set) var recent = RecentResults()
  /// Results that the loop writes in a turn.
  private let budget: TurnBudget
  /// Of values that have come and are not in the journal yet.
  private(set) var waitingBytes = 0
  /// Whether results have come that are not in the journal yet.
  var isWriting: Bool { !waiting.isEmpty }

  /// - Parameter worked: how long coordinators have worked with the journal.
  init(loop: EventLoop, log: Log, worked: @escaping () -> Int64) {
    (self.loop, self.log, self.worked) = (loop, log, worked)
    tally = ResultTally(since: loop.now)
    coalescer = Coalescer(interval: CoordinatorLimits.commitInterval, on: loop)
    budget = TurnBudget(of: CoordinatorLimits.resultsWrittenInTurn, on: loop)
  }

  func store(_ ends: [TaskEnd], of batch: BatchRecord) {
    let bytes = ResultRecords.byteCount(of: ends)
    waitingBytes += bytes
    let entry = Entry.results(ends, batch.hide(ends))
    let waits = postpone(ends.count, bytes: bytes, of: batch)
    take(entry, of: batch)
    if !waits { flush(batch) }
    // They fill the room before they are in the journal.
    if waitingBytes > CoordinatorLimits.resultBytesAtOnce { onStored() }
  }

  /// Lets few results wait for more: a commit costs far more than a result. A batch's last ones never wait.
  private func postpone(_ results: Int, bytes: Int, of batch: BatchRecord) -> Bool {
    guard let before = postponed[batch.id] ?? (waiting[batch.id] == nil ? (0, 0) : nil),
      before.results + results < CoordinatorLimits.coalescedResults,
      before.bytes + bytes < CoordinatorLimits.coalescedBytes, batch.resultCount + batch.unseen.total < batch.total,
      coalescer.postpone(
        for: batch, workSince: batch.grewAt ?? batch.createdInstant, flush: { [weak self] in self?.flush(batch) })
    else { return false }
    postponed[batch.id] = (before.results + results, before.bytes + bytes)
    if waiting[batch.id] == nil { waiting[batch.id] = FIFO() }
    return true
  }

  /// Commits now what was postponed.
  func flush(_ batch: BatchRecord) {
    if postponed.removeValue(forKey: batch.id) != nil { goOn(with: batch) }
  }

  /// A reader has stopped following the batch.
  func unfollowed(_ batch: BatchRecord) {
    if !batch.isFollowed { recent.forget(batch.id) }
  }

  /// Calls `then` once all that came before of the batch is durable.
  func mark(_ batch: BatchRecord, _ then: @escaping () -> Void) { take(.mark(then), of: batch) }

  func end(_ batch: BatchRecord, _ progress: BatchProgress) {
    ending += 1
    take(.ended(progress), of: batch)
    flush(batch)
  }

  private func take(_ entry: Entry, of batch: BatchRecord) {
    if waiting[batch.id] != nil {
      waiting[batch.id]?.append(entry)
    } else {
      perform(entry, of: batch)
    }
  }

  /// - Returns: whether that is done; else `goOn` follows, and what comes meanwhile waits.
  @discardableResult private func perform(_ entry: Entry, of batch: BatchRecord) -> Bool {
    switch entry {
    case .results(let ends, let hidden):
      let known = batch.hasIDs ? ids.take(ends, of: batch.id) : []
      if let known, !mustBeWrittenBeside(ends) {
        append(ends, hidden, known, to: batch)
        return true
      }
      if waiting[batch.id] == nil { waiting[batch.id] = FIFO() }
      if let known { appendBeside(ends, hidden, known, to: batch) } else { appendNamed(ends, hidden, to: batch) }
      return false
    case .mark(let then): batch.journal.makeResultsDurable(then)
    case .ended(let progress): finish(batch, progress)
    }
    return true
  }

  private func mustBeWrittenBeside(_ ends: [TaskEnd]) -> Bool {
    if ResultRecords.byteCount(of: ends) > CoordinatorLimits.resultBytesAtOnce { return true }
    return writer != nil && !budget.take(ends.count)
  }

  /// Goes on with what waits, one by one: what comes of the first may bring more, which must not overtake the others.
  private func goOn(with batch: BatchRecord) {
    while let entry = nextEntry(of: batch) {
      guard perform(entry, of: batch) else { return }
    }
    waiting[batch.id] = nil
  }

  /// Consecutive results are written together.
  private func nextEntry(of batch: BatchRecord) -> Entry? {
    guard case .results(var ends, var hidden)? = waiting[batch.id]?.first else { return waiting[batch.id]?.popFirst() }
    _ = waiting[batch.id]?.popFirst()
    var bytes = ResultRecords.byteCount(of: ends)
    while ends.count < CoordinatorLimits.resultsPerTurn, case .results(let more, let counts)? = waiting[batch.id]?.first
    {
      bytes += ResultRecords.byteCount(of: more)
      // Long ones are written by themselves.
      guard bytes <= CoordinatorLimits.resultBytesAtOnce else { break }
      _ = waiting[batch.id]?.popFirst()
      ends += more
      hidden.add(counts)
    }
    return .results(ends, hidden)
  }

  /// Without the names that a submitter gave its tasks he could not tell results apart: they wait until those can be
  /// read.
  private func appendNamed(_ ends: [TaskEnd], _ hidden: TaskCounts, to batch: BatchRecord) {
    let indexes = ends.map(\.index)
    batch.journal.readTasks(indexes, make: { TaskIDCache.ids(indexes, in: $0) }) { [self] read in
      guard case .success(let ids) = read else {
        loop.schedule(after: CoordinatorLimits.readRetry) { [self] in appendNamed(ends, hidden, to: batch) }
        return
      }
      if mustBeWrittenBeside(ends) { return appendBeside(ends, hidden, ids, to: batch) }
      append(ends, hidden, ids, to: batch)
      goOn(with: batch)
    }
  }

  private func appendBeside(
    _ ends: [TaskEnd], _ hidden: TaskCounts, _ ids: [TaskEcho], to batch: BatchRecord
  ) {
    let records = ResultRecords(ends, ids, of: batch)
    let then = { [self] (written: ResultRecords.Written) in
      append(written, ends, hidden, to: batch)
      goOn(with: batch)
    }
    // Long ones by themselves: short ones are not to wait for them.
    let bytes = ResultRecords.byteCount(of: ends)
    if let writer, bytes <= CoordinatorLimits.resultBytesAtOnce {
      writer.run(on: loop, { records.write() }, then: then)
    } else {
      SideThread.compute(bytes, on: loop, { records.write() }, then: then)
    }
  }

  private func append(_ ends: [TaskEnd], _ hidden: TaskCounts, _ ids: [TaskEcho], to batch: BatchRecord) {
    append(ResultRecords(ends, ids, of: batch).write(), ends, hidden, to: batch)
  }

  private func append(
    _ written: ResultRecords.Written, _ ends: [TaskEnd], _ hidden: TaskCounts, to batch: BatchRecord
  ) {
    batch.journal.append(written, of: ends)
    waitingBytes -= ResultRecords.byteCount(of: ends)
    let settled = batch.feeder == nil ? [] : ends.map { (index: $0.index, end: ItemsEnd($0)) }
    count(ends, hidden, of: batch)
    let count = batch.journal.resultCount
    batch.journal.makeResultsDurable { [self, settled] in
      tally.count(hidden, at: loop.now)
      batch.summary.add(written.summary)
      if batch.isFollowed { recent.add(written.lines, bytes: written.bytes.count, of: batch.id) }
      batch.publish(count, hidden, at: loop.now)
      if !settled.isEmpty { batch.feeder?.ended(settled) }
    }
    onStored()
  }

  private func count(_ ends: [TaskEnd], _ counts: TaskCounts, of batch: BatchRecord) {
    let now = loop.now
    tally.noteWaits(of: ends)
    keys.note(ends, at: now)
    batch.note(ends, counts, at: now) { end, source in
      tally.note(source, at: now)
      if end.attempts > 0, let key = end.target.subject { keys.noteFailure(at: key, status: source.httpStatus, now) }
    }
  }

  /// An attempt that is not its task's last.
  func note(_ failed: FailedAttempt, toldBy shard: UUIDv7?, of batch: BatchRecord) {
    let source = batch.note(failed, toldBy: shard)
    keys.note(failed, source)
    tally.noteRetry(source, at: loop.now)
  }

  private func finish(_ batch: BatchRecord, _ progress: BatchProgress) {
    batch.journal.makeResultsDurable { [self] in
      // Of a batch that has ended its own logs are not read again: its pools must know what it used, and have what it
      // gave.
      let deliver = { [self] in
        if let delivery = batch.delivery {
          delivery.finish { [self] in close(batch, progress) }
        } else {
          close(batch, progress)
        }
      }
      if let feeder = batch.feeder { feeder.keepUses(deliver) } else { deliver() }
    }
  }

  private func close(_ batch: BatchRecord, _ progress: BatchProgress) {
    let (now, worked) = (WallClock.now, worked())
    let outcome = batch.kept(progress, at: now, worked: worked)
    batch.journal.end(batch.manifest, outcome) { [self] in
      ending -= 1
      ids.forget(batch.id)
      batch.finish(progress, at: now, worked: worked)
      onEnded(batch)
      let counts = progress.counts
      tally.noteEnd(counts, at: loop.now)
      log.info(
        "batch_ended",
        [
          "batch": batch.id.text, "ok": "\(counts.ok)", "error": "\(counts.error)",
          "cancelled": "\(counts.cancelled)", "unknown": "\(counts.unknown)",
        ])
    }
  }
}
