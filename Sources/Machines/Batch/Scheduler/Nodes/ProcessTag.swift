/// Identifies one process of a node in the journal's records of node crashes.
///
/// Such a record has a 64-bit field for the node's incarnation number. The tag occupies the upper 40 bits of that
/// field, and a counter occupies the lower 24. This keeps the record format compatible with earlier releases, which
/// wrote random values that match no process.
struct ProcessTag: Hashable, Sendable {
  private static let countBits: UInt64 = 24

  private let bits: UInt64

  /// Creates the tag from the process ID that a node reports.
  init(process: UInt64) { bits = process << Self.countBits }

  /// Extracts the tag from an incarnation number.
  init(incarnation: UInt64) { bits = (incarnation >> Self.countBits) << Self.countBits }

  /// Combines the tag with the scheduler's own incarnation counter. The counter is needed because a process may die
  /// before it has reported its ID.
  func incarnation(counted count: UInt64) -> UInt64 { bits | count & (1 << Self.countBits - 1) }
}
