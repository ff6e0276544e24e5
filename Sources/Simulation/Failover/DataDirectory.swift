import Batch
import Clockwork

/// What a coordinator stores. Assigning it takes a snapshot.
struct DataDirectory {
  struct Log {
    var bytes: [UInt8] = []
    var durable = 0
  }

  var term: JournalTerm?
  var logs: [LogID: Log] = [:]

  /// Those whose end is not stored, the oldest first.
  var unfinished: [UUIDv7] {
    logs.keys.filter { $0.kind == .tasks && logs[LogID($0.owner, .ended)]?.bytes.isEmpty ?? true }.map(\.owner).sorted()
  }

  mutating func losePower() {
    logs = logs.mapValues { Log(bytes: Array($0.bytes.prefix($0.durable)), durable: $0.durable) }
  }

  /// Makes all that is written durable, as opening a directory does.
  mutating func sync() { logs = logs.mapValues { Log(bytes: $0.bytes, durable: $0.bytes.count) } }

  /// Nil for a batch that was never accepted.
  func recover(_ batch: UUIDv7) -> BatchRecovery? {
    var recovery = BatchRecovery(noteLimit: 0)
    let tasks = scan(LogID(batch, .tasks)) { recovery.takeTask($1, at: $0) }
    recovery.endTasks(tasks)
    let results = scan(LogID(batch, .results)) { recovery.takeResult($1, at: $0) }
    recovery.endResults(results)
    return recovery.manifest == nil ? nil : recovery
  }

  private func scan(_ log: LogID, _ record: (Int, ArraySlice<UInt8>) -> Void) -> RecordScanner {
    var scanner = RecordScanner()
    func take(_ offset: Int, _ payload: ArraySlice<UInt8>) -> Bool {
      record(offset, payload)
      return true
    }
    _ = scanner.take(logs[log]?.bytes ?? [], take)
    _ = scanner.finish(take)
    return scanner
  }
}
