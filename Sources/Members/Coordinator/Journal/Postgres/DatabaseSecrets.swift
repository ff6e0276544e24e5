import Clockwork
import Loop

/// Stores the secrets of batches as encrypted rows of `ignareo_secrets`. Secrets are never written to the coordinator's
/// local copy of the journal.
///
/// Guarded by: the loop's thread.
final class DatabaseSecrets: SecretVault {
  private let writer: FencedWriter
  private let key: JournalKey?
  private let log: Log
  /// The rows that existed when this coordinator became active. `load` consumes them.
  private var stored: [UUIDv7: ArraySlice<UInt8>]

  init(stored: [UUIDv7: ArraySlice<UInt8>], key: JournalKey?, writer: FencedWriter, log: Log) {
    self.stored = stored
    self.key = key
    self.writer = writer
    self.log = log
  }

  func write(_ json: [UInt8], for batch: UUIDv7, completion: @escaping (VaultFailure?) -> Void) {
    guard let key else { return completion(.noKey) }
    writer.commit([.secrets(of: batch, encrypted: key.encrypt(json, for: batch))], mayFail: true) { result in
      if case .failure(let failure) = result { completion(.database(failure.text)) } else { completion(nil) }
    }
  }

  /// If the commit fails, the next coordinator that becomes active erases the row.
  func erase(_ batch: UUIDv7) { writer.commit([.secrets(of: batch, encrypted: nil)]) { _ in } }

  /// Decrypts and returns the secrets of the running batches, and erases those of all other batches. Secrets that
  /// cannot be decrypted are returned as an empty array.
  func load(_ running: Set<UUIDv7>) -> [UUIDv7: [UInt8]] {
    var found: [UUIDv7: [UInt8]] = [:]
    for (batch, encrypted) in exchange(&stored, with: [:]) {
      guard running.contains(batch) else {
        erase(batch)
        continue
      }
      let json = key?.decrypt(encrypted, for: batch)
      found[batch] = json ?? []
      guard json == nil else { continue }
      log.error(
        "secrets_unreadable",
        [
          "batch": batch.text, "cause": key == nil ? "no --journal-key-file" : "--journal-key-file has another key",
          "effect": "the batch is paused until its secrets are supplied again",
        ])
    }
    return found
  }
}
