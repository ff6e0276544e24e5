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
    let recovery = BatchRecovery(
      tasks: logs[LogID(batch, .tasks)]?.bytes ?? [], results: logs[LogID(batch, .results)]?.bytes ?? [], noteLimit: 0)
    return recovery.manifest == nil ? nil : recovery
  }
}
