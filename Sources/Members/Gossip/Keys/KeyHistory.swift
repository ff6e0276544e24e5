import Flags
import Loop

/// A cluster member's most recent keyring (the keys that encrypt gossip) and the fingerprints (short hashes) of the
/// keys that the member has removed. They are stored in a history file next to the key file, from which the member
/// loads its keyring at startup.
///
/// To renew certificates, an operator copies a new credentials directory over the member's existing one. The key file
/// in the new directory may predate a key rotation, and would then bring back removed keys. The new directory has no
/// history file, so the existing history file survives the copy. `reconcile` restores the keyring from it at startup.
struct KeyHistory: Sendable {
  private static let removedPrefix = "# removed "
  private static let maxRemovedKeys = 100

  private let keyring: Keyring
  private let removed: [KeyFingerprint]

  private static func path(for keyFile: String) -> String { keyFile + ".history" }

  /// Reads the history file of `keyFile`. Returns nil if there is none, as is the case until the member first removes a
  /// key. Blocks on file I/O.
  private static func reading(for keyFile: String) throws(UsageError) -> KeyHistory? {
    let path = path(for: keyFile)
    guard Directory.exists(path) else { return nil }
    let keyring = try Keyring.reading(file: path, origin: "flag --secure")
    let text = String(
      decoding: (try? File.contents(at: path, limit: GossipLimits.maxKeyFileBytes)) ?? [], as: UTF8.self)
    let lines = text.split(separator: "\n").filter { $0.hasPrefix(removedPrefix) }
    return KeyHistory(
      keyring: keyring, removed: lines.compactMap { KeyFingerprint(String($0.dropFirst(removedPrefix.count))) })
  }

  /// Records a change that has already been written to the key file; `keyring` is the result of that change. A removed
  /// key that is installed again is taken off the list of removed keys. No history file is created until a key is
  /// removed. Blocks on file I/O.
  static func record(_ change: KeyChange, _ keyring: Keyring, for keyFile: String, log: Log) {
    let earlier = try? reading(for: keyFile)
    var removed = (earlier?.removed ?? []).filter { !keyring.fingerprints.contains($0) }
    if case .remove(let fingerprint) = change { removed.append(fingerprint) }
    guard earlier != nil || !removed.isEmpty else { return }
    KeyHistory(keyring: keyring, removed: removed.suffix(maxRemovedKeys)).write(for: keyFile, log: log)
  }

  /// Returns the keyring that the member should start with, given the keyring `found` in the key file, and saves the
  /// result in the history file if one exists. Blocks on file I/O.
  ///
  /// Normally the result is `found`. If `found` contains a removed key, the key file is stale. The result is then the
  /// history's keyring plus the keys of `found` that were never removed, and the key file is rewritten with it.
  static func reconcile(_ found: Keyring, in keyFile: String, log: Log) throws(UsageError) -> Keyring {
    guard let history = try reading(for: keyFile), history.keyring.keys != found.keys else { return found }
    let valid = found.keys.filter { !history.removed.contains($0.fingerprint) }
    var keyring = found
    if valid.count < found.keys.count {
      keyring = valid.reduce(history.keyring) { (try? $0.applying(.install($1))) ?? $0 }
      let isRewritten = (try? keyring.write(to: keyFile)) != nil
      log.warning(
        "gossip_key_file_stale",
        [
          "file": keyFile, "cause": "it contains a removed key", "rewritten": "\(isRewritten)",
          "effect": "the member uses the keys in \(path(for: keyFile))",
          "way_out": "update gossip.key in the CA directory; to reuse a removed key, delete the history file",
        ])
    }
    KeyHistory(keyring: keyring, removed: history.removed).write(for: keyFile, log: log)
    return keyring
  }

  private func write(for keyFile: String, log: Log) {
    let text = keyring.fileText + removed.map { "\(Self.removedPrefix)\($0)\n" }.joined()
    do throws(FileError) { try AtomicFile.write(Array(text.utf8), to: Self.path(for: keyFile)) } catch {
      log.warning(
        "gossip_key_history_unwritten",
        ["cause": "\(error)", "effect": "a stale copy of \(keyFile) could restore a removed key"])
    }
  }
}
