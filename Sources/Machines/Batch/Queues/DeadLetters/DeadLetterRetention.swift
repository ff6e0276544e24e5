package import Clockwork

/// Bounds the dead letter logs that have outlived their segments. Times are worked time, in milliseconds.
package struct DeadLetterRetention: Sendable {
  package enum Cause: Sendable { case age, size }

  private struct Entry: Sendable {
    let segment: UUIDv7
    let bytes: Int
    let copiedAt: Int64
  }

  private struct Share: Sendable {
    /// The oldest first; never empty.
    var logs: [Entry] = []
    var bytes = 0
  }

  package static let mostLogs = 10_000

  /// Queues that are retrying or discarding. They lose nothing meanwhile, and no other queue does so in their stead.
  package var spared: Set<UUIDv7> = []
  private let byteLimit: Int
  private let ageLimit: Int64
  /// By queue.
  private var shares: [UUIDv7: Share] = [:]
  private var count = 0
  private var bytes = 0

  package init(keepBytes: Int, age: Int64) {
    byteLimit = keepBytes / 8
    ageLimit = age
  }

  /// - Precondition: it does not have the log.
  package mutating func insert(_ log: DeadLetterLogName, bytes: Int, copiedAt: Int64) {
    var share = shares.removeValue(forKey: log.queue) ?? Share()
    let previous = share.logs.lastIndex { ($0.copiedAt, $0.segment) < (copiedAt, log.segment) }
    share.logs.insert(Entry(segment: log.segment, bytes: bytes, copiedAt: copiedAt), at: previous.map { $0 + 1 } ?? 0)
    share.bytes += bytes
    shares[log.queue] = share
    self.bytes += bytes
    count += 1
  }

  package mutating func remove(_ log: DeadLetterLogName) {
    guard let index = shares[log.queue]?.logs.firstIndex(where: { $0.segment == log.segment }),
      let entry = shares[log.queue]?.logs.remove(at: index)
    else { return }
    shares[log.queue]?.bytes -= entry.bytes
    if shares[log.queue]?.logs.isEmpty == true { shares[log.queue] = nil }
    bytes -= entry.bytes
    count -= 1
  }

  /// The used part of the nearer limit, and the queue that loses a log when it is reached. Nil without logs.
  package var usage: (share: Double, queue: UUIDv7)? {
    let share = max(Double(bytes) / Double(max(1, byteLimit)), Double(count) / Double(Self.mostLogs))
    return largest.map { (share, $0.key) }
  }

  private var largest: (key: UUIDv7, value: Share)? {
    shares.max { ($0.value.bytes, $0.key) < ($1.value.bytes, $1.key) }
  }

  /// The log to drop next; the answer stays the same until it is removed. Beyond the limits, the queue with the most
  /// bytes loses its oldest, so that a flood of failures in one queue leaves the few of another alone.
  package func nextDrop(at now: Int64) -> (log: DeadLetterLogName, cause: Cause)? {
    let oldest = shares.lazy.filter { !spared.contains($0.key) }.min {
      ($0.value.logs[0].copiedAt, $0.key) < ($1.value.logs[0].copiedAt, $1.key)
    }
    if let (queue, share) = oldest, now - share.logs[0].copiedAt > ageLimit {
      return (DeadLetterLogName(queue: queue, segment: share.logs[0].segment), .age)
    }
    guard count > Self.mostLogs || bytes > byteLimit else { return nil }
    guard let (queue, share) = largest, !spared.contains(queue) else { return nil }
    return (DeadLetterLogName(queue: queue, segment: share.logs[0].segment), .size)
  }
}
