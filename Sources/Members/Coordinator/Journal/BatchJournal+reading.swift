import Batch
import Clockwork
import JSON
import Loop

/// Finding records again: from the nearest place on, record by record.
extension BatchJournal {
  typealias Readout<Value> = Result<Value, UnreadableLog>

  /// Tasks; one whose record is lost is left out.
  func readTasks(_ indexes: [Int], _ then: @escaping (Readout<JournalTasks>) -> Void) {
    readTasks(indexes, make: { $0 }, then)
  }

  /// - Parameter make: what is wanted of the tasks; called beside the loop where there is much to read.
  func readTasks<Value: Sendable>(
    _ indexes: [Int], make: @escaping @Sendable (JournalTasks) -> Value, _ then: @escaping (Readout<Value>) -> Void
  ) {
    let wanted = indexes.sorted()
    withIndex { [self] index in
      guard case .success = index else { return then(.failure(UnreadableLog())) }
      let fetch = RecordFetch(engine, tasks, .task, wanted, in: taskPlaces, from: nextTask) { found in
        make(JournalTasks(found.records))
      }
      fetch.start { [self] fetched in
        nextTask = fetch.end ?? nextTask
        then(fetched)
      }
    }
  }

  /// The tasks that some results add, made of those results' records and their parents'.
  func readOffer(of expansion: Expansion, on loop: EventLoop, _ then: @escaping (Readout<TaskOffer>) -> Void) {
    readTasks(expansion.parents) { [self] read in
      guard case .success(let parents) = read, case .known(_, let places) = index else {
        return then(.failure(UnreadableLog()))
      }
      RecordFetch(engine, results, .result, expansion.seqs, in: places) { $0.records }.start { fetched in
        guard case .success(let records) = fetched else { return then(.failure(UnreadableLog())) }
        BackgroundThread.offloadIfLarge(expansion.byteCount + parents.byteCount, on: loop) {
          expansion.offer(of: records, parent: { parents[$0].map { JSONValue(trusted: $0.bytes) } })
        } then: {
          then(.success($0))
        }
      }
    }
  }

  /// Whole results from behind `seq` on, not beyond `last`: at least one if there is one, and no more once they are
  /// `bytes` or more.
  func readResults(
    after seq: Int, through last: Int, upTo bytes: Int, _ then: @escaping (Readout<[ResultLine]>) -> Void
  ) {
    guard seq < min(last, resultCount) else { return then(.success([])) }
    withIndex { [self] index in
      guard case .success(let index) = index else { return then(.failure(UnreadableLog())) }
      let place = index.places.spans(of: [seq + 1], from: nextResult, to: .max)[0].lowerBound
      let fetch = ResultFetch(engine, results, from: place, after: seq, through: last, bytes: bytes)
      fetch.start { [self] found in
        nextResult = fetch.end ?? nextResult
        if case .success(let lines) = found,
          lines.isEmpty || zip(lines, (seq + 1)...).contains(where: { $0.seq != $1 }),
          missesResult()
        {
          return readResults(after: seq, through: last, upTo: bytes, then)
        }
        then(found.map { withLost($0, after: seq, through: last) })
      }
    }
  }

  /// Puts lines in the places of results that are damaged.
  private func withLost(_ lines: [ResultLine], after seq: Int, through last: Int) -> [ResultLine] {
    guard !lostResults.isEmpty else { return lines }
    var all: [ResultLine] = []
    var next = seq + 1
    for (place, end) in (lines.isEmpty ? [last + 1] : lines.map(\.seq)).enumerated() {
      while next < end {
        if let index = lostResults[next] { all.append(.lost(next, of: index, in: id)) }
        next += 1
        // The rest is asked for again.
        if all.count == CoordinatorLimits.resultsPerTurn { return all }
      }
      if !lines.isEmpty { all.append(lines[place]) }
      next = end + 1
    }
    return all
  }

  /// The line of one task's result; nil when it has none.
  func readResult(of index: Int, _ then: @escaping (Readout<ResultLine?>) -> Void) {
    readResults(of: index..<index + 1, upTo: .max) { read in then(read.map { $0.lines.first }) }
  }

  /// The results of tasks in the order of index, of those that have one; fewer than asked for where they are large.
  ///
  /// - Parameter then: gets them, and up to which index they go.
  func readResults(
    of range: Range<Int>, upTo bytes: Int, _ then: @escaping (Readout<(lines: [ResultLine], next: Int)>) -> Void
  ) {
    withIndex { [self] index in
      guard case .success(let index) = index else { return then(.failure(UnreadableLog())) }
      let wanted = range.compactMap { task in
        task < index.seqs.count && index.seqs[task] > 0 ? Int(index.seqs[task]) : nil
      }
      guard !wanted.isEmpty || !lostResults.isEmpty else { return then(.success(([], range.upperBound))) }
      let positions = wanted.indices.sorted { wanted[$0] < wanted[$1] }
      let (seqs, byteLimit) = (positions.map { wanted[$0] }, range.count == 1 ? .max : bytes * 8)
      RecordFetch(engine, results, .result, seqs, byteLimit: byteLimit, in: index.places) { found in
        (lines: Self.lines(found.records), isCutShort: found.isCutShort)
      }.start { [self] fetched in
        guard case .success(let found) = fetched else { return then(.failure(UnreadableLog())) }
        // They come in the order of completion: what is cut short may lack any of them, so the first is read alone.
        if found.isCutShort { return readResults(of: range.prefix(max(1, range.count / 16)), upTo: bytes, then) }
        if found.lines.count < wanted.count, missesResult() { return readResults(of: range, upTo: bytes, then) }
        if found.lines.count == wanted.count, lostResults.isEmpty {
          var ordered = found.lines
          for (line, position) in zip(found.lines, positions) { ordered[position] = line }
          return then(.success((ordered, range.upperBound)))
        }
        var bySeq: [Int: ResultLine] = [:]
        for line in found.lines { bySeq[line.seq] = line }
        for (seq, task) in lostResults where range.contains(task) { bySeq[seq] = .lost(seq, of: task, in: id) }
        let lost = Dictionary(uniqueKeysWithValues: lostResults.lazy.map { ($0.value, $0.key) })
        let lines = range.compactMap { task -> ResultLine? in
          let seq = task < index.seqs.count ? Int(index.seqs[task]) : 0
          return bySeq[seq > 0 ? seq : lost[task] ?? 0]
        }
        then(.success((lines, range.upperBound)))
      }
    }
  }

  /// What came to an open batch under an idempotency key, as its log tells: nothing of that is held in memory once the
  /// batch has ended.
  ///
  /// - Parameter then: gets nil for a key that did not come.
  func findAddition(_ key: ScopedKey, _ then: @escaping (Readout<BatchManifest.Addition?>) -> Void) {
    var found: BatchManifest.Addition?
    forEachAddition {
      if [key, key.unowned].contains($0.scopedKey) { found = $0 }
    } then: { isWhole in
      then(isWhole || found != nil ? .success(found) : .failure(UnreadableLog()))
    }
  }

  /// Visits the additions that had an idempotency key, the oldest first.
  func forEachAddition(_ visit: @escaping (BatchManifest.Addition) -> Void, then: @escaping (_ isWhole: Bool) -> Void) {
    LogWalk(engine, tasks) { record, _ in
      guard case .accepted(_, let json) = record, let value = try? JSONValue.parse(json) else { return }
      if let addition = BatchManifest(value)?.addition { visit(addition) }
    }.start(then)
  }

  /// The first of these tasks that has no result up to that `seq`; the range's end when all have.
  func firstWithoutResult(in range: Range<Int>, through last: Int) -> Int {
    guard case .known(let seqs, _) = index else { return range.upperBound }
    return range.first { $0 >= seqs.count || seqs[$0] == 0 || Int(seqs[$0]) > last } ?? range.upperBound
  }

  /// About how many results are so many bytes.
  func resultsPerRead(of bytes: Int) -> Int {
    max(1, min(CoordinatorLimits.resultsPerTurn, bytes / bytesPerResult))
  }

  /// The average, and at least 1.
  var bytesPerResult: Int { max(1, engine.end(of: results) / max(1, resultCount)) }

  private static func lines(_ records: [JournalRecord]) -> [ResultLine] {
    records.compactMap {
      guard case .result(let result) = $0 else { return nil }
      return ResultLine(seq: Int(result.seq), status: result.status, bytes: result.line)
    }
  }

  /// Calls `then` once it is known what of an ended batch is damaged; at once where that takes long: who reads its
  /// results is told.
  func check(_ then: @escaping () -> Void) {
    guard !isChecked, engine.end(of: tasks) + engine.end(of: results) <= JournalLimits.checkedBytes else {
      return then()
    }
    withIndex { _ in then() }
  }

  /// Calls `then` once tasks and results can be found, or once it is known that now they cannot.
  private func withIndex(_ then: @escaping (Readout<(seqs: [UInt32], places: SparsePlaces)>) -> Void) {
    switch index {
    case .known(let seqs, let places): then(.success((seqs, places)))
    case .unknown(let waiting):
      let call = { [self] in
        if case .known(let seqs, let places) = index {
          then(.success((seqs, places)))
        } else {
          then(.failure(UnreadableLog()))
        }
      }
      index = .unknown(waiting: waiting + [call])
      if waiting.isEmpty { rebuild() }
    }
  }

  /// Reads both logs of a batch that has ended once more. What lacks a part is no index: the next one who asks tries
  /// again.
  private func rebuild() {
    let building = IndexBuilding(taskCount: taskCount)
    LogWalk(engine, tasks) { building.takeTask($0, at: $1) }.start { [self] isWhole in
      guard isWhole else { return rebuilt(nil) }
      LogWalk(engine, results) { building.takeResult($0, at: $1) }.start { [self] isWhole in
        rebuilt(isWhole ? building : nil)
      }
    }
  }

  private func rebuilt(_ building: IndexBuilding?) {
    guard case .unknown(let waiting) = index else { return }
    index = .unknown(waiting: [])
    if let building {
      taskPlaces = building.taskPlaces
      index = .known(seqs: building.seqs, places: building.resultPlaces)
      lostResults = building.lostResults(through: resultCount)
      isChecked = true
      if !lostResults.isEmpty { onLostResults(id, lostResults.count) }
      if let first = building.firstLostTask { onLostTasks(id, taskCount - building.foundTasks, first) }
      onIndexed(self)
    }
    for call in waiting { call() }
  }

  /// Forgets where results are: the logs tell it again.
  func forgetIndex() {
    guard case .known = index else { return }
    index = .unknown(waiting: [])
    taskPlaces = SparsePlaces()
    (nextTask, nextResult) = (nil, nil)
  }
}

/// What a walk through a batch's logs finds.
///
/// Guarded by: the loop's thread.
private final class IndexBuilding {
  var taskPlaces = SparsePlaces()
  var resultPlaces = SparsePlaces()
  var seqs: [UInt32]
  private(set) var foundTasks = 0
  private var nextTask = 0
  private var gap: Int?

  init(taskCount: Int) { seqs = Array(repeating: 0, count: taskCount) }

  func takeTask(_ record: JournalRecord, at offset: Int) {
    // They stand in their order: what does not is there a second time.
    guard case .task(let task) = record, Int(task.index) >= nextTask else { return }
    if task.index > nextTask { gap = gap ?? nextTask }
    nextTask = Int(task.index) + 1
    foundTasks += 1
    taskPlaces.note(Int(task.index), at: offset)
  }

  /// Nil when all are there.
  var firstLostTask: Int? { gap ?? (nextTask < seqs.count ? nextTask : nil) }

  /// Each task of an ended batch has a result: where one has none, its record is damaged. A number that no task lacks
  /// was lost while the batch ran, and the task ran again.
  func lostResults(through last: Int) -> [Int: Int] {
    let without = seqs.indices.filter { seqs[$0] == 0 }
    guard !without.isEmpty else { return [:] }
    var isKnown = [Bool](repeating: false, count: last + 1)
    for seq in seqs where seq <= last { isKnown[Int(seq)] = true }
    return Dictionary(uniqueKeysWithValues: zip((0...last).lazy.filter { $0 > 0 && !isKnown[$0] }, without))
  }

  func takeResult(_ record: JournalRecord, at offset: Int) {
    guard case .result(let result) = record, Int(result.index) < seqs.count, seqs[Int(result.index)] == 0 else {
      return
    }
    seqs[Int(result.index)] = result.seq
    resultPlaces.note(Int(result.seq), at: offset)
  }
}
