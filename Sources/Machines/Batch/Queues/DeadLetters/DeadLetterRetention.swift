package import Clockwork

/// Counts the dead letters of each queue, and decides when they expire. A segment is one of the batches that make up a
/// queue, and its dead letter log holds copies of its failed tasks. Logs have no size limit, because their queue
/// refuses new tasks instead.
///
/// Times are the coordinators' cumulative running time, in milliseconds.
package struct DeadLetterRetention: Sendable {
  package struct Log: Sendable, Equatable {
    /// The number of dead letters that were neither retried nor discarded.
    let pending: Int
    /// The size that counts toward the storage quota.
    let bytes: Int
    let copiedAt: Int64
    /// Whether the log may be deleted once it is old enough.
    let mayExpire: Bool

    package init(pending: Int, bytes: Int, copiedAt: Int64, mayExpire: Bool) {
      self.pending = pending
      self.bytes = bytes
      self.copiedAt = copiedAt
      self.mayExpire = mayExpire
    }
  }

  /// The logs of one queue.
  private struct QueueLogs: Sendable {
    /// Oldest first.
    var entries: [(segment: UUIDv7, log: Log)] = []
    var pending = 0
    var bytes = 0
  }

  /// Queues that are currently retrying or discarding dead letters. None of their logs expires.
  package var exemptQueues: Set<UUIDv7> = []
  /// The size of the logs of all queues.
  package private(set) var bytes = 0
  private let ageLimit: Int64
  private var logsByQueue: [UUIDv7: QueueLogs] = [:]

  package init(age: Int64) { ageLimit = age }

  package func pending(in queue: UUIDv7) -> Int { logsByQueue[queue]?.pending ?? 0 }
  package func bytes(of queue: UUIDv7) -> Int { logsByQueue[queue]?.bytes ?? 0 }

  /// Records the state of a new or changed log, or with nil its deletion.
  package mutating func update(_ name: DeadLetterLogName, _ log: Log?) {
    var logs = logsByQueue.removeValue(forKey: name.queue) ?? QueueLogs()
    bytes -= logs.bytes
    if let index = logs.entries.lastIndex(where: { $0.segment == name.segment }) {
      let old = logs.entries.remove(at: index).log
      logs.pending -= old.pending
      logs.bytes -= old.bytes
    }
    if let log {
      let previous = logs.entries.lastIndex { ($0.log.copiedAt, $0.segment) < (log.copiedAt, name.segment) }
      logs.entries.insert((name.segment, log), at: previous.map { $0 + 1 } ?? 0)
      logs.pending += log.pending
      logs.bytes += log.bytes
    }
    bytes += logs.bytes
    if !logs.entries.isEmpty { logsByQueue[name.queue] = logs }
  }

  /// The number of the queue's dead letters that have reached the last fifth of the age limit.
  package func expiringSoon(in queue: UUIDv7, at now: Int64) -> Int {
    (logsByQueue[queue]?.entries ?? []).prefix { now - $0.log.copiedAt > ageLimit - ageLimit / 5 }
      .reduce(0) { $0 + $1.log.pending }
  }

  /// A log that is older than the age limit. The caller must delete it, and then call `update`.
  package func nextExpired(at now: Int64) -> DeadLetterLogName? {
    for (queue, logs) in logsByQueue where !exemptQueues.contains(queue) {
      let old = logs.entries.lazy.prefix { [ageLimit] in now - $0.log.copiedAt > ageLimit }
      if let entry = old.first(where: \.log.mayExpire) {
        return DeadLetterLogName(queue: queue, segment: entry.segment)
      }
    }
    return nil
  }
}
