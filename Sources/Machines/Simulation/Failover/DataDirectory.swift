import Batch
import Clockwork

/// A simulated coordinator's data directory: the journal's logs and term. It is a value type, so a copy is a snapshot.
struct DataDirectory {
  struct Log {
    var bytes: [UInt8] = []
    /// The number of leading bytes that have been synced to disk.
    var durableBytes = 0
  }

  /// The epoch (generation number) and fencing token of the last process that owned the journal.
  var term: JournalTerm?
  var logs: [LogID: Log] = [:]

  /// The IDs of the batches that have no end record, oldest first.
  var unfinished: [UUIDv7] {
    logs.keys.filter { $0.kind == .tasks && logs[LogID($0.owner, .ended)]?.bytes.isEmpty ?? true }.map(\.owner).sorted()
  }

  /// Discards all bytes that were not synced to disk.
  mutating func losePower() {
    logs = logs.mapValues { Log(bytes: Array($0.bytes.prefix($0.durableBytes)), durableBytes: $0.durableBytes) }
  }

  /// Makes all written bytes durable, as opening a real data directory does.
  mutating func sync() { logs = logs.mapValues { Log(bytes: $0.bytes, durableBytes: $0.bytes.count) } }

  /// Recovers a batch from its logs. Returns nil if the batch was never accepted.
  func recover(_ batch: UUIDv7) -> BatchRecovery? {
    let recovery = BatchRecovery(
      tasks: logs[LogID(batch, .tasks)]?.bytes ?? [], results: logs[LogID(batch, .results)]?.bytes ?? [], noteLimit: 0)
    return recovery.manifest == nil ? nil : recovery
  }
}
