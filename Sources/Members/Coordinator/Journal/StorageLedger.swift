import Batch

/// The running total of some batches and pools, such as those that retention may not delete.
///
/// Guarded by: the loop's thread.
final class StorageLedger {
  fileprivate(set) var total = Footprint.zero

  func add(_ account: StorageAccount) {
    account.ledger = self
    total += account.footprint
  }
}

/// The share of one batch or pool in a `StorageLedger`.
///
/// Guarded by: the loop's thread.
final class StorageAccount {
  fileprivate var ledger: StorageLedger?

  var footprint = Footprint.zero {
    didSet { ledger?.total += footprint - oldValue }
  }

  /// Leaves its ledger.
  func close() { ledger.take()?.total -= footprint }
}
