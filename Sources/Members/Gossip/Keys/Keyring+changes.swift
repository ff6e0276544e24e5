extension Keyring {
  /// Returns the keyring (a member's gossip encryption keys) with `change` applied. Changes are idempotent, so a change
  /// that reached only part of the cluster can be retried on all members. `keys[0]` is the primary key, which encrypts
  /// outgoing messages; all keys decrypt.
  func applying(_ change: KeyChange) throws(KeyRefusal) -> Keyring {
    switch change {
    case .install(let key):
      if keys.contains(key) { return self }
      guard keys.count < GossipLimits.maxKeys else { throw .tooManyKeys }
      return Keyring(keys: keys + [key])!
    case .use(let fingerprint):
      guard let key = keys.first(where: { $0.fingerprint == fingerprint }) else { throw .unknownKey }
      return reordered(primary: key)
    case .remove(let fingerprint):
      // Refuse to remove the primary key: other members may still encrypt with it, and this member could then no longer
      // decrypt their messages.
      guard keys[0].fingerprint != fingerprint else { throw .primaryKey }
      return Keyring(keys: keys.filter { $0.fingerprint != fingerprint })!
    }
  }

  var fingerprints: [KeyFingerprint] { keys.map(\.fingerprint) }
}

/// An operation on the keyring of a running member. A key rotation installs the new key, uses it, then removes the old
/// one. Only `install` carries a key; the others carry a fingerprint (a short hash that identifies a key).
package enum KeyChange: Equatable, Sendable {
  case install(GossipKey)
  /// Makes the key the primary key, which encrypts outgoing messages.
  case use(KeyFingerprint)
  case remove(KeyFingerprint)

  package var fingerprint: KeyFingerprint {
    switch self {
    case .install(let key): key.fingerprint
    case .use(let fingerprint), .remove(let fingerprint): fingerprint
    }
  }

  package var verb: String {
    switch self {
    case .install: "install"
    case .use: "use"
    case .remove: "remove"
    }
  }
}

/// The reason why a member rejects a keyring change. `text` gives the cause and the remedy.
enum KeyRefusal: Error, Equatable {
  /// The member has no keyring, because its gossip is unencrypted.
  case noKeys
  case tooManyKeys
  case unknownKey
  /// The key to be removed is the member's primary key.
  case primaryKey
  /// The keyring has changed since the requester listed its keys, or another change is in progress.
  case conflict
  /// The request's challenge (a single-use token against replay) has expired, was already used, or was not issued by
  /// this member.
  case staleChallenge
  case writeFailed(String)

  var text: String {
    switch self {
    case .noKeys: "its gossip is unencrypted; start every member with --gossip-key-file"
    case .tooManyKeys: "it holds \(GossipLimits.maxKeys) keys already; remove old ones first"
    case .unknownKey: "it does not hold this key; install it first"
    case .primaryKey: "it encrypts with this key; use another one first"
    case .conflict: "another change of its keys came first; check `ignareo keys list`, then retry"
    case .staleChallenge: "the request has expired or was replayed; retry"
    case .writeFailed(let cause):
      "its key file cannot be written, so a restart would undo the change (\(cause)): "
        + "make the file and its directory writable, then retry"
    }
  }
}
