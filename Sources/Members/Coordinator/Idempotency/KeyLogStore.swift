import Batch
import Clockwork
import Loop

/// Owns the key logs of all queues, from creation to deletion.
///
/// Guarded by: the loop's thread.
final class KeyLogStore {
  /// A log is deleted only with its last key, so each holds about a 32nd of its queue's keys, or this many bytes.
  private static let minLogBytes = 16 << 10

  private let keys: AdditionKeys
  private let journal: Journal
  private let log: Log
  /// Each queue's logs, oldest first, by queue ID.
  private var logs: [UUIDv7: [KeyLog]] = [:]

  init(_ keys: AdditionKeys, _ journal: Journal, log: Log) {
    self.keys = keys
    self.journal = journal
    self.log = log
  }

  var all: some Sequence<KeyLog> { logs.values.joined() }

  subscript(queue: UUIDv7) -> [KeyLog] { logs[queue] ?? [] }

  func restore(_ pools: [PoolRecovery]) {
    for recovery in pools {
      guard let keyLog = KeyLog(restoring: recovery, in: journal) else { continue }
      logs[keyLog.name.queue, default: []].append(keyLog)
      guard !recovery.corruptionReports.isEmpty else { continue }
      log.error("pool_damaged", ["pool": keyLog.name.text, "what": recovery.corruptionReports.joined(separator: "; ")])
    }
    logs = logs.mapValues { $0.sorted { $0.id < $1.id } }
    keys.reserveCapacity(all.reduce(0) { $0 + $1.byteCount } / KeyPage.entryBytes)
  }

  /// Deletes the logs that a crash has left of removed queues.
  func removeOrphans(queues: Set<UUIDv7>) {
    // A queue may still exist, with its segments among the unreadable batches.
    guard journal.unreadablePaths.isEmpty else { return }
    for queue in logs.keys where !queues.contains(queue) { remove(queue) }
  }

  /// The log to which the keys of the queue's next segment go.
  func open(_ queue: UUIDv7) -> KeyLog {
    let queueBytes = keys.table.count(in: .queue(queue)) * KeyBudget.diskBytesPerKey
    if let last = logs[queue]?.last, last.byteCount < max(Self.minLogBytes, queueBytes / 32) { return last }
    let keyLog = KeyLog(creating: KeyLogName(queue: queue), in: journal)
    logs[queue, default: []].append(keyLog)
    return keyLog
  }

  /// Deletes the logs whose keys are all forgotten.
  ///
  /// - Precondition: the queue's logs are loaded, and none is being written.
  func prune(_ queue: UUIDv7) {
    let oldest = keys.table.oldestTime(in: .queue(queue)) ?? .max
    for keyLog in self[queue] where keyLog.newestTime ?? .min < oldest {
      logs[queue]?.removeAll { $0 === keyLog }
      keyLog.remove()
    }
  }

  /// Deletes the logs of a queue that no longer exists.
  func remove(_ queue: UUIDv7) {
    for keyLog in logs.removeValue(forKey: queue) ?? [] { keyLog.remove() }
  }
}
