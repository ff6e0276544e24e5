import Clockwork
import Swim

/// A cache of the gossip key that each peer accepts, for peers that do not accept this member's primary key. A peer
/// that was down during a key rotation still has an older key as its primary or only key.
///
/// Entries expire after a minute. The primary key is then tried again, since the peer's keyring may have been fixed.
struct PeerKeyCache {
  private struct Entry {
    let key: GossipKey
    let recordedAt: Instant
  }

  private var entries: [Swim.Address: Entry] = [:]

  /// Returns the keys to try, in order, for a stream to `address`. Empty if gossip is unencrypted.
  func keysToTry(for address: Swim.Address, _ keyring: Keyring?, at now: Instant) -> [GossipKey] {
    guard let keyring else { return [] }
    guard let key = key(of: address, keyring, at: now) else { return keyring.keys }
    return keyring.reordered(primary: key).keys
  }

  /// Returns the secondary key that the peer last accepted, or nil if there is no valid entry for it.
  func key(of address: Swim.Address, _ keyring: Keyring?, at now: Instant) -> GossipKey? {
    guard let entry = entries[address], now - entry.recordedAt < GossipLimits.peerKeyLifetime, let keyring,
      keyring.keys.dropFirst().contains(entry.key)
    else { return nil }
    return entry.key
  }

  /// Records that the peer at `address` accepted `key`.
  ///
  /// - Parameter primary: this member's primary key.
  mutating func record(_ key: GossipKey, of address: Swim.Address, primary: GossipKey, at now: Instant) {
    guard key != primary else {
      entries[address] = nil
      return
    }
    if entries.count >= GossipLimits.maxPeerKeys {
      entries = entries.filter { now - $0.value.recordedAt < GossipLimits.peerKeyLifetime }
      if entries.count >= GossipLimits.maxPeerKeys { return }
    }
    // Do not renew an entry that is still valid: it must expire, so that the primary key is eventually tried again.
    if let existing = entries[address], existing.key == key, now - existing.recordedAt < GossipLimits.peerKeyLifetime {
      return
    }
    entries[address] = Entry(key: key, recordedAt: now)
  }
}
