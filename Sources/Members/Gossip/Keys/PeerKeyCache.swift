import Clockwork
import Swim

/// A cache of the gossip encryption key that each peer accepts, for peers that do not accept this member's primary key.
/// The primary key is the first in the keyring and normally encrypts; the others are secondary keys. For example, a
/// peer that was down during a key rotation has only the older keys. `GossipTransport` consults the cache when it opens
/// a stream (a TCP connection) to a peer.
///
/// Entries expire after `GossipLimits.peerKeyLifetime`. The primary key is then tried first again, since it may have
/// been installed on the peer in the meantime.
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

  /// Returns the key that the peer last accepted. Returns nil if the peer has no entry, the entry has expired, or the
  /// key is no longer a secondary key of `keyring`.
  func key(of address: Swim.Address, _ keyring: Keyring?, at now: Instant) -> GossipKey? {
    guard let entry = entries[address], now - entry.recordedAt < GossipLimits.peerKeyLifetime, let keyring,
      keyring.keys.dropFirst().contains(entry.key)
    else { return nil }
    return entry.key
  }

  /// Records that the peer at `address` accepted `key`. If `key` is the primary key, the peer's entry is removed
  /// instead. Nothing is recorded while the cache is full of unexpired entries.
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
