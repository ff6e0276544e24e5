import Batch

/// Reads selected records from a journal log by their numbers. A `RecordSearch` decides which byte ranges to read in
/// each step, and this class performs each step as one read of the storage engine.
///
/// Guarded by: its current owner. The event loop hands this object to the engine's thread for one step, and continues
/// after that step has ended. The pending read retains this object.
final class RecordFetch<Value: Sendable>: @unchecked Sendable {
  /// The records found. `isCutShort` is true if the search stopped early because they exceeded the byte limit.
  typealias Records = (records: [JournalRecord], isCutShort: Bool)

  private enum Step: Sendable {
    case read([Range<Int>])
    case end(Result<Value, UnreadableLog>)
  }

  private let engine: any JournalEngine
  private let log: LogID
  private let make: @Sendable (Records) -> Value
  @exclusivity(unchecked) private var search: RecordSearch

  /// - Parameters:
  ///   - wanted: the numbers of the records to read, in ascending order.
  ///   - offsets: the log's sparse index of record offsets.
  ///   - previousEnd: where the previous fetch ended.
  ///   - make: turns the records into the result. It runs off the event loop if the read is large.
  init(
    _ engine: any JournalEngine, _ log: LogID, _ kind: RecordSearch.Kind, _ wanted: [Int], byteLimit: Int = .max,
    in offsets: SparseIndex, from previousEnd: SparseIndex.Entry? = nil, make: @escaping @Sendable (Records) -> Value
  ) {
    self.engine = engine
    self.log = log
    self.make = make
    let spans = offsets.spans(of: wanted, from: previousEnd, to: engine.end(of: log))
    search = RecordSearch(kind, wanted, in: spans, byteLimit: byteLimit)
  }

  /// Where the next fetch of consecutive records should begin.
  var end: SparseIndex.Entry? { search.end }

  func start(_ then: @escaping (Result<Value, UnreadableLog>) -> Void) {
    engine.fetches.add(to: log, bytes: search.byteCount) { [self] ended in
      perform(nextStep()) {
        then($0)
        ended()
      }
    }
  }

  private func nextStep() -> Step {
    let ranges = search.nextRanges
    return ranges.isEmpty ? .end(.success(make((search.records, search.isTruncated)))) : .read(ranges)
  }

  private func perform(_ step: Step, _ then: @escaping (Result<Value, UnreadableLog>) -> Void) {
    switch step {
    case .end(let result): then(result)
    case .read(let ranges):
      engine.read(log, ranges) { [self] bytes in
        search.search(ranges: ranges.count, bytes: bytes) ? nextStep() : .end(.failure(UnreadableLog()))
      } then: { [self] in
        perform($0, then)
      }
    }
  }
}
