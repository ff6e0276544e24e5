import Batch
import Clockwork
import Loop

/// Recovery of batches at startup: reads their logs from the journal directory and truncates torn writes. Data is
/// deleted only if it was certainly never acknowledged to a client.
///
/// Each batch has a task log and a results log. When it ends, its manifest and outcome go to a third log, named
/// `ended`.
extension JournalOpening {
  /// Reads all batches and pools (collections of input items from which tasks are built). An unreadable batch does not
  /// affect the others.
  ///
  /// - Parameter scans: partial scans of running batches that this coordinator made while it was a standby.
  func readBatches(continuing scans: [UUIDv7: BatchScan] = [:]) -> Contents {
    var contents = Contents()
    let saved = directory.uptimeRecord
    contents.uptime = saved.uptime
    contents.clock = saved.clock
    // Compare the current clock reading with the saved ones, to detect a change of the wall clock during downtime.
    contents.now = .now
    contents.clockChange = contents.now.flatMap { contents.clock.record($0) }
    do throws(FileError) {
      try directory.removeTemporaryFiles()
      try directory.finishRemovals()
    } catch {
      contents.unreadable.append(Unreadable(kind: .pool, path: directory.path, reason: error.text))
    }
    let unacknowledgedPools = readPools(into: &contents)
    do throws(FileError) {
      for id in try identifiers(in: directory.batches) { readBatch(id, scans[id], into: &contents) }
    } catch {
      contents.unreadable.append(Unreadable(kind: .batch, path: directory.batches, reason: error.text))
    }
    removePools(unacknowledgedPools, &contents)
    // Read the clocks again, because recovery may have taken seconds.
    contents.now = .now
    directory.save(uptime: saved.uptime)
    return contents
  }

  /// The IDs that name the entries of a directory, oldest first.
  func identifiers(in path: String) throws(FileError) -> [UUIDv7] {
    try Directory.names(in: path).compactMap { UUIDv7($0) }.sorted()
  }

  private func readBatch(_ id: UUIDv7, _ scan: BatchScan?, into contents: inout Contents) {
    do throws(FileError) {
      if let ended = try readEnded(id, &contents) {
        contents.batches.append(ended)
      } else if let running = try readRunning(id, scan, &contents) {
        contents.batches.append(running)
      } else if let reason = try evidenceOfAcceptance(of: id) {
        contents.unreadable.append(
          Unreadable(kind: .batch, path: directory.path(of: id), reason: "\(reason); \(Self.remedy)"))
      } else {
        try directory.remove(id)
        contents.removed.append(directory.path(of: id))
      }
    } catch {
      contents.unreadable.append(Unreadable(kind: .batch, path: directory.path(of: id), reason: error.text))
    }
  }

  /// The advice that is appended to the report of a batch whose logs are corrupt.
  private static let remedy =
    "restore the directory from a backup and restart, or read its remaining results with "
    + "`ignareo results ID --data DIR` and delete it"

  /// Reads an unfinished batch. Returns nil unless its task log records that it was accepted.
  private func readRunning(
    _ id: UUIDv7, _ partialScan: BatchScan?, _ contents: inout Contents
  ) throws(FileError) -> Batch? {
    var scan = partialScan ?? BatchScan(noteLimit: CoordinatorLimits.maxRecordedAttempts)
    let tasks = LogID(id, .tasks)
    let results = LogID(id, .results)
    try directory.readPieces(of: tasks, scan.tasks.bytes..<Int.max) {
      scan.feedTasks($0)
      return true
    }
    let tasksEnd = scan.endTasks()
    guard let manifest = scan.recovery.manifest else { return nil }
    try truncate(tasks, at: tasksEnd, (scan.tasks.scanner, tasksEnd, scan.tasks.bytes), &contents)
    try directory.readPieces(of: results, scan.results.bytes..<Int.max) {
      scan.feedResults($0)
      return true
    }
    let resultsEnd = scan.endResults()
    // Restore the waits of the batch's rate limit keys (hosts or custom strings), such as `Retry-After` pauses.
    contents.addWaits(scan.recovery.keyPauses, of: manifest)
    try truncate(results, at: resultsEnd, (scan.results.scanner, resultsEnd, scan.results.bytes), &contents)
    return Batch(id: id, state: .running(scan.recovery), bytes: [.tasks: tasksEnd, .results: resultsEnd])
  }

  /// Reads an ended batch. Returns nil unless its end is recorded, and also for a deleted batch that has no idempotency
  /// key to preserve.
  private func readEnded(_ id: UUIDv7, _ contents: inout Contents) throws(FileError) -> Batch? {
    guard let (batch, read) = try directory.readEnded(id) else { return nil }
    // Truncate a torn tail, so that later records are not appended after a partial one.
    try truncate(LogID(id, .ended), at: read.end, read, &contents)
    // Restore the rate limit waits that were in force when the batch ended.
    contents.addWaits(batch.outcome.pauses, of: batch.manifest)
    let idempotencyKey = IdempotencyKey(batch.manifest)
    guard !batch.isDeleted else {
      // The batch was deleted, and its `ended` log is a tombstone that preserves the idempotency key. Finish the
      // deletion, in case a crash interrupted it.
      try directory.removeAllButEndedLog(id)
      guard let idempotencyKey else { return nil }
      let uptimeAtEnd = batch.outcome.uptimeAtEnd
      // The key of a request that was lost in a database failover is stored as a tombstone too, with a special marker.
      let isLost = batch.outcome.corruptionReport == LostKeys.corruptionMarker
      return Batch(
        id: id,
        state: isLost ? .lost(idempotencyKey.scoped, at: uptimeAtEnd) : .deleted(idempotencyKey, endedAt: uptimeAtEnd),
        bytes: [:])
    }
    // Remember the pools that the batch read or wrote, and separately those from which it took items.
    contents.poolsOfEndedBatches.formUnion(batch.manifest.pools)
    contents.sourcePoolsOfEndedBatches.formUnion(batch.manifest.poolJoin?.sources.map(\.pool) ?? [])
    let isCallbackSettled = batch.manifest.callbackURL == nil || batch.callback?.isPending == false
    // A batch stays in memory while its webhook (callback) is pending or it has corruption to report. The definition of
    // a schedule is loaded to be deleted.
    guard isCallbackSettled, batch.outcome.corruptionReport == nil, !batch.manifest.kind.isDefinition else {
      return Batch(id: id, state: .ended(batch), bytes: [:])
    }
    // Any other batch is evicted: it stays on disk, and only summaries are loaded. `segment` summarizes the batch for
    // the queue that it belongs to, if any. `RetryRecord` says which tasks of earlier batches it retries.
    let evicted = EvictedBatch(
      endedAt: batch.outcome.uptimeAtEnd, isCancelled: batch.outcome.progress.isCancelled, isRead: batch.isRead,
      batch.bytes)
    let segment = SegmentRecord(
      batch.manifest, SegmentSummary(batch.outcome.progress, results: batch.outcome.resultCount))
    return Batch(id: id, state: .evicted(evicted, idempotencyKey, RetryRecord(batch.manifest), segment), bytes: [:])
  }

  /// Describes evidence that a batch may have been accepted although no log records that. Returns nil if the batch was
  /// certainly never accepted.
  private func evidenceOfAcceptance(of id: UUIDv7) throws(FileError) -> String? {
    if let corruption = try corruption(of: LogID(id, .tasks)) { return corruption }
    for kind in [LogID.Kind.results, .ended] {
      guard let bytes = try directory.byteCount(of: LogID(id, kind)), bytes > 0 else { continue }
      return "tasks.log has no batch record, but there are \(bytes) bytes of its \(kind.rawValue)"
    }
    return nil
  }

  // MARK: Shared by batches and pools

  /// Describes corruption in a log, which may hide acknowledged records. Returns nil if the log does not exist, or is
  /// intact except for a torn tail.
  func corruption(of log: LogID) throws(FileError) -> String? {
    guard let read = try directory.scan(log, { _, _ in true }), let first = read.scanner.corruptRanges.first else {
      return nil
    }
    return
      "\(read.scanner.corruptBytes) bytes of \(log.kind.rawValue).log are corrupt, starting at byte \(first.offset)"
  }

  /// Truncates a log at `end`. If the removed tail is corrupt, a copy of it is saved, because it may have held
  /// acknowledged records. `read` is the result of scanning the log, as `JournalDirectory.scan` returns it.
  func truncate(
    _ log: LogID, at end: Int, _ read: (scanner: RecordScanner, end: Int, bytes: Int), _ contents: inout Contents
  ) throws(FileError) {
    guard end < read.bytes else { return }
    let copy = read.scanner.corruptionEnd > end ? try directory.copyTail(log, from: end) : nil
    try directory.truncate(log, at: end)
    contents.truncations.append(
      Truncation(path: directory.path(of: log), offset: end, bytes: read.bytes - end, copy: copy))
  }
}

extension JournalOpening.Contents {
  /// The number of batches, without those that only store a schedule.
  var batchCount: Int {
    batches.count {
      switch $0.state {
      case .running(let recovery): recovery.manifest?.kind.isDefinition != true
      case .ended(let batch): !batch.manifest.kind.isDefinition
      case .evicted, .deleted, .lost: true
      }
    }
  }
}
