import Batch

/// The running total of all batches and pools that retention may not delete.
///
/// Guarded by: the loop's thread.
final class StorageLedger {
  fileprivate(set) var total = Footprint.zero

  func add(_ account: StorageAccount) {
    account.ledger = self
    total += account.footprint
  }

  func remove(_ account: StorageAccount) {
    if account.ledger.take() != nil { total -= account.footprint }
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
}
