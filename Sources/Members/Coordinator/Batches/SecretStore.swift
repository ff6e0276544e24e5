import Batch
import Clockwork
import JSON
import Messages

/// The secrets of running batches.
///
/// Guarded by: the loop's thread.
final class SecretStore {
  /// The durable storage for the secrets. Nil if they are only held in memory.
  let vault: (any SecretVault)?
  private var secrets: [UUIDv7: Secrets] = [:]

  init(_ vault: (any SecretVault)?) { self.vault = vault }

  subscript(batch: UUIDv7) -> Secrets? { secrets[batch] }

  /// Whether the batch has each of these secrets, with the same value.
  func has(_ given: Secrets, for batch: UUIDv7) -> Bool { given.isSubset(of: secrets[batch] ?? Secrets()) }

  /// The names of the batch's secrets whose values are neither stored nor in `given`.
  func missingNames(for batch: BatchRecord, given: Secrets? = nil) -> [String] {
    let availableNames = (secrets[batch.id]?.names ?? []) + (given?.names ?? [])
    return batch.manifest.secretNames.filter { !availableNames.contains($0) }
  }

  /// Replaces a batch's secrets.
  ///
  /// - Parameter completion: receives nil on success. On failure it receives the reason, and the secrets are unchanged.
  func store(_ new: Secrets, for batch: UUIDv7, completion: @escaping (VaultFailure?) -> Void) {
    guard !new.isEmpty else { return completion(nil) }
    let old = secrets.updateValue(new, forKey: batch)
    guard let vault else { return completion(nil) }
    vault.write(Array(new.json.bytes), for: batch) { [self] failure in
      // Roll back, unless a later call has replaced the secrets again.
      if failure != nil, secrets[batch] == new { secrets[batch] = old }
      completion(failure)
    }
  }

  func erase(_ batch: UUIDv7) {
    if secrets.removeValue(forKey: batch) != nil { vault?.erase(batch) }
  }

  /// Reads the secrets of these batches, and erases all others. May block, so call it only while starting.
  func restore(_ running: Set<UUIDv7>) {
    for (batch, json) in vault?.load(running) ?? [:] {
      // Unreadable secrets get an empty entry, so that they are still erased with their batch.
      secrets[batch] = (try? JSONValue.parse(json)).flatMap { try? Secrets(json: $0) } ?? Secrets()
    }
  }
}
