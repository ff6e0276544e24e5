/// How many idempotency keys of additions the coordinator may remember: as many as fit into an eighth of its memory
/// budget, and into an eighth of the journal's size limit.
package struct KeyBudget: Sendable, Equatable {
  /// Both sizes include a key's share of the overhead, and of the margin for quiet scopes (see `AdditionKeyTable`).
  package static let memoryBytesPerKey = 40
  package static let diskBytesPerKey = 32
  /// Keeps the addresses of `KeyIndex` within 32 bits.
  private static let maxCapacity = 1 << 30

  package let memoryBytes: Int
  /// Changes with the free disk space.
  package var storageBytes: Int

  package init(memoryBytes: Int, storageBytes: Int) {
    self.memoryBytes = memoryBytes
    self.storageBytes = storageBytes
  }

  private var keysInMemory: Int { memoryBytes / 8 / Self.memoryBytesPerKey }
  private var keysOnDisk: Int { storageBytes / 8 / Self.diskBytesPerKey }

  package var capacity: Int { min(keysInMemory, keysOnDisk, Self.maxCapacity) }
  package var isLimitedByMemory: Bool { keysInMemory <= keysOnDisk }
}
