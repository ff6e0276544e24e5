import Batch
import Clockwork

/// The newest durable results of batches that are being followed. A reader that keeps up gets them as they were
/// written: without a read of the log, a checksum or a copy.
struct RecentResults {
  private struct Group {
    let batch: UUIDv7
    /// Consecutive, and at least one.
    let lines: [ResultLine]
    let bytes: Int
  }

  private static let mostGroups = 256

  private let limit: Int
  private var groups: [Group] = []
  private var byteCount = 0

  init(limit: Int = CoordinatorLimits.recentResultBytes) { self.limit = limit }

  /// - Parameter bytes: the memory that the lines keep alive.
  mutating func add(_ lines: [ResultLine], bytes: Int, of batch: UUIDv7) {
    guard !lines.isEmpty, bytes <= limit else { return }
    groups.append(Group(batch: batch, lines: lines, bytes: bytes))
    byteCount += bytes
    while byteCount > limit || groups.count > Self.mostGroups { byteCount -= groups.removeFirst().bytes }
  }

  /// The next results, up to the one with which they reach `bytes`. Nil if the very next one is not here.
  func lines(of batch: UUIDv7, after seq: Int, upTo bytes: Int) -> [ResultLine]? {
    guard let lines = groups.last(where: { $0.batch == batch && $0.lines[0].seq - 1 <= seq })?.lines else { return nil }
    var left = bytes
    let next = lines.dropFirst(seq - lines[0].seq + 1).prefix { line in
      defer { left -= line.bytes.count }
      return left > 0
    }
    return next.isEmpty ? nil : Array(next)
  }

  /// Frees the groups that end by that `seq`.
  mutating func forget(_ batch: UUIDv7, through seq: Int = .max) {
    groups.removeAll { $0.batch == batch && $0.lines[$0.lines.count - 1].seq <= seq }
    byteCount = groups.reduce(0) { $0 + $1.bytes }
  }
}
