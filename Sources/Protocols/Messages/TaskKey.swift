/// A 64-bit hash of a task's key. The key is a host or a custom string; tasks with the same key share a rate limit and
/// a preferred node. A hash collision is harmless, since it only makes two keys share these as well.
@usableFromInline package struct TaskKey: Hashable, Sendable {
  @usableFromInline package let hash: UInt64

  /// Creates a key from a previously computed hash.
  @inlinable package init(hash: UInt64) { self.hash = hash }

  /// An incremental hasher: FNV-1a over the bytes, followed by the SplitMix64 finalizer so that similar keys get very
  /// different hashes. Copy a builder to hash several strings with a common prefix.
  @usableFromInline package struct Builder: Sendable {
    @usableFromInline var state: UInt64

    @inlinable package init(_ text: some Sequence<UInt8>) {
      state = 0xcbf2_9ce4_8422_2325
      for byte in text { append(byte) }
    }

    @inlinable package mutating func append(_ byte: UInt8) { state = (state ^ UInt64(byte)) &* 0x0000_0100_0000_01b3 }

    @inlinable package var hash: UInt64 { TaskKey.mix(state) }
  }

  @inlinable package init(_ text: some Sequence<UInt8>) { self.init(hash: Builder(text).hash) }

  /// Returns a node's rendezvous hashing score for this key. The node with the highest score is the preferred one.
  /// See Thaler and Ravishankar, "A name-based mapping scheme for rendezvous" (1996).
  @inlinable package func score(ofNodeWithSeed seed: UInt64) -> UInt64 { Self.mix(hash ^ seed) }

  /// Applies the SplitMix64 finalizer.
  @inlinable package static func mix(_ value: UInt64) -> UInt64 {
    var mixed = value
    mixed = (mixed ^ (mixed >> 30)) &* 0xbf58_476d_1ce4_e5b9
    mixed = (mixed ^ (mixed >> 27)) &* 0x94d0_49bb_1331_11eb
    return mixed ^ (mixed >> 31)
  }
}
