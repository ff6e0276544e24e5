import Clockwork

/// Where the secrets of running batches outlive the coordinator's process, apart from the journal.
///
/// Guarded by: the loop's thread. The writes and erasures of one batch take effect in order.
protocol SecretVault: AnyObject {
  /// - Parameter completion: gets why the secrets are not durable.
  func write(_ json: [UInt8], for batch: UUIDv7, completion: @escaping (VaultFailure?) -> Void)
  func erase(_ batch: UUIDv7)
  /// Returns the secrets of these batches, without bytes if they are unreadable, and erases all others. May block, so
  /// call it only while starting.
  func load(_ running: Set<UUIDv7>) -> [UUIDv7: [UInt8]]
}

enum VaultFailure: Sendable {
  case disk(String)
  case database(String)
  /// The journal is in PostgreSQL, and there is no `--journal-key-file`.
  case noKey
}
