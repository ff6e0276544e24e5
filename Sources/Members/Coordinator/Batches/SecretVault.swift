import Clockwork

/// Durable storage for the secrets of running batches, separate from the journal, so that they survive a restart.
///
/// Guarded by: the loop's thread. The writes and erasures of one batch take effect in order.
protocol SecretVault: AnyObject {
  /// - Parameter completion: receives nil once the secrets are durable, or the reason for the failure.
  func write(_ json: [UInt8], for batch: UUIDv7, completion: @escaping (VaultFailure?) -> Void)
  func erase(_ batch: UUIDv7)
  /// Returns the secrets of these batches, and erases all others. Unreadable secrets are returned as empty arrays. May
  /// block, so call it only during startup.
  func load(_ running: Set<UUIDv7>) -> [UUIDv7: [UInt8]]
}

/// The reason why secrets could not be stored.
enum VaultFailure: Sendable {
  case disk(String)
  case database(String)
  /// The journal is in PostgreSQL, and there is no `--journal-key-file`.
  case noKey
}
