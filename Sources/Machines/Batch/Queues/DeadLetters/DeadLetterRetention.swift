package import Clockwork

/// Limits the age, size and number of dead letter logs whose segments have been deleted. A segment is one of the
/// batches that make up a queue, and its dead letter log holds copies of its failed tasks.
///
/// Times are the coordinators' cumulative running time, in milliseconds.
package struct DeadLetterRetention: Sendable {
  package enum Cause: Sendable { case age, size }

  private struct Entry: Sendable {
    let segment: UUIDv7
    let bytes: Int
    let copiedAt: Int64
  }

  /// The logs of one queue.
  private struct QueueLogs: Sendable {
    /// Oldest first, and never empty.
    var logs: [Entry] = []
    var bytes = 0
  }

  package static let maxLogs = 10_000

  /// Queues that are currently retrying or discarding dead letters. None of their logs is dropped, and no other queue's
  /// log is dropped instead.
  package var exemptQueues: Set<UUIDv7> = []
  private let byteLimit: Int
  private let ageLimit: Int64
  private var logsByQueue: [UUIDv7: QueueLogs] = [:]
  private var count = 0
  private var bytes = 0

  /// - Parameter keepBytes: the journal's retention limit, of which dead letters may use one eighth.
  package init(keepBytes: Int, age: Int64) {
    byteLimit = keepBytes / 8
    ageLimit = age
  }

  /// - Precondition: the log has not been inserted already.
  package mutating func insert(_ log: DeadLetterLogName, bytes: Int, copiedAt: Int64) {
    var queueLogs = logsByQueue.removeValue(forKey: log.queue) ?? QueueLogs()
    let previous = queueLogs.logs.lastIndex { ($0.copiedAt, $0.segment) < (copiedAt, log.segment) }
    queueLogs.logs.insert(
      Entry(segment: log.segment, bytes: bytes, copiedAt: copiedAt), at: previous.map { $0 + 1 } ?? 0)
    queueLogs.bytes += bytes
    logsByQueue[log.queue] = queueLogs
    self.bytes += bytes
    count += 1
  }

  package mutating func remove(_ log: DeadLetterLogName) {
    guard let index = logsByQueue[log.queue]?.logs.firstIndex(where: { $0.segment == log.segment }),
      let entry = logsByQueue[log.queue]?.logs.remove(at: index)
    else { return }
    logsByQueue[log.queue]?.bytes -= entry.bytes
    if logsByQueue[log.queue]?.logs.isEmpty == true { logsByQueue[log.queue] = nil }
    bytes -= entry.bytes
    count -= 1
  }

  /// The used fraction of the size limit or the count limit, whichever is higher, and the queue that would lose a log
  /// at that limit. Nil if there are no logs.
  package var usage: (share: Double, queue: UUIDv7)? {
    let fraction = max(Double(bytes) / Double(max(1, byteLimit)), Double(count) / Double(Self.maxLogs))
    return largest.map { (fraction, $0.key) }
  }

  private var largest: (key: UUIDv7, value: QueueLogs)? {
    logsByQueue.max { ($0.value.bytes, $0.key) < ($1.value.bytes, $1.key) }
  }

  /// The next log to drop. The caller must then `remove` it. When a limit is exceeded, the queue with the most bytes
  /// loses its oldest log, so that a flood of failures in one queue does not evict the few failures of another.
  package func nextDrop(at now: Int64) -> (log: DeadLetterLogName, cause: Cause)? {
    let oldest = logsByQueue.lazy.filter { !exemptQueues.contains($0.key) }.min {
      ($0.value.logs[0].copiedAt, $0.key) < ($1.value.logs[0].copiedAt, $1.key)
    }
    if let (queue, queueLogs) = oldest, now - queueLogs.logs[0].copiedAt > ageLimit {
      return (DeadLetterLogName(queue: queue, segment: queueLogs.logs[0].segment), .age)
    }
    guard count > Self.maxLogs || bytes > byteLimit else { return nil }
    guard let (queue, queueLogs) = largest, !exemptQueues.contains(queue) else { return nil }
    return (DeadLetterLogName(queue: queue, segment: queueLogs.logs[0].segment), .size)
  }
}
