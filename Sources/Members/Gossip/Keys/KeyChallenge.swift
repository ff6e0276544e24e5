import Clockwork
import Swim

/// Issues and verifies the challenges that protect key requests from replay. A challenge is valid once, for one minute.
/// Encryption alone is not enough, because the key of a captured request may still be in the keyring.
///
/// A challenge is its creation time, encrypted with a per-process secret. Issuing one stores no state, so requesting
/// many cannot exhaust memory. Used challenges are stored until they expire, but only requests encrypted with a valid
/// gossip key get that far.
struct KeyChallenge {
  /// The per-process secret. It is lazy because initializing OpenSSL adds to startup time and memory.
  private lazy var secret = GossipKey.generate()
  private var used: [[UInt8]: Instant] = [:]

  mutating func issue(at now: Instant) -> [UInt8] {
    let time = UInt64(bitPattern: now.nanoseconds)
    let bytes = (0..<8).map { UInt8(truncatingIfNeeded: time >> (8 * UInt64($0))) }
    let nonce = GossipKey.random(EncryptionFrame.nonceBytes)
    return nonce + AESGCM.seal(bytes, key: secret.bytes, nonce: nonce[...], associated: [])
  }

  /// Marks `challenge` as used. Returns false if this process did not issue it, or if it has expired or was already
  /// used.
  mutating func redeem(_ challenge: [UInt8], at now: Instant) -> Bool {
    used = used.filter { now - $0.value <= GossipLimits.challengeLifetime }
    guard challenge.count > EncryptionFrame.nonceBytes, used[challenge] == nil,
      let bytes = AESGCM.open(
        challenge.dropFirst(EncryptionFrame.nonceBytes), key: secret.bytes,
        nonce: challenge.prefix(EncryptionFrame.nonceBytes), associated: [])
    else { return false }
    let time = bytes.reversed().reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
    let issuedAt = Instant(nanoseconds: Int64(bitPattern: time))
    guard now - issuedAt <= GossipLimits.challengeLifetime else { return false }
    used[challenge] = issuedAt
    return true
  }
}
