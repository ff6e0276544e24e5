import Batch

/// An ended batch of which only the disk knows more: there may be millions.
struct ShelvedBatch: Sendable {
  /// By the time that coordinators have worked (`WorkedTime`).
  let endedAt: Int64
  let isCancelled: Bool
  /// What its logs take on the disk.
  let byteCount: Int

  init(endedAt: Int64, isCancelled: Bool, _ bytes: [LogID.Kind: Int]) {
    (self.endedAt, self.isCancelled, byteCount) = (endedAt, isCancelled, bytes.values.reduce(0, +))
  }
}
