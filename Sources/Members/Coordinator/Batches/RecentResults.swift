import Batch
import Clockwork

/// A cache of the newest durable results of batches that clients are reading live. A reader that keeps up gets results
/// from here, without a log read, a checksum or a copy. A `seq` is a result's sequence number in its batch.
struct RecentResults {
  private struct Group {
    let batch: UUIDv7
    /// Consecutive results. Never empty.
    let lines: [ResultLine]
    let bytes: Int
  }

  private static let maxGroups = 256

  private let maxBytes: Int
  private var groups: [Group] = []
  private var byteCount = 0

  init(maxBytes: Int = CoordinatorLimits.recentResultBytes) { self.maxBytes = maxBytes }

  /// - Parameter bytes: the memory that the lines keep alive.
  mutating func add(_ lines: [ResultLine], bytes: Int, of batch: UUIDv7) {
    guard !lines.isEmpty, bytes <= maxBytes else { return }
    groups.append(Group(batch: batch, lines: lines, bytes: bytes))
    byteCount += bytes
    while byteCount > maxBytes || groups.count > Self.maxGroups { byteCount -= groups.removeFirst().bytes }
  }

  /// Returns the results after `seq`, ending with the one that brings their size to `bytes`. Returns nil if the first
  /// of them is not cached.
  func lines(of batch: UUIDv7, after seq: Int, upTo bytes: Int) -> [ResultLine]? {
    // Find the newest group that starts at or before the first wanted result, `seq + 1`.
    guard let lines = groups.last(where: { $0.batch == batch && $0.lines[0].seq - 1 <= seq })?.lines else { return nil }
    var remainingBytes = bytes
    let next = lines.dropFirst(seq - lines[0].seq + 1).prefix { line in
      defer { remainingBytes -= line.bytes.count }
      return remainingBytes > 0
    }
    return next.isEmpty ? nil : Array(next)
  }

  /// Frees the batch's groups that have no result after `seq`.
  mutating func forget(_ batch: UUIDv7, through seq: Int = .max) {
    groups.removeAll { $0.batch == batch && $0.lines[$0.lines.count - 1].seq <= seq }
    byteCount = groups.reduce(0) { $0 + $1.bytes }
  }
}
