import Batch

/// The in-memory stub of an ended batch that was evicted from memory and remains on disk. It is small because there may
/// be millions.
struct EvictedBatch: Sendable {
  /// When the batch ended, in milliseconds of total coordinator uptime (`CumulativeUptime`).
  let endedAt: Int64
  let isCancelled: Bool
  let isRead: Bool
  /// The size of the batch's logs on disk.
  let byteCount: Int

  init(endedAt: Int64, isCancelled: Bool, isRead: Bool, _ bytes: [LogID.Kind: Int]) {
    self.endedAt = endedAt
    self.isCancelled = isCancelled
    self.isRead = isRead
    byteCount = bytes.values.reduce(0, +)
  }
}
