import Batch

/// Reads consecutive results from a batch's results log until their total size reaches a limit. Results are identified
/// by `seq`, their sequence number in the log.
///
/// Guarded by: its current owner. The event loop hands this object to the engine's thread for one read, and continues
/// after that read has ended.
final class ResultFetch: @unchecked Sendable {
  private enum Step: Sendable { case readMore, end, fail }

  private let engine: any JournalEngine
  private let log: LogID
  private let wantedBytes: Int
  /// The highest `seq` seen so far. Sequence numbers ascend through the log, so a result with a lower one is a
  /// duplicate.
  private var highestSeq: Int
  private let lastSeq: Int
  private var scanner: RecordScanner
  private var offset: Int
  private var found: [ResultLine] = []
  private var foundBytes = 0
  /// The position of the record after the last result found.
  private(set) var end: SparseIndex.Entry?

  /// - Parameters:
  ///   - start: a log offset at or before the first wanted result.
  ///   - seq: the fetch begins after this sequence number.
  ///   - lastSeq: the last sequence number to include.
  init(
    _ engine: any JournalEngine, _ log: LogID, from start: Int, after seq: Int, through lastSeq: Int, bytes: Int
  ) {
    self.engine = engine
    self.log = log
    offset = start
    wantedBytes = bytes
    highestSeq = seq
    self.lastSeq = lastSeq
    scanner = RecordScanner(from: start)
  }

  /// - Parameter then: receives the results. If a read fails after some were found, it receives those instead of the
  ///   error.
  func start(_ then: @escaping (Result<[ResultLine], UnreadableLog>) -> Void) {
    // Read a quarter more than wanted, to allow for record headers and for records before the first wanted result.
    let count = min(max(wantedBytes + wantedBytes / 4, JournalLimits.resultReadBytes), JournalLimits.scanBytes)
    engine.read(log, from: offset, count: count) { [self] in
      scan($0)
    } then: { [self] step in
      switch step {
      case .readMore: start(then)
      case .fail where found.isEmpty: then(.failure(UnreadableLog()))
      case .end, .fail: then(.success(found))
      }
    }
  }

  private func scan(_ bytes: [UInt8]?) -> Step {
    guard let bytes else { return .fail }
    offset += bytes.count
    let wantsMore = scanner.feed(bytes) { collect($1, at: $0) }
    if wantsMore, !bytes.isEmpty { return .readMore }
    // A corrupt length field may hide valid records after it, so search the remaining bytes.
    if wantsMore { _ = scanner.finish { collect($1, at: $0) } }
    return .end
  }

  /// - Returns: whether to continue scanning.
  private func collect(_ payload: ArraySlice<UInt8>, at offset: Int) -> Bool {
    guard case .result(let result)? = JournalRecord(payload), result.seq > highestSeq else { return true }
    guard result.seq <= lastSeq else { return false }
    highestSeq = Int(result.seq)
    found.append(ResultLine(seq: highestSeq, status: result.status, bytes: result.line))
    foundBytes += result.line.count
    end = SparseIndex.Entry(number: highestSeq + 1, offset: offset + RecordFrame.headerBytes + payload.count)
    return foundBytes < wantedBytes && highestSeq < lastSeq
  }
}
