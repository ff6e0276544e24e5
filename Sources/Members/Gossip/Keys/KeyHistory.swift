import Flags
import Loop

/// The keys that a member last used and the fingerprints of those that it removed, in a file next to its key file.
///
/// A certificate renewal copies the whole credentials directory, whose key file may predate a key rotation. The copy
/// does not contain this file, so the member can restore its keys.
struct KeyHistory: Sendable {
  private static let removedPrefix = "# removed "
  private static let mostRemoved = 100

  private let keyring: Keyring
  private let removed: [KeyFingerprint]

  private static func path(for keyFile: String) -> String { keyFile + ".history" }

  /// Nil until the member has removed a key. Blocks.
  private static func reading(for keyFile: String) throws(UsageError) -> KeyHistory? {
    let path = path(for: keyFile)
    guard Directory.exists(path) else { return nil }
    let keyring = try Keyring.reading(file: path, origin: "flag --secure")
    let text = String(decoding: (try? File.contents(at: path, limit: GossipLimits.keyFileBytes)) ?? [], as: UTF8.self)
    let lines = text.split(separator: "\n").filter { $0.hasPrefix(removedPrefix) }
    return KeyHistory(
      keyring: keyring, removed: lines.compactMap { KeyFingerprint(String($0.dropFirst(removedPrefix.count))) })
  }

  /// Records a change that the key file already has. Installing a removed key makes it valid again. Blocks.
  static func record(_ change: KeyChange, _ keyring: Keyring, for keyFile: String, log: Log) {
    let earlier = try? reading(for: keyFile)
    var removed = (earlier?.removed ?? []).filter { !keyring.fingerprints.contains($0) }
    if case .remove(let fingerprint) = change { removed.append(fingerprint) }
    guard earlier != nil || !removed.isEmpty else { return }
    KeyHistory(keyring: keyring, removed: removed.suffix(mostRemoved)).write(for: keyFile, log: log)
  }

  /// The keys to start with: those of the key file, unless it contains a removed key. Blocks.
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
