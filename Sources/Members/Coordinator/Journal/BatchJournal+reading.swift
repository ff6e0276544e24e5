import Batch
import Clockwork
import JSON
import Loop

/// Reads a batch's tasks and results from its two logs. A sparse index (`SparseIndex`) gives the offset of a nearby
/// record, and the read scans forward from there. Tasks are numbered from 0 by index, and results from 1 by `seq`, in
/// order of completion. A record is "lost" if it is corrupt.
extension BatchJournal {
  typealias ReadResult<Value> = Result<Value, UnreadableLog>

  /// Reads the tasks with these indexes. A task whose record is lost is omitted.
  func readTasks(_ indexes: [Int], _ then: @escaping (ReadResult<JournalTasks>) -> Void) {
    readTasks(indexes, make: { $0 }, then)
  }

  /// Reads the tasks with these indexes, and converts them.
  ///
  /// - Parameter make: transforms the tasks into the value for `then`. It runs off the event loop if the read is large.
  func readTasks<Value: Sendable>(
    _ indexes: [Int], make: @escaping @Sendable (JournalTasks) -> Value, _ then: @escaping (ReadResult<Value>) -> Void
  ) {
    let wanted = indexes.sorted()
    withIndex { [self] index in
      guard case .success = index else { return then(.failure(UnreadableLog())) }
      let fetch = RecordFetch(engine, tasks, .task, wanted, in: taskOffsets, from: nextTask) { found in
        make(JournalTasks(found.records))
      }
      fetch.start { [self] fetched in
        nextTask = fetch.end ?? nextTask
        then(fetched)
      }
    }
  }

  /// Builds the child tasks that some results add to the batch, as in a crawl. `expansion` names those results and
  /// their tasks (the parents).
  func readOffer(of expansion: Expansion, on loop: EventLoop, _ then: @escaping (ReadResult<TaskOffer>) -> Void) {
    readTasks(expansion.parents) { [self] read in
      guard case .success(let parents) = read, case .known(_, let offsets) = index else {
        return then(.failure(UnreadableLog()))
      }
      RecordFetch(engine, results, .result, expansion.seqs, in: offsets) { $0.records }.start { fetched in
        guard case .success(let records) = fetched else { return then(.failure(UnreadableLog())) }
        BackgroundThread.offloadIfLarge(expansion.byteCount + parents.byteCount, on: loop) {
          expansion.offer(of: records, parent: { parents[$0].map { JSONValue(trusted: $0.bytes) } })
        } then: {
          then(.success($0))
        }
      }
    }
  }

  /// Reads the results after `seq`, up to and including `last`. Returns at least one result if any exists, and stops
  /// once their total size reaches `bytes`.
  func readResults(
    after seq: Int, through last: Int, upTo bytes: Int, _ then: @escaping (ReadResult<[ResultLine]>) -> Void
  ) {
    guard seq < min(last, resultCount) else { return then(.success([])) }
    withIndex { [self] index in
      guard case .success(let index) = index else { return then(.failure(UnreadableLog())) }
      let startOffset = index.offsets.spans(of: [seq + 1], from: nextResult, to: .max)[0].lowerBound
      let fetch = ResultFetch(engine, results, from: startOffset, after: seq, through: last, bytes: bytes)
      fetch.start { [self] found in
        nextResult = fetch.end ?? nextResult
        // If the sequence numbers have a gap, a record may have become corrupt since the index was built.
        if case .success(let lines) = found,
          lines.isEmpty || zip(lines, (seq + 1)...).contains(where: { $0.seq != $1 }),
          shouldRetryAfterMissingResult()
        {
          return readResults(after: seq, through: last, upTo: bytes, then)
        }
        then(found.map { fillingLostResults($0, after: seq, through: last) })
      }
    }
  }

  /// Finds the first result of more than `size` bytes that a read of `bytes` after `seq` may reach, without reading it.
  func findResult(
    largerThan size: Int, after seq: Int, upTo bytes: Int,
    _ then: @escaping (ReadResult<(number: Int, bytes: Int)?>) -> Void
  ) {
    withIndex { [self] index in
      // The log also has the records' headers.
      then(index.map { $0.offsets.firstRecord(largerThan: size, from: seq + 1, within: 2 * bytes, end: resultsEnd) })
    }
  }

  /// Finds the first of these tasks whose result has more than `size` bytes, without reading it.
  func findTask(
    withResultLargerThan size: Int, in range: Range<Int>,
    _ then: @escaping (ReadResult<(number: Int, bytes: Int)?>) -> Void
  ) {
    withIndex { [self] index in
      guard case .success(let (seqs, offsets)) = index else { return then(.failure(UnreadableLog())) }
      let end = resultsEnd
      for task in range.clamped(to: 0..<seqs.count) where seqs[task] > 0 {
        let seq = Int(seqs[task])
        if let large = offsets.firstRecord(largerThan: size, from: seq, within: 0, end: end), large.number == seq {
          return then(.success((task, large.bytes)))
        }
      }
      then(.success(nil))
    }
  }

  private var resultsEnd: SparseIndex.Entry { .init(number: resultCount + 1, offset: engine.end(of: results)) }

  /// Inserts placeholder lines for lost results.
  private func fillingLostResults(_ lines: [ResultLine], after seq: Int, through last: Int) -> [ResultLine] {
    guard !lostResults.isEmpty else { return lines }
    var all: [ResultLine] = []
    var next = seq + 1
    // Before each line, fill the gap since the previous one. With no lines, the gap extends through `last`.
    for (position, gapEnd) in (lines.isEmpty ? [last + 1] : lines.map(\.seq)).enumerated() {
      while next < gapEnd {
        if let index = lostResults[next] { all.append(.lost(next, of: index, in: id)) }
        next += 1
        // The caller requests the remainder in its next read.
        if all.count == CoordinatorLimits.resultsPerTurn { return all }
      }
      if !lines.isEmpty { all.append(lines[position]) }
      next = gapEnd + 1
    }
    return all
  }

  /// Reads the result of one task; nil if the task has no result.
  func readResult(of index: Int, _ then: @escaping (ReadResult<ResultLine?>) -> Void) {
    readResults(of: index..<index + 1, upTo: .max) { read in then(read.map { $0.lines.first }) }
  }

  /// Reads the existing results of a range of tasks, in index order. Covers only a prefix of the range if the results
  /// are large.
  ///
  /// - Parameter then: receives the results and the index at which to continue.
  func readResults(
    of range: Range<Int>, upTo bytes: Int, _ then: @escaping (ReadResult<(lines: [ResultLine], next: Int)>) -> Void
  ) {
    withIndex { [self] index in
      guard case .success(let index) = index else { return then(.failure(UnreadableLog())) }
      let wanted = range.compactMap { task in
        task < index.seqs.count && index.seqs[task] > 0 ? Int(index.seqs[task]) : nil
      }
      guard !wanted.isEmpty || !lostResults.isEmpty else { return then(.success(([], range.upperBound))) }
      // The fetch needs ascending `seq` order. `positions` maps each fetched result back to its position in task order.
      let positions = wanted.indices.sorted { wanted[$0] < wanted[$1] }
      let seqs = positions.map { wanted[$0] }
      // A single result is read whatever its size. A range may exceed `bytes` by a wide margin before it is shortened.
      let byteLimit = range.count == 1 ? .max : bytes * 8
      RecordFetch(engine, results, .result, seqs, byteLimit: byteLimit, in: index.offsets) { found in
        (lines: Self.lines(found.records), isCutShort: found.isCutShort)
      }.start { [self] fetched in
        guard case .success(let found) = fetched else { return then(.failure(UnreadableLog())) }
        // The log is in completion order, so a truncated read may lack any of the results. Retry with a shorter range.
        if found.isCutShort { return readResults(of: range.prefix(max(1, range.count / 16)), upTo: bytes, then) }
        if found.lines.count < wanted.count, shouldRetryAfterMissingResult() {
          return readResults(of: range, upTo: bytes, then)
        }
        if found.lines.count == wanted.count, lostResults.isEmpty {
          var ordered = found.lines
          for (line, position) in zip(found.lines, positions) { ordered[position] = line }
          return then(.success((ordered, range.upperBound)))
        }
        // Some results are missing or lost. Merge those that were found with placeholders for the lost ones.
        var bySeq: [Int: ResultLine] = [:]
        for line in found.lines { bySeq[line.seq] = line }
        for (seq, task) in lostResults where range.contains(task) { bySeq[seq] = .lost(seq, of: task, in: id) }
        let lostSeqByTask = Dictionary(uniqueKeysWithValues: lostResults.lazy.map { ($0.value, $0.key) })
        let lines = range.compactMap { task -> ResultLine? in
          let seq = task < index.seqs.count ? Int(index.seqs[task]) : 0
          // A `seq` of 0 means that the index has no result for the task. It matches nothing in `bySeq`.
          return bySeq[seq > 0 ? seq : lostSeqByTask[task] ?? 0]
        }
        then(.success((lines, range.upperBound)))
      }
    }
  }

  /// Searches the task log for the addition (a request that added tasks to the running batch) with this idempotency
  /// key. Additions are not held in memory after the batch has ended.
  ///
  /// - Parameter then: receives nil if no addition used the key.
  func findAddition(_ key: ScopedKey, _ then: @escaping (ReadResult<BatchManifest.Addition?>) -> Void) {
    var found: BatchManifest.Addition?
    forEachAddition {
      // A key that was stored without an owner (`unowned`) matches every client.
      if [key, key.unowned].contains($0.scopedKey) { found = $0 }
    } then: { isComplete in
      then(isComplete || found != nil ? .success(found) : .failure(UnreadableLog()))
    }
  }

  /// Visits the additions that had an idempotency key, oldest first. `then` receives whether the whole log was
  /// readable.
  func forEachAddition(
    _ visit: @escaping (BatchManifest.Addition) -> Void, then: @escaping (_ isComplete: Bool) -> Void
  ) {
    LogWalk(engine, tasks) { record, _ in
      if case .accepted(_, let json) = record, let addition = BatchManifest.Addition(json) { visit(addition) }
    }.start(then)
  }

  /// The first task in `range` that has no result with a `seq` up to `last`, or the range's upper bound if there is
  /// none.
  func firstWithoutResult(in range: Range<Int>, through last: Int) -> Int {
    guard case .known(let seqs, _) = index else { return range.upperBound }
    return range.first { $0 >= seqs.count || seqs[$0] == 0 || Int(seqs[$0]) > last } ?? range.upperBound
  }

  /// Estimates how many results fit in `bytes`.
  func resultsPerRead(of bytes: Int) -> Int {
    max(1, min(CoordinatorLimits.resultsPerTurn, bytes / bytesPerResult))
  }

  /// The average size of a result, and at least 1.
  var bytesPerResult: Int { max(1, engine.end(of: results) / max(1, resultCount)) }

  private static func lines(_ records: [JournalRecord]) -> [ResultLine] {
    records.compactMap {
      guard case .result(let result) = $0 else { return nil }
      return ResultLine(seq: Int(result.seq), status: result.status, bytes: result.line)
    }
  }

  /// Scans an ended batch's logs for corruption, and then calls `then`. Large logs are not scanned here, because that
  /// would take too long. Their corruption is reported when the results are read.
  func checkForCorruption(_ then: @escaping () -> Void) {
    guard !isChecked, engine.end(of: tasks) + engine.end(of: results) <= JournalLimits.maxCorruptionScanBytes else {
      return then()
    }
    withIndex { _ in then() }
  }

  /// Calls `then` with the index, after rebuilding it if necessary. Fails if the logs are temporarily unreadable.
  private func withIndex(_ then: @escaping (ReadResult<(seqs: [UInt32], offsets: SparseIndex)>) -> Void) {
    switch index {
    case .known(let seqs, let offsets): then(.success((seqs, offsets)))
    case .unknown(let waiting):
      let call = { [self] in
        if case .known(let seqs, let offsets) = index {
          then(.success((seqs, offsets)))
        } else {
          then(.failure(UnreadableLog()))
        }
      }
      index = .unknown(waiting: waiting + [call])
      if waiting.isEmpty { rebuild() }
    }
  }

  /// Rebuilds the index of an ended batch by scanning both logs. If a scan is incomplete, the partial index is
  /// discarded and the next read tries again.
  private func rebuild() {
    let builder = IndexBuilder(taskCount: taskCount)
    LogWalk(engine, tasks) { builder.addTask($0, at: $1) }.start { [self] isComplete in
      guard isComplete else { return finishRebuild(nil) }
      LogWalk(engine, results) { builder.addResult($0, at: $1) }.start { [self] isComplete in
        finishRebuild(isComplete ? builder : nil)
      }
    }
  }

  /// Installs the rebuilt index, reports any lost records, and resumes the waiting reads. `builder` is nil if a scan
  /// failed.
  private func finishRebuild(_ builder: IndexBuilder?) {
    guard case .unknown(let waiting) = index else { return }
    index = .unknown(waiting: [])
    if let builder {
      taskOffsets = builder.taskOffsets
      index = .known(seqs: builder.seqs, offsets: builder.resultOffsets)
      lostResults = builder.lostResults(through: resultCount)
      isChecked = true
      if !lostResults.isEmpty { onLostResults(id, lostResults.count) }
      if let first = builder.firstLostTask { onLostTasks(id, taskCount - builder.foundTasks, first) }
      onIndexed(self)
    }
    for call in waiting { call() }
  }

  /// Frees the index, which can be rebuilt from the logs.
  func forgetIndex() {
    guard case .known = index else { return }
    index = .unknown(waiting: [])
    taskOffsets = SparseIndex()
    nextTask = nil
    nextResult = nil
  }
}

/// Builds a batch's index during a scan of its logs.
///
/// Guarded by: the loop's thread.
private final class IndexBuilder {
  var taskOffsets = SparseIndex()
  var resultOffsets = SparseIndex()
  /// The `seq` of each task's result, by task index; 0 if none was found.
  var seqs: [UInt32]
  private(set) var foundTasks = 0
  /// The task index that the next task record should have.
  private var nextTask = 0
  /// The first task index that the log skips.
  private var gap: Int?

  init(taskCount: Int) { seqs = Array(repeating: 0, count: taskCount) }

  func addTask(_ record: JournalRecord, at offset: Int) {
    // Tasks are stored in index order, so a record that is out of order is a duplicate.
    guard case .task(let task) = record, Int(task.index) >= nextTask else { return }
    if task.index > nextTask { gap = gap ?? nextTask }
    nextTask = Int(task.index) + 1
    foundTasks += 1
    taskOffsets.add(Int(task.index), at: offset)
  }

  /// The index of the first task whose record is missing; nil if all are present.
  var firstLostTask: Int? { gap ?? (nextTask < seqs.count ? nextTask : nil) }

  /// Assigns each corrupt result to a task, so that a placeholder can be shown for it. Returns task indexes by `seq`.
  ///
  /// Every task of an ended batch had a result, so a task without one has a corrupt record. The record's `seq` is then
  /// missing from the log too, but it is unknown which `seq` belonged to which task. Both are therefore paired in
  /// ascending order. A `seq` is left over if its record was lost while the batch was running, because its task then
  /// ran again.
  func lostResults(through last: Int) -> [Int: Int] {
    let tasksWithoutResult = seqs.indices.filter { seqs[$0] == 0 }
    guard !tasksWithoutResult.isEmpty else { return [:] }
    var isKnown = [Bool](repeating: false, count: last + 1)
    for seq in seqs where seq <= last { isKnown[Int(seq)] = true }
    return Dictionary(uniqueKeysWithValues: zip((0...last).lazy.filter { $0 > 0 && !isKnown[$0] }, tasksWithoutResult))
  }

  func addResult(_ record: JournalRecord, at offset: Int) {
    guard case .result(let result) = record, Int(result.index) < seqs.count, seqs[Int(result.index)] == 0 else {
      return
    }
    seqs[Int(result.index)] = result.seq
    resultOffsets.add(Int(result.seq), at: offset)
  }
}
