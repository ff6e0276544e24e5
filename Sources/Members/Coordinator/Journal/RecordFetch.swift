import Batch

/// Fetches single records of a log by their numbers, ascending, with as few reads as their places allow.
///
/// Guarded by: whoever has what was read. The loop asks the engine, whose thread looks through what came from a disk,
/// and the loop goes on when it has done that. The engine's read keeps it alive.
final class RecordFetch<Value: Sendable>: @unchecked Sendable {
  /// They are cut short once they are more than the limit's bytes.
  typealias Records = (records: [JournalRecord], isCutShort: Bool)

  /// What is to be done next.
  private enum Step: Sendable {
    case read(from: Int)
    case end(Value)
    case fail
  }

  private let engine: any JournalEngine
  private let log: LogID
  private let wanted: [Int]
  private let byteLimit: Int
  private let number: @Sendable (JournalRecord) -> Int?
  private let make: @Sendable (Records) -> Value
  /// Of each that is wanted, as they were at the beginning: an index may be forgotten while this reads.
  private let spans: [Range<Int>]
  private var next = 0
  /// Where those end that the reads under way look for, in `wanted` and in the log.
  private var goal = (next: 0, end: 0)
  private var scanner = RecordScanner()
  @exclusivity(unchecked) private var found: [JournalRecord] = []
  private var foundBytes = 0
  /// Where the record stands behind the one that was found last: who reads on begins there.
  private(set) var end: SparsePlaces.Place?

  /// - Parameters:
  ///   - known: where the reader before this one ended.
  ///   - number: of a record; nil for one that has none.
  ///   - make: what is wanted of the records that are there; called beside the loop where there is much to read.
  init(
    _ engine: any JournalEngine, _ log: LogID, _ wanted: [Int], byteLimit: Int = .max, in places: SparsePlaces,
    from known: SparsePlaces.Place? = nil, number: @escaping @Sendable (JournalRecord) -> Int?,
    make: @escaping @Sendable (Records) -> Value
  ) {
    (self.engine, self.log, self.wanted, self.byteLimit) = (engine, log, wanted, byteLimit)
    (self.number, self.make) = (number, make)
    spans = places.spans(of: wanted, from: known, to: engine.end(of: log))
    found.reserveCapacity(wanted.count)
  }

  func start(_ then: @escaping (Result<Value, UnreadableLog>) -> Void) { perform(plan(), then) }

  private func perform(_ step: Step, _ then: @escaping (Result<Value, UnreadableLog>) -> Void) {
    switch step {
    case .end(let value): then(.success(value))
    case .fail: then(.failure(UnreadableLog()))
    case .read(let offset):
      let count = max(0, min(goal.end - offset, JournalLimits.scanBytes))
      engine.read(log, from: offset, count: count) { [self] in
        look($0, from: offset, wanted: count)
      } then: { [self] in
        perform($0, then)
      }
    }
  }

  private func plan() -> Step {
    guard next < wanted.count, foundBytes <= byteLimit else {
      return .end(make((found, next < wanted.count && foundBytes > byteLimit)))
    }
    let start = spans[next].lowerBound
    goal = (next + 1, spans[next].upperBound)
    // As many of the following ones as lie near enough for one read.
    while goal.next < wanted.count, spans[goal.next].upperBound - start <= JournalLimits.readBytes {
      goal = (goal.next + 1, spans[goal.next].upperBound)
    }
    scanner = RecordScanner(from: start)
    return .read(from: start)
  }

  /// A record may be longer than one read: the scanner keeps its beginning.
  private func look(_ bytes: [UInt8]?, from offset: Int, wanted count: Int) -> Step {
    guard let bytes else { return .fail }
    let wantsMore = scanner.take(bytes) { take($1, at: $0) }
    let isOver = !wantsMore || bytes.count < count || offset + count >= goal.end
    guard isOver else { return .read(from: offset + count) }
    // Behind a damaged length, others may lie.
    if wantsMore { _ = scanner.finish { take($1, at: $0) } }
    // All of it was there; what is not found is lost.
    if foundBytes <= byteLimit { next = max(next, goal.next) }
    return plan()
  }

  /// - Returns: whether more is wanted.
  private func take(_ payload: ArraySlice<UInt8>, at offset: Int) -> Bool {
    guard let record = JournalRecord(payload), let number = number(record) else { return true }
    while next < wanted.count, wanted[next] < number { next += 1 }
    guard next < wanted.count else { return false }
    if wanted[next] == number {
      found.append(record)
      foundBytes += payload.count
      next += 1
      end = SparsePlaces.Place(number: number + 1, offset: offset + RecordFrame.headBytes + payload.count)
    }
    return next < wanted.count && foundBytes <= byteLimit
  }
}

/// Fetches results one behind the other until they are so many bytes.
///
/// Guarded by: as `RecordFetch`.
final class ResultFetch: @unchecked Sendable {
  private enum Step: Sendable { case readOn, end, fail }

  private let engine: any JournalEngine
  private let log: LogID
  private let wantedBytes: Int
  /// They stand in their order: what does not is there a second time.
  private var newest: Int
  private let last: Int
  private var scanner: RecordScanner
  private var offset: Int
  private var found: [ResultLine] = []
  private var foundBytes = 0
  /// As `RecordFetch.end`.
  private(set) var end: SparsePlaces.Place?

  /// - Parameters:
  ///   - start: a place before the first one that is wanted.
  ///   - seq: they begin behind it, and end with `last`.
  init(
    _ engine: any JournalEngine, _ log: LogID, from start: Int, after seq: Int, through last: Int, bytes: Int
  ) {
    (self.engine, self.log, offset, wantedBytes) = (engine, log, start, bytes)
    (newest, self.last) = (seq, last)
    scanner = RecordScanner(from: start)
  }

  /// - Parameter then: gets those before a failure, if there are any.
  func start(_ then: @escaping (Result<[ResultLine], UnreadableLog>) -> Void) {
    let count = min(max(wantedBytes + wantedBytes / 4, JournalLimits.readBytes / 4), JournalLimits.scanBytes)
    engine.read(log, from: offset, count: count) { [self] in
      look($0)
    } then: { [self] step in
      switch step {
      case .readOn: start(then)
      case .fail where found.isEmpty: then(.failure(UnreadableLog()))
      case .end, .fail: then(.success(found))
      }
    }
  }

  private func look(_ bytes: [UInt8]?) -> Step {
    guard let bytes else { return .fail }
    offset += bytes.count
    let wantsMore = scanner.take(bytes) { take($1, at: $0) }
    if wantsMore, !bytes.isEmpty { return .readOn }
    // Behind a damaged length, others may lie.
    if wantsMore { _ = scanner.finish { take($1, at: $0) } }
    return .end
  }

  /// - Returns: whether more is wanted.
  private func take(_ payload: ArraySlice<UInt8>, at offset: Int) -> Bool {
    guard case .result(let result)? = JournalRecord(payload), result.seq > newest else { return true }
    guard result.seq <= last else { return false }
    newest = Int(result.seq)
    found.append(ResultLine(seq: newest, status: result.status, bytes: result.line))
    foundBytes += result.line.count
    end = SparsePlaces.Place(number: newest + 1, offset: offset + RecordFrame.headBytes + payload.count)
    return foundBytes < wantedBytes && newest < last
  }
}

/// Walks through all records of a log.
///
/// Guarded by: the loop's thread. The engine's read keeps it alive.
final class LogWalk {
  private let engine: any JournalEngine
  private let log: LogID
  private let visit: (JournalRecord, _ offset: Int) -> Void
  private var scanner = RecordScanner()
  private var offset = 0

  init(_ engine: any JournalEngine, _ log: LogID, _ visit: @escaping (JournalRecord, Int) -> Void) {
    (self.engine, self.log, self.visit) = (engine, log, visit)
  }

  /// - Parameter then: told whether these were all.
  func start(_ then: @escaping (_ isWhole: Bool) -> Void) {
    engine.read(log, from: offset, count: JournalLimits.scanBytes) { [self] bytes in
      guard let bytes else { return then(false) }
      offset += bytes.count
      _ = scanner.take(bytes) { offset, payload in
        if let record = JournalRecord(payload) { visit(record, offset) }
        return true
      }
      guard bytes.isEmpty else { return start(then) }
      // Behind a damaged length, others may lie.
      _ = scanner.finish { offset, payload in
        if let record = JournalRecord(payload) { visit(record, offset) }
        return true
      }
      then(true)
    }
  }
}
