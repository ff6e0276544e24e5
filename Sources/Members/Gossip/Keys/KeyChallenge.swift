import Clockwork
import Swim

/// Issues and verifies challenges: tokens that a request to change the gossip keys must include, so that the request
/// cannot be replayed. A challenge is valid once, for one minute. Encryption alone does not prevent replay: a captured
/// request stays decryptable as long as the key that encrypted it is in the keyring.
///
/// A challenge is its creation time, encrypted with a per-process secret. Issuing one stores no state, so requesting
/// many cannot exhaust memory. Redeemed challenges are stored in `used` until they expire. An attacker without a gossip
/// key cannot fill `used`, because callers redeem a challenge only after decrypting its request.
struct KeyChallenge {
  /// The per-process secret. It is lazy because initializing OpenSSL adds to startup time and memory.
  private lazy var secret = GossipKey.generate()
  /// The challenges that were redeemed, each with the time when it was issued.
  private var used: [[UInt8]: Instant] = [:]

  /// Returns a new challenge: a random nonce, followed by the encryption of `now` as 8 little-endian bytes.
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
