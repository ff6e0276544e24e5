import Batch

/// The total journal storage of a set of batches and pools (named collections of task inputs), such as those that
/// retention may not delete. A `Footprint` is the bytes already stored plus the bytes reserved for future writes.
///
/// Guarded by: the loop's thread.
final class StorageLedger {
  fileprivate(set) var total = Footprint.zero

  func add(_ account: StorageAccount) {
    account.ledger = self
    total += account.footprint
  }
}

/// The storage of one batch or pool. Changes to `footprint` update the total of its `StorageLedger`.
///
/// Guarded by: the loop's thread.
final class StorageAccount {
  fileprivate var ledger: StorageLedger?

  var footprint = Footprint.zero {
    didSet { ledger?.total += footprint - oldValue }
  }

  /// Removes this account from its ledger.
  func close() { ledger.take()?.total -= footprint }
}
