import Batch
import Clockwork
import Loop

/// Reading back what a folder holds, and putting its logs into order: only what surely nobody was promised is removed.
extension JournalOpening {
  /// A batch that cannot be read costs no other.
  ///
  /// - Parameter scans: what a standby has read of the running batches already.
  func readBatches(continuing scans: [UUIDv7: BatchScan] = [:]) -> Contents {
    var contents = Contents()
    let work = folder.worked
    (contents.workedTime, contents.clock, contents.now) = (work.workedTime, work.clock, .now)
    contents.clockChange = contents.now.flatMap { contents.clock.note($0) }
    do throws(FileError) {
      try folder.removeHalfWritten()
      try folder.endRemovals()
    } catch {
      contents.unreadable.append(Unreadable(kind: .pool, path: folder.path, why: error.text))
    }
    let neverMade = readPools(into: &contents)
    do throws(FileError) {
      for id in try identifiers(in: folder.batches) { readBatch(id, scans[id], into: &contents) }
    } catch {
      contents.unreadable.append(Unreadable(kind: .batch, path: folder.batches, why: error.text))
    }
    removePools(neverMade, &contents)
    // To read may have taken seconds.
    contents.now = .now
    folder.keep(workedTime: work.workedTime)
    return contents
  }

  /// Ascending: the oldest first.
  func identifiers(in path: String) throws(FileError) -> [UUIDv7] {
    try Directory.names(in: path).compactMap { UUIDv7($0) }.sorted()
  }

  private func readBatch(_ id: UUIDv7, _ scan: BatchScan?, into contents: inout Contents) {
    do throws(FileError) {
      if let ended = try readEnded(id, &contents) {
        contents.batches.append(ended)
      } else if let running = try readRunning(id, scan, &contents) {
        contents.batches.append(running)
      } else if let why = try promise(of: id) {
        contents.unreadable.append(Unreadable(kind: .batch, path: folder.path(of: id), why: "\(why); \(Self.wayOut)"))
      } else {
        try folder.remove(id)
        contents.removed.append(folder.path(of: id))
      }
    } catch {
      contents.unreadable.append(Unreadable(kind: .batch, path: folder.path(of: id), why: error.text))
    }
  }

  private static let wayOut =
    "restore the directory from a backup and restart, or read its remaining results with "
    + "`ignareo results ID --data DIR` and delete it"

  /// Nil unless its log of tasks tells that it was accepted.
  private func readRunning(
    _ id: UUIDv7, _ begun: BatchScan?, _ contents: inout Contents
  ) throws(FileError) -> Batch? {
    var scan = begun ?? BatchScan(noteLimit: CoordinatorLimits.attemptsNoted)
    let (tasks, results) = (LogID(id, .tasks), LogID(id, .results))
    try folder.readPieces(of: tasks, scan.tasks.bytes..<Int.max) {
      scan.takeTasks($0)
      return true
    }
    let tasksEnd = scan.endTasks()
    guard let manifest = scan.recovery.manifest else { return nil }
    try cut(tasks, at: tasksEnd, (scan.tasks.scanner, tasksEnd, scan.tasks.bytes), &contents)
    try folder.readPieces(of: results, scan.results.bytes..<Int.max) {
      scan.takeResults($0)
      return true
    }
    let resultsEnd = scan.endResults()
    contents.note(scan.recovery.keyPauses, of: manifest)
    try cut(results, at: resultsEnd, (scan.results.scanner, resultsEnd, scan.results.bytes), &contents)
    return Batch(id: id, found: .running(scan.recovery), bytes: [.tasks: tasksEnd, .results: resultsEnd])
  }

  /// Nil unless the record of its end is there.
  private func readEnded(_ id: UUIDv7, _ contents: inout Contents) throws(FileError) -> Batch? {
    guard let (batch, read) = try folder.readEnded(id) else { return nil }
    // What follows must not stand behind half a record.
    try cut(LogID(id, .ended), at: read.end, read, &contents)
    contents.note(batch.outcome.pauses, of: batch.manifest)
    let key = IdempotencyKey(batch.manifest)
    guard !batch.isGone else {
      try folder.clearEmptied(id)
      guard let key else { return nil }
      let (time, isLost) = (batch.outcome.workedAt, batch.outcome.damage == LostKeys.damage)
      return Batch(id: id, found: isLost ? .lost(key.scoped, at: time) : .gone(key, endedAt: time), bytes: [:])
    }
    contents.poolsOfEnded.formUnion(batch.manifest.pools)
    contents.takenPools.formUnion(batch.manifest.joining?.sources.map(\.pool) ?? [])
    let isTold = batch.manifest.callbackURL == nil || batch.callback?.isPending == false
    guard isTold, batch.outcome.damage == nil else { return Batch(id: id, found: .ended(batch), bytes: [:]) }
    let shelved = ShelvedBatch(
      endedAt: batch.outcome.workedAt, isCancelled: batch.outcome.progress.isCancelled, batch.bytes)
    let segment = SegmentRecord(
      batch.manifest, SegmentSummary(batch.outcome.progress, results: batch.outcome.resultCount))
    return Batch(id: id, found: .shelved(shelved, key, RetryRecord(batch.manifest), segment), bytes: [:])
  }

  /// Why a batch may have been accepted though no log of it says so; nil for one that surely was not.
  private func promise(of id: UUIDv7) throws(FileError) -> String? {
    if let damage = try damage(of: LogID(id, .tasks)) { return damage }
    for kind in [LogID.Kind.results, .ended] {
      guard let bytes = try folder.byteCount(of: LogID(id, kind)), bytes > 0 else { continue }
      return "tasks.log has no batch record, but there are \(bytes) bytes of its \(kind.rawValue)"
    }
    return nil
  }

  // MARK: Either

  /// What of a log may have been a promise; nil where it is whole but for a torn tail, or not there.
  func damage(of log: LogID) throws(FileError) -> String? {
    guard let read = try folder.scan(log, { _, _ in true }), let first = read.scanner.damage.first else { return nil }
    return
      "\(read.scanner.damagedBytes) bytes of \(log.kind.rawValue).log are corrupt, starting at byte \(first.offset)"
  }

  /// Cuts a log off behind what is to stay. What is damaged there may have been a promise: a copy of it stays.
  func cut(
    _ log: LogID, at end: Int, _ read: (scanner: RecordScanner, end: Int, bytes: Int), _ contents: inout Contents
  ) throws(FileError) {
    guard end < read.bytes else { return }
    let copy = read.scanner.damageEnd > end ? try folder.setAside(log, from: end) : nil
    try folder.cut(log, at: end)
    contents.cuts.append(Cut(path: folder.path(of: log), offset: end, bytes: read.bytes - end, copy: copy))
  }
}
