/// A key as the scheduler knows it: 64 bits of its text. Two keys that collide would share a limit and a home, no more.
@usableFromInline package struct TaskKey: Hashable, Sendable {
  @usableFromInline package let hash: UInt64

  /// One that was kept.
  @inlinable package init(hash: UInt64) { self.hash = hash }

  /// FNV-1a over the bytes, then the SplitMix64 finalizer, so that near keys end far apart. Texts with a common prefix
  /// can continue from a copy.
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

  /// The rank of a node for this key: the highest is the key's home.
  /// Thaler, Ravishankar: "A name-based mapping scheme for rendezvous" (1996).
  @inlinable package func rank(ofNodeWithSeed seed: UInt64) -> UInt64 { Self.mix(hash ^ seed) }

  @inlinable package static func mix(_ value: UInt64) -> UInt64 {
    var mixed = value
    mixed = (mixed ^ (mixed >> 30)) &* 0xbf58_476d_1ce4_e5b9
    mixed = (mixed ^ (mixed >> 27)) &* 0x94d0_49bb_1331_11eb
    return mixed ^ (mixed >> 31)
  }
}
