import Batch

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

  /// - Parameter then: gets whether the whole log could be read.
  func start(_ then: @escaping (_ isWhole: Bool) -> Void) {
    engine.read(log, from: offset, count: JournalLimits.scanBytes) { [self] bytes in
      guard let bytes else { return then(false) }
      offset += bytes.count
      _ = scanner.take(bytes) { offset, payload in
        if let record = JournalRecord(payload) { visit(record, offset) }
        return true
      }
      guard bytes.isEmpty else { return start(then) }
      // Records may follow a corrupt length.
      _ = scanner.finish { offset, payload in
        if let record = JournalRecord(payload) { visit(record, offset) }
        return true
      }
      then(true)
    }
  }
}
