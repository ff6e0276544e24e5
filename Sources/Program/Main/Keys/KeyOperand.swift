import Flags
import Gossip
import Loop

/// Parses the KEY operand of `ignareo keys install|use|remove`, which identifies a gossip encryption key. KEY is the
/// key itself, a file, `-` for standard input or, for `use` and `remove`, a fingerprint.
enum KeyOperand {
  static func change(_ verb: String, _ operand: String) throws(UsageError) -> KeyChange {
    guard verb != "install" else { return .install(try key(operand)) }
    let fingerprint: KeyFingerprint
    if let given = KeyFingerprint(operand) { fingerprint = given } else { fingerprint = try key(operand).fingerprint }
    return verb == "use" ? .use(fingerprint) : .remove(fingerprint)
  }

  /// Reads the key. Error messages never quote the operand, because it may be a secret key with a typo.
  private static func key(_ operand: String) throws(UsageError) -> GossipKey {
    if let key = GossipKey(base64: operand) {
      CommandLineWiper.wipe(operand)
      return key
    }
    let keyring = operand == "-" ? try Keyring.readingStandardInput(origin: "KEY") : try file(operand)
    guard keyring.keys.count == 1 else {
      throw UsageError(origin: "KEY", reason: "\(keyring.keys.count) keys were given; pass exactly one")
    }
    return keyring.keys[0]
  }

  private static func file(_ path: String) throws(UsageError) -> Keyring {
    guard Directory.exists(path) else {
      CommandLineWiper.wipe(path)
      throw UsageError(
        origin: "KEY",
        reason: "is not a file, a key (16, 24 or 32 bytes in base64; see `ignareo keygen`) or, for use and remove, "
          + "a fingerprint (16 hex digits; `ignareo keys list` shows them)")
    }
    return try Keyring.reading(file: path, origin: "KEY")
  }
}
