/// Identifies a node's process within the `life` of a loss. It takes the upper bits of that number, so the journal
/// stores it in the record format of earlier releases, whose lives are random and match no process.
struct ProcessTag: Hashable, Sendable {
  private static let countBits: UInt64 = 24

  private let bits: UInt64

  init(process: UInt64) { bits = process << Self.countBits }

  init(life: UInt64) { bits = (life >> Self.countBits) << Self.countBits }

  /// Keeps the scheduler's own count of lives, which advances when a process dies before it has reported itself.
  func life(counted count: UInt64) -> UInt64 { bits | count & (1 << Self.countBits - 1) }
}
