/// Limits for pools. A pool is a collection of input values (items) from which a batch builds its tasks.
package enum PoolLimits {
  /// The maximum number of items that can ever be added to a pool.
  package static let maxItems = Int(UInt32.max) - 1
  /// An item is dropped after this many tasks have taken it and failed without side effects.
  package static let maxFailures: UInt8 = 3
  /// An item is dropped after this many uses, because its counter would overflow.
  static let maxUses = UInt16.max
  /// The allowed range for the number of tasks that can hold a reusable item at the same time.
  package static let reuseRange = 1...60_000
  /// The maximum number of pools that one batch takes items from.
  package static let maxSources = 16
}
