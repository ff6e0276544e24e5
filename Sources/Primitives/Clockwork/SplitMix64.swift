/// A seeded pseudorandom number generator with 64 bits of state. The same seed always produces the same sequence, so
/// code that uses it is reproducible.
///
/// Steele, Lea, Flood: "Fast splittable pseudorandom number generators" (OOPSLA 2014). Not cryptographically secure.
package struct SplitMix64: RandomNumberGenerator, Sendable {
  private var state: UInt64

  package init(seed: UInt64) { state = seed }

  package mutating func next() -> UInt64 {
    state &+= 0x9e37_79b9_7f4a_7c15
    var mixed = state
    mixed = (mixed ^ (mixed >> 30)) &* 0xbf58_476d_1ce4_e5b9
    mixed = (mixed ^ (mixed >> 27)) &* 0x94d0_49bb_1331_11eb
    return mixed ^ (mixed >> 31)
  }
}

extension RandomNumberGenerator {
  /// Returns a uniformly distributed duration between zero and `limit` ("full jitter").
  @inlinable
  package mutating func jitter(upTo limit: Duration) -> Duration {
    let nanoseconds = limit.inNanoseconds
    return nanoseconds <= 0 ? .zero : .nanoseconds(Int64.random(in: 0...nanoseconds, using: &self))
  }
}
