import Batch

/// Reads a journal log from start to end, and calls `visit` with each valid record and its offset.
///
/// Guarded by: the loop's thread. The pending read retains this object, so the caller need not.
final class LogWalk {
  private let engine: any JournalEngine
  private let log: LogID
  private let visit: (JournalRecord, _ offset: Int) -> Void
  private var scanner = RecordScanner()
  private var offset = 0

  init(_ engine: any JournalEngine, _ log: LogID, _ visit: @escaping (JournalRecord, Int) -> Void) {
    self.engine = engine
    self.log = log
    self.visit = visit
  }

  /// - Parameter then: receives whether the whole log could be read.
  func start(_ then: @escaping (_ isComplete: Bool) -> Void) {
    engine.read(log, from: offset, count: JournalLimits.scanBytes) { [self] bytes in
      guard let bytes else { return then(false) }
      offset += bytes.count
      _ = scanner.feed(bytes) { offset, payload in
        if let record = JournalRecord(payload) { visit(record, offset) }
        return true
      }
      guard bytes.isEmpty else { return start(then) }
      // A corrupt length field may hide valid records after it, so search the remaining bytes.
      _ = scanner.finish { offset, payload in
        if let record = JournalRecord(payload) { visit(record, offset) }
        return true
      }
      then(true)
    }
  }
}
